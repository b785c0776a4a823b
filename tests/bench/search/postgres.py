"""PostgreSQL with pgvector from conda-forge, driven by psql. As a node does, it syncs each commit."""

import getpass
import re
import shutil
import struct
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

from images import conda_forge

_ROWS_PER_COMMIT = 10_000


class Postgres:
    def __init__(self, psql):
        self._psql = psql

    def run(self, *options, input=b""):
        return subprocess.run([*self._psql, *options], input=input, stdout=subprocess.PIPE, check=True).stdout.decode()

    def insert(self, rows):
        """With a binary COPY, the fastest way."""
        for start in range(0, len(rows), _ROWS_PER_COMMIT):
            data = [b"PGCOPY\n\xff\r\n\0" + bytes(8)]
            for number, group, vector in rows[start : start + _ROWS_PER_COMMIT]:
                data.append(struct.pack(">hiiiiihh", 3, 4, number, 4, group, 4 + vector.nbytes, len(vector), 0))
                data.append(vector.astype(">f4").tobytes())
            self.run("-c", "COPY items FROM STDIN (FORMAT binary)", input=b"".join(data) + b"\xff\xff")
        self.run("-c", "ANALYZE items")

    def nearest(self, queries, count, effort, group=None):
        """The seconds and the results of each query. The planner chooses the index of groups or of vectors."""
        lines = [f"SET hnsw.ef_search = {effort}; SET hnsw.iterative_scan = strict_order;", r"\timing on"]
        where = "" if group is None else f"WHERE grp = {group}"
        lines += [f"SELECT id FROM items {where} ORDER BY v <=> '{one.tolist()}' LIMIT {count};" for one in queries]
        found = re.findall(r"((?:\d+\n)*)Time: ([\d.]+) ms.*\n", self.run(input="\n".join(lines).encode()))
        return [(float(milliseconds) / 1000, set(map(int, ids.split()))) for ids, milliseconds in found]


@contextmanager
def running_pgvector(dimensions):
    """PostgreSQL refuses to run as root."""
    programs = conda_forge.program("postgres").parent
    user = "nobody" if getpass.getuser() == "root" else None
    with tempfile.TemporaryDirectory() as directory:
        if user:
            shutil.chown(directory, user)
        data = Path(directory) / "data"

        def control(*words):
            subprocess.run([programs / "pg_ctl", "-s", "-D", data, *words], user=user, cwd=directory, check=True)

        control("initdb", "-o", "-U bench --auth trust")
        options = f"-k {directory} -h '' -c shared_buffers=1GB -c max_wal_size=4GB"
        control("start", "-l", f"{directory}/log", "-o", options)
        try:
            postgres = Postgres(
                [programs / "psql", "-XqtA", "-vON_ERROR_STOP=1", "-h", directory, "-Ubench", "postgres"]
            )
            postgres.run(
                "-c",
                f"CREATE EXTENSION vector; CREATE TABLE items (id int PRIMARY KEY, grp int, v vector({dimensions}));"
                " CREATE INDEX ON items (grp); CREATE INDEX ON items USING hnsw (v vector_cosine_ops)",
            )
            yield postgres
        finally:
            control("stop", "-m", "immediate")
