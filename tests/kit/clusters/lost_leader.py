"""Kills the leader of a shared cluster while a library works through a follower."""

from __future__ import annotations

import itertools
import os
import random
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator

from tests.kit.clusters.local_cluster import LocalCluster, Node

STEPS = 3
"""At least this many steps come before the failover, and as many after it."""


def empty_follower(cluster: LocalCluster) -> Node:
    """Start the node that the test before has killed, delete all keys and indexes, and return a follower."""
    for node in cluster.nodes:
        if not node.running:
            node.start()
    cluster.wait_until_ready()
    follower = cluster.followers()[0]
    with follower.redis() as client:
        client.flushall()
    return follower


def steps_around_a_failover(cluster: LocalCluster) -> Iterator[int]:
    """Count from 0. Another thread kills the leader at some moment of one of the caller's steps."""
    leader = cluster.wait_for_leader()
    numbers = itertools.count()
    for number in itertools.islice(numbers, STEPS):
        began = time.monotonic()
        yield number
    killer = threading.Timer(random.uniform(0, time.monotonic() - began), leader.kill)
    killer.start()
    try:
        while killer.is_alive():
            yield next(numbers)
    finally:
        killer.join()
    yield from itertools.islice(numbers, STEPS)
    assert not leader.running
    assert cluster.wait_for_leader() is not leader


def run_around_a_failover(cluster: LocalCluster, command: list, **environment: str) -> None:
    """Run a program that reads the number of each step from its input, and prints it when it has taken the step.

    The program checks its own results, and ends with its input."""
    with tempfile.TemporaryFile("w+") as errors:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": errors}
        with subprocess.Popen(command, env=os.environ | environment, text=True, **pipes) as program:
            try:
                stopped_at = next((step for step in steps_around_a_failover(cluster) if not _take(program, step)), None)
                program.communicate(timeout=120)
            finally:
                program.kill()
        errors.seek(0)
        assert (stopped_at, program.returncode) == (None, 0), errors.read()


def _take(program: subprocess.Popen[str], step: int) -> bool:
    print(step, file=program.stdin, flush=True)
    return f"{step}\n" in program.stdout  # reads up to that line; libraries may print others
