"""Measures backups with restic, restores, and what clients notice meanwhile.

    python -m tests.bench.bench_backups [--keys 5000000] [--value-bytes 1000]

At the end all nodes and the archiving program die, and the newest state in the archive is restored, to see how many
seconds of writes are lost.
"""

from __future__ import annotations

import argparse
import json
import os
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.bench.bench_large_data import first_answer, join, load, show
from tests.bench.compiled_nodes import BUILD, compile_nodes
from tests.kit.clusters.local_cluster import LocalCluster, Node

CLIENTS = 4
CHANGED = 100
"""One of so many keys changes after the first backup."""


@contextmanager
def clients(nodes: list[Node], what: str) -> Iterator[None]:
    """Read and write all the time, and show the latencies."""
    times: list[float] = []
    done = threading.Event()

    def work(node: Node) -> None:
        with node.redis(socket_timeout=60) as client:
            while not done.wait(0.005):
                began = time.perf_counter()
                client.set("probe", began)
                client.get("probe")
                times.append(time.perf_counter() - began)

    threads = [threading.Thread(target=work, args=(nodes[number % len(nodes)],)) for number in range(CLIENTS)]
    for thread in threads:
        thread.start()
    began = time.monotonic()
    try:
        yield
    finally:
        seconds = time.monotonic() - began
        done.set()
        for thread in threads:
            thread.join()
    times.sort()
    median, worst = (times[int(len(times) * part)] * 1000 for part in (0.5, 0.99))
    show(what, f"{seconds:.1f} s; SET and GET together: median {median:.1f} ms, p99 {worst:.1f} ms")


def empty_page_cache(nodes: list[Node]) -> None:
    """Remove the states from the page cache. Pages that a process has mapped would stay, so the nodes restart."""
    for node in nodes:
        node.stop()
        with (node.data_dir / "state/data.mdb").open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        node.start()
        first_answer([node], f"{node.id} answers with an empty page cache")


def show_size(directory: Path) -> None:
    stored = sum(file.stat().st_size for file in directory.rglob("*"))
    show(f"the size of the {directory.name}", f"{stored / 1e9:.2f} GB")


def archived_until(directory: Path) -> float:
    """Return the Unix time until which all changes are in the archive."""
    (status,) = directory.glob("*/status.json")
    return float(json.loads(status.read_text())["unix_ms"]) / 1000


def run(keys: int, value_bytes: int, only_first: bool) -> None:
    program, environment = compile_nodes()
    with ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=BUILD)))

        def cluster(name: str, nodes: int, base: str) -> LocalCluster:
            made = LocalCluster(root / name, nodes=nodes, base=base, executable=program, environment=environment)
            stack.callback(made.kill)
            return made

        old = cluster("old", 3, "127.0.89.11")
        first, *others = old.nodes
        old.members = f"{first.id}={first.address}"  # one node loads the data faster, so the others join later
        first.start()
        old.wait_until_ready()
        settings = {
            **old.environment,
            "RESTIC_REPOSITORY": str(root / "repository"),
            "RESTIC_PASSWORD": "secret",
            "RESTIC_CACHE_DIR": str(root / "cache"),
        }
        elastickv = shlex.join(program)
        member = f"--address {','.join(node.address for node in old.nodes)} --raftDataDir {first.data_dir}"

        def shell(command: str) -> None:
            subprocess.run(["bash", "-euo", "pipefail", "-c", command], env=settings, check=True)

        def back_up(what: str, source: str = f"{elastickv} backup - {member}", repository: str = "repository") -> None:
            empty_page_cache(old.nodes)
            store = f"restic backup -r {root / repository} --quiet --stdin --stdin-filename elastickv.backup"
            with clients(old.nodes, what):
                shell(f"{source} | {store}")
            show_size(root / repository)

        def restore(command: str, node: Node) -> None:
            node.data_dir.mkdir(parents=True)
            shell(f"{command} --raftDataDir {node.data_dir} --raftId {node.id} --address {node.address}")

        def change(what: str, changed: range) -> None:
            load(
                first,
                what,
                len(changed),
                lambda pipeline, part: pipeline.mset(
                    {b"key:%d" % changed[number]: os.urandom(value_bytes) for number in part}
                ),
            )

        change(f"keys of {value_bytes} bytes", range(keys))
        for node in others:
            join(old, first, node)
        shell("restic init --quiet")
        with clients(old.nodes, "nothing else, for comparison"):
            time.sleep(20)
        shell(f"restic init --quiet -r {root / 'comparison'}")
        back_up("cat of a state file into restic", f"cat {others[0].data_dir}/state/data.mdb", "comparison")
        shutil.rmtree(root / "comparison")
        back_up("the first backup with restic")
        if only_first:
            return
        change("of these keys, changed", range(0, keys, CHANGED))
        back_up("the second backup with restic")
        (restored,) = cluster("restored", 1, "127.0.89.21").nodes
        with clients(old.nodes, "a restore beside the running cluster"):
            restore(f"restic dump latest elastickv.backup | {elastickv} restore -", restored)
        restored.start()
        first_answer([restored], "the restored node starts and answers")
        with restored.redis() as client:
            assert client.dbsize() == keys + 1
        restored.kill()
        shutil.rmtree(restored.data_dir)

        archiving = subprocess.Popen([*program, "archive", str(root / "archive"), *member.split()], env=settings)
        stack.callback(archiving.kill)
        with clients(old.nodes, "the first backup in the archive"):
            old.wait_until(lambda: list(root.glob("archive/*/*.backup")), "a backup in the archive", 1800)
        show_size(root / "archive")
        change("of these keys, changed", range(1, keys, CHANGED))
        changed_at = time.time()
        old.wait_until(lambda: archived_until(root / "archive") >= changed_at, "the changes in the archive", 600)
        show("the archive has these changes", f"{time.time() - changed_at:.1f} s after the last one")
        show_size(root / "archive")
        with clients(old.nodes, "archiving only"):
            time.sleep(20)
        with first.redis() as client:
            for _ in range(10_000):
                written = time.time()
                client.set("written", written)
        archiving.kill()
        old.kill()
        archiving.wait()
        (survivor,) = cluster("archived", 1, "127.0.89.22").nodes
        restore(f"{elastickv} restore {root / 'archive'}", survivor)
        survivor.start()
        first_answer([survivor], "the node with the archived data starts and answers")
        with survivor.redis() as client:
            lost = written - float(client.get("written") or 0)
        show("writes that are lost when all nodes die at once", f"those of the last {lost:.2f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=5_000_000)
    parser.add_argument("--value-bytes", type=int, default=1000)
    parser.add_argument("--only-first", action="store_true", help="end after the first backup")
    arguments = parser.parse_args()
    run(arguments.keys, arguments.value_bytes, arguments.only_first)


if __name__ == "__main__":
    main()
