"""Groups of clients for bench_failover that use BullMQ or Redisson, in a program that is steered with lines of text.

The program reads `use GROUP HOST PORT`, `pause MILLISECONDS` and `stop`. It writes `moved GROUP` after each `use`,
`done GROUP` after each unit of work, and `error GROUP TEXT` or `closed GROUP TEXT`.
"""

from __future__ import annotations

import collections
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path

from tests.bench.redisson_locks import PROGRAM, java_command
from tests.kit import tools
from tests.kit.clients.counting import Counter
from tests.kit.clusters.local_cluster import REPOSITORY, Node
from tests.kit.eventually import wait_until

BULLMQ = REPOSITORY / "tests/e2e/bullmq"


class LibraryGroups:
    """Implements `Groups`, except for `counters`."""

    def __init__(self, command: list[str], pause: float) -> None:
        self.errors: list[str] = []
        self.closed: list[str] = []
        self._command = command
        self._pause = pause
        self._done: list[int] = []
        self._moves: collections.Counter[int] = collections.Counter()
        self._reader = threading.Thread(target=self._read, daemon=True)

    def start(self, nodes: Sequence[Node]) -> None:
        self._done = [0] * len(nodes)
        command = ["setpriv", "--pdeathsig", "KILL", *self._command]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._reader.start()
        self.hurry(False)
        for group, node in enumerate(nodes):
            self.move(group, node)

    def _read(self) -> None:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            match line.split():
                case ["done", group]:
                    self._done[int(group)] += 1
                case ["moved", group]:
                    self._moves[int(group)] += 1
                case ["closed", *_]:
                    self.closed.append(line.strip())
                case _:
                    self.errors.append(line.strip())

    def _say(self, line: str) -> None:
        print(line, file=self._process.stdin, flush=True)

    def move(self, group: int, node: Node) -> None:
        before = self._moves[group]
        self._say(f"use {group} {node.redis_address.replace(':', ' ')}")
        wait_until(lambda: self._moves[group] > before, "the clients have moved")

    def hurry(self, on: bool) -> None:
        self._say(f"pause {0 if on else round(self._pause * 1000)}")

    def progress(self, *, with_scripts: bool = True) -> list[int]:
        return list(self._done) if with_scripts else []

    def stop(self) -> None:
        try:
            self._say("stop")
            if code := self._process.wait(60):
                self.errors.append(f"the program has ended with the code {code}")
        finally:
            self._process.kill()
        self._reader.join()


class BullMqGroups(LibraryGroups):
    """Each group adds jobs to the same queue, and has a worker. A job counts its runs in the hash `ran`."""

    def __init__(self, pause: float) -> None:
        tools.npm_ci(BULLMQ)
        super().__init__([tools.node(), str(BULLMQ / "groups.mjs")], pause)

    def counters(self, node: Node) -> list[Counter]:
        with node.redis(retry=None) as client:
            runs = [int(count) for count in client.hvals("ran")]
            left = client.llen("bull:queue:active") + client.llen("bull:queue:wait") + client.zcard("bull:queue:failed")
            locks = client.keys("bull:queue:*:lock")
        return [
            Counter("jobs that ran", sum(self._done), len(runs)),
            Counter("runs of jobs", sum(self._done), sum(runs)),
            Counter("jobs that are waiting, active or failed", 0, left),
            Counter("locks that are held", 0, len(locks)),
        ]


class RedissonGroups(LibraryGroups):
    """The groups compete for two locks. The holder of a lock increments its counter with GET and SET."""

    def __init__(self, pause: float, scratch: Path) -> None:
        super().__init__(java_command(PROGRAM / "Groups.java", scratch / "lib"), pause)

    def counters(self, node: Node) -> list[Counter]:
        with node.redis(retry=None) as client:
            counted = sum(map(int, client.mget(client.keys("counter:*"))))
            locks = client.keys("lock:*")
        return [Counter("lock cycles", sum(self._done), counted), Counter("locks that are held", 0, len(locks))]
