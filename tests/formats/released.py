"""What the released commits have really written: data/format-N.tar.xz.

python -m tests.formats.released 4 5   writes these files again; needs the history of the repository

killed/n1 … n3    data directories after kill -9. Their states end at different entries, the rest is only in the
                  logs, n3 lacks the last writes, and the last entry of the leader is on no other node
stopped/n1 … n3   the same cluster, after it has run again and was stopped in order
backup, archive   from format 1 on; format 0 has no such commands. From format 2 on, step 1 is in a former timeline
bucket            from format 3 on: the objects of a second, encrypted archive in object storage. Encrypted objects
                  cannot be compressed, so from format 4 on, this archive ends after step 1
answers.json      what the released commit has answered about its data (`contents`), after step 1 and at the end

From format 3 on, the cluster has run with wrong clocks before step 1, and `correct-time` has set its time back.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

import redis

from elastickv.formats import SUPPORTED
from tests.formats import compression_and_removals, contents, json_and_search
from tests.kit import object_storage
from tests.kit.clusters.local_cluster import FAULTY_MACHINE, REPOSITORY, LocalCluster

DATA = Path(__file__).with_name("data")
COMMITS = {int(version): commit for version, commit in map(str.split, (DATA / "commits.txt").read_text().splitlines())}
"""The released commit of each format version. release/mark.py adds the commit that it marks."""
ROLLING = [version for version in COMMITS if SUPPORTED.oldest <= version < SUPPORTED.newest]
"""The versions from which a cluster is upgraded node by node."""
ARCHIVE_PASSWORD = "of the recorded archive"
EAGER_MERGES = """
from elastickv import cli
from elastickv.tools.backups import bucket_writer
bucket_writer._MERGE_COUNT, bucket_writer._SMALL_BYTES = 2, 100_000
cli.main()
"""
"""Runs a release whose archiver fills `merged/` within seconds. Usually, that needs 256 objects, or one of 1 MB."""
LASTING_ROWS = """
from elastickv import cli
from elastickv.thresholds import THRESHOLDS
THRESHOLDS.open_block_ns = 3600 * 10**9
raise SystemExit(cli.main())
"""
"""Runs a release from format 5 on so that the data have unsealed rows. Usually, rows are sealed after 10 s."""


def path_of(version):
    return DATA / f"format-{version}.tar.xz"


def unpack(version, directory):
    """Unpack the files of a format version, and return answers.json."""
    shutil.unpack_archive(
        path_of(version), directory, **({"filter": "data"} if hasattr(tarfile, "data_filter") else {})
    )
    return json.loads((directory / "answers.json").read_text(), object_hook=_without_corrected)


def _without_corrected(answers):
    return {name: answer for name, answer in answers.items() if name not in json_and_search.CORRECTED}


def end_of_bucket(version):
    """Return the name of the answers at the end of the archive in the bucket."""
    return "end" if version < 4 else "step 1"


def cluster_of(version, root, nodes=3, flags=(), **options):
    """Return the cluster of a format version, which is not started. The addresses are in the data."""
    flags = ["--redisRequirePass", contents.FLAG_PASSWORD, *flags]
    return LocalCluster(root, nodes=nodes, base=f"127.61.{version}.11", extra_flags=flags, **options)


def check_out(version, directory):
    """Write the source of a released commit to a new directory."""
    directory.mkdir()
    # In a subdirectory, such as build/compiled-copy, git would archive only that directory.
    top = subprocess.check_output(["git", "rev-parse", "--show-toplevel"], cwd=REPOSITORY, text=True).rstrip("\n")
    source = subprocess.run(["git", "archive", COMMITS[version]], cwd=top, check=True, stdout=subprocess.PIPE)
    subprocess.run(["tar", "-x", "-C", directory], input=source.stdout, check=True)
    return directory


def _set_back(cluster, wait_for_the_archive):
    """Set all nodes back to copies of their disks, which lack a write that the archive has."""
    cluster.stop()
    copies = [shutil.copytree(node.data_dir, node.data_dir.with_name("copy")) for node in cluster.nodes]
    cluster.start()
    cluster.wait_until_ready()
    with contents.connect(cluster.nodes[0]) as client:
        for _ in range(20):
            client.execute_command("INCR", "undone")
    wait_for_the_archive()
    cluster.stop()
    for node, copy in zip(cluster.nodes, copies, strict=True):
        node.wipe()
        copy.rename(node.data_dir)
    cluster.start()
    cluster.wait_until_ready()


def _run_with_wrong_clocks(cluster):
    """Afterwards, the time of the cluster is ten minutes ahead."""
    right = cluster.environment
    wrong = {"PYTHONPATH": f"{FAULTY_MACHINE}:{right['PYTHONPATH']}", "WRONG_CLOCK": "600"}
    cluster.environment = right | wrong
    with cluster:
        cluster.wait_until_ready()
        contents.call(cluster.nodes[0], "RawKV/RawPut", key=b"written with wrong clocks", value=b"kept")
    cluster.environment = right


def location_in(server):
    return f"s3:http://127.0.0.1:{server.port}/{object_storage.BUCKET}/recorded"


def upload(directory, server):
    """Put the recorded objects into a bucket, and return the location of their archive."""
    for path in directory.rglob("*"):
        if path.is_file():
            server.write(f"recorded/{path.relative_to(directory)}", path.read_bytes())
    return location_in(server)


def _download(server, directory):
    for name in server.names("recorded/"):
        path = directory / name.removeprefix("recorded/")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(server.read(name))


def _program(cluster, *words, program=("-m", "elastickv")):
    node = cluster.nodes[0]
    return [sys.executable, *program, *words, "--address", node.address, "--raftDataDir", node.data_dir]


def _run(cluster, *words, **options):
    """Run a subcommand of the cluster's release, and return its output."""
    options |= {"cwd": cluster.nodes[0].release, "env": cluster.environment}
    return subprocess.run(_program(cluster, *words), check=True, stdout=subprocess.PIPE, **options).stdout


