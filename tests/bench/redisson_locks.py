"""Lock cycles per second of Redisson in Sentinel mode, with 16 threads, while a follower is healthy, hangs or is dead.

After each lock, Redisson waits for as many replicas as INFO shows. "A follower dies" is measured from the moment of
its death, and "it is dead" after that. This needs `java` and `mvn`.

    python -m tests.bench.redisson_locks
"""

from __future__ import annotations

import argparse
import subprocess
import tempfile
from pathlib import Path
from statistics import median

from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster

PROGRAM = Path(__file__).parent / "redisson"
COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"


def java_command(source: Path, libraries: Path) -> list[str]:
    """Copy the libraries to a new directory, and return the command that runs a program with them."""
    subprocess.run(["mvn", "-B", "-q", COPY, f"-DoutputDirectory={libraries}"], cwd=PROGRAM, check=True)
    return ["java", "-cp", f"{libraries}/*", str(source)]


def measure(cluster: LocalCluster, program: list[str], seconds: float, rounds: int) -> None:
    addresses = [node.redis_address for node in cluster.nodes]
    command = [*program, str(seconds), *addresses]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as java:

        def cycles() -> float:
            assert java.stdin is not None
            assert java.stdout is not None
            print(file=java.stdin, flush=True)
            return float(java.stdout.readline())

        found: dict[str, list[float]] = {"healthy": [], "a follower hangs": [], "a follower dies": [], "it is dead": []}
        cycles()  # the JVM compiles the code meanwhile
        for _ in range(rounds):
            follower = cluster.followers()[0]
            found["healthy"].append(cycles())
            follower.kill()
            found["a follower dies"].append(cycles())
            found["it is dead"].append(cycles())
            follower.start()
            cluster.wait_until_ready()
            follower.pause()
            found["a follower hangs"].append(cycles())
            follower.resume()
            cluster.wait_until_ready()
    for name, rates in found.items():
        share = median(rates) / median(found["healthy"])
        print(f"{name}: {median(rates):.0f} per second, {share:.2f} of healthy; rounds:", *map(round, rates))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=4.0, help="how long each state is measured in a round")
    parser.add_argument("--rounds", type=int, default=7, help="the states alternate, and the median counts")
    parser.add_argument("--release", type=Path, default=REPOSITORY, help="the directory with the package `elastickv`")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        program = java_command(PROGRAM / "Locks.java", Path(scratch) / "lib")
        cluster = LocalCluster(Path(scratch), nodes=3, base="127.41.0.11")
        for node in cluster.nodes:
            node.release = options.release
        with cluster:
            cluster.wait_until_ready()
            measure(cluster, program, options.seconds, options.rounds)


if __name__ == "__main__":
    main()