class _Archives:
    """The archive in a directory and, with a server, the one in its bucket."""

    def __init__(self, cluster, out, server):
        self._cluster, self._out, self._server = cluster, out, server
        self._archivers = []

    def start(self, version):
        cluster = self._cluster
        options = {"program": ("-c", EAGER_MERGES)} if version >= 4 else {}
        for location in [self._out / "archive", *([location_in(self._server)] if self._server else [])]:
            command = _program(cluster, "archive", location, **options)
            self._archivers.append(subprocess.Popen(command, cwd=cluster.nodes[0].release, env=cluster.environment))

    def wait_for_timelines(self, count):
        self._cluster.wait_until(lambda: len(list(self._out.glob("archive/*/*.backup"))) == count, "a first backup")
        if self._server:
            self._cluster.wait_until(lambda: "backup" in str(self._server.names("recorded/")), "a backup in the bucket")
            self._cluster.wait_until(lambda: len(self._ranges_in_bucket()) == count, "a timeline in the bucket")

    def wait_until_current(self):
        cluster, now_ms = self._cluster, time.time() * 1000
        status = self._out / "archive" / cluster.nodes[0].status()["cluster_id"] / "status.json"
        # The time in this file is ahead after `correct-time`.
        applied = max(node.status()["applied_index"] for node in cluster.running)
        cluster.wait_until(lambda: json.loads(status.read_text())["index"] >= applied, "archived")
        if self._server:
            cluster.wait_until(lambda: self._ranges_in_bucket()[-1]["last_ms"] > now_ms, "archived in the bucket")

    def end_bucket(self):
        """Stop the archiver of the bucket when it has merged objects, and has archived the present time."""
        now_ms = time.time() * 1000

        def is_complete():
            # The archive of an idle cluster advances only once a minute.
            with contents.connect(self._cluster.nodes[0], db=contents.UNREAD_DATABASE) as client:
                client.execute_command("INCR", "counter")
            has_merged = any("=" not in name for name in self._server.names("recorded/") if "/merged/" in name)
            return has_merged and self._ranges_in_bucket()[-1]["last_ms"] > now_ms

        self._cluster.wait_until(is_complete, "merged objects in the bucket", pause=1)
        archiver = self._archivers.pop()
        archiver.kill()
        archiver.wait()
        self._server = None

    def _ranges_in_bucket(self):
        return json.loads(_run(self._cluster, "restore", location_in(self._server), "--list", "--json"))["ranges"]

    def stop(self):
        for archiver in self._archivers:
            archiver.kill()
            archiver.wait()


def _write_steps(version, cluster, archives):
    """Return the answers after step 1 and at the end. n3 is killed before the last write."""
    n1, n2, n3 = cluster.nodes

    def restart(*nodes):
        for node in nodes:
            node.restart()
            cluster.wait_until_ready()

    contents.write(n1, 1, version)
    answers = {"step 1": contents.read(n1, version)}
    time.sleep(2)
    answers["step 1 at"] = int(time.time())
    time.sleep(1)
    if end_of_bucket(version) == "step 1":
        archives.end_bucket()
    restart(n1, n2, n3)  # writes their states
    if version >= 2:
        _set_back(cluster, archives.wait_until_current)
        archives.wait_for_timelines(2)
    contents.write(n1, 2, version)
    restart(n2)
    contents.write(cluster.followers()[0], 3, version)  # from format 2 on, the log has the replies
    n3.kill()
    cluster.wait_until_ready()
    with contents.connect(n1) as client:
        client.execute_command("ZINCRBY", "deep tree", 1, "not on n3")
    return answers | {"end": contents.read(n1, version), "end at": time.time()}


def _kill_during_a_write(cluster):
    n1, n2, _ = cluster.nodes
    leader = n1 if n1.status()["state"] == "leader" else n2
    with contents.connect(leader, socket_timeout=0.3, retry=None) as client, suppress(redis.RedisError):
        client.execute_command("PING")
        (n2 if leader is n1 else n1).pause()
        client.execute_command("SET", contents.UNCERTAIN, 1)
    cluster.kill()


def record(version, scratch):
    source, out = check_out(version, scratch / "source"), scratch / "out"
    out.mkdir()
    environment = {"PYTHONPATH": str(source), "ELASTICKV_ARCHIVE_PASSWORD": ARCHIVE_PASSWORD}
    environment |= object_storage.KEYS | object_storage.ISOLATED
    cluster = cluster_of(version, scratch, flags=["--storageFlushInterval=1m"], environment=environment)
    if version >= 5:
        unfinished = compression_and_removals.UNFINISHED_REMOVALS if version >= 7 else ""
        cluster.executable = [sys.executable, "-c", unfinished + LASTING_ROWS]
    for node in cluster.nodes:
        node.release = source

    def copy(name):
        for node in cluster.nodes:
            shutil.copytree(node.data_dir, out / name / node.id)

    with ExitStack() as stack:
        server = None
        if version >= 3:
            (scratch / "seaweedfs").mkdir()
            server = stack.enter_context(object_storage.seaweedfs(scratch / "seaweedfs"))
            _run_with_wrong_clocks(cluster)
        stack.enter_context(cluster)
        cluster.wait_until_ready()
        if version >= 3:
            cluster.wait_until(lambda: "clock: " in str(cluster.followers()[0].status()["warnings"]), "wrong time")
            assert json.loads(_run(cluster, "correct-time", "--json"))["changed"]
        archives = _Archives(cluster, out, server)
        stack.callback(archives.stop)
        if version:
            key = ("access-key", "set", contents.ACCESS_KEY, "--permission=admin", "--secretFile=/dev/stdin")
            _run(cluster, *key, input=contents.SECRET_KEY.encode())
            archives.start(version)
            archives.wait_for_timelines(1)
        answers = _write_steps(version, cluster, archives)
        if version:
            _run(cluster, "backup", out / "backup")
            archives.wait_until_current()
            archives.stop()
        if server:
            _download(server, out / "bucket")
        _kill_during_a_write(cluster)
        copy("killed")
        cluster.start()
        cluster.wait_until_ready()
        assert contents.read(cluster["n3"], version) == answers["end"]
        cluster.stop()
        copy("stopped")
    assert time.time() < answers["end at"] + contents.SOON / 2, "the machine is too busy: data may have expired"
    (out / "answers.json").write_text(json.dumps(answers, indent=1))
    with tarfile.open(path_of(version), "w:xz", preset=9) as archive:
        for path in sorted(out.iterdir()):
            archive.add(path, path.name)


if __name__ == "__main__":
    for each in map(int, sys.argv[1:]) if sys.argv[1:] else COMMITS:
        with tempfile.TemporaryDirectory() as directory:
            record(each, Path(directory))
        sys.stdout.write(f"{path_of(each)}: {path_of(each).stat().st_size} bytes\n")
