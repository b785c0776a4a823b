"""Starts, restarts and stops the nodes of a demo, and notices the signals that end the demo."""

from __future__ import annotations

import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final

from elastickv.config import UsageError
from elastickv.tools.demos.node import STOP_SIGNALS, Node
from elastickv.tools.frame import Failure, to_stderr

_POLL_SECONDS: Final = 0.03
_MAX_START_SECONDS: Final = 120
_MAX_STRAGGLER_SECONDS: Final = 20
"""How long to wait for the other nodes when one is ready. A node that a user has removed never becomes ready."""
_MAX_STOP_SECONDS: Final = 15


class Interrupted(Exception):
    """A signal has asked the demo to end."""


class Signals:
    """Counts the signals. A handler that raised an exception could interrupt a fork or the removal of the files."""

    def __init__(self) -> None:
        self.count = 0

    @contextmanager
    def caught(self) -> Iterator[None]:
        uses_nohup = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
        numbers = [number for number in STOP_SIGNALS if not (uses_nohup and number is signal.SIGHUP)]
        previous = {number: signal.signal(number, self._note) for number in numbers}
        try:
            yield
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

    def _note(self, number: int, frame: object) -> None:
        # A terminal that closes may send SIGHUP twice, which is not a user who has lost patience.
        self.count = self.count + 1 if number == signal.SIGINT else max(self.count, 1)

    def check(self) -> None:
        if self.count:
            raise Interrupted

    def pause(self) -> None:
        """Wait between two attempts. Raises Interrupted."""
        self.check()
        time.sleep(_POLL_SECONDS)


class Cluster:
    def __init__(self, nodes: Sequence[Node], signals: Signals) -> None:
        self.nodes = nodes
        self._signals = signals

    def start(self) -> None:
        for node in self.nodes:
            self._signals.check()
            node.start()

    def wait_until_ready(self) -> list[Node]:
        """Return the nodes that are ready, and warn about the others. Raises Failure if there is none."""
        deadline = time.monotonic() + _MAX_START_SECONDS
        reasons: dict[Node, list[str] | None] = dict.fromkeys(self.nodes)
        waiting = list(self.nodes)
        while waiting and time.monotonic() < deadline:
            self._signals.pause()
            for node in self.nodes:
                node.require_running()
            reasons |= {node: node.reasons_not_ready() for node in waiting}
            waiting = [node for node in waiting if reasons[node] != []]
            if len(waiting) < len(self.nodes):
                deadline = min(deadline, time.monotonic() + _MAX_STRAGGLER_SECONDS)
        problems = [f"{node.id} is not ready: {'; '.join(reasons[node] or ['it does not answer'])}" for node in waiting]
        if len(waiting) == len(self.nodes):
            raise Failure("\n  ".join([f"no node is ready after {_MAX_START_SECONDS} seconds:", *problems]))
        for problem in problems:
            to_stderr(f"elastickv: warning: {problem}")
        return [node for node in self.nodes if node not in waiting]

    def restart(self, node_id: str) -> Node:
        """Stop the node if it runs, start it, and wait until it answers. It cannot be ready without a majority."""
        node = next((node for node in self.nodes if node.id == node_id), None)
        if node is None:
            raise UsageError(f'the demo has no node "{node_id}", only {", ".join(known.id for known in self.nodes)}')
        self._stop([node])
        self._signals.check()
        node.start()
        deadline = time.monotonic() + _MAX_START_SECONDS
        while node.reasons_not_ready() is None:
            node.require_running()
            if time.monotonic() > deadline:
                raise Failure(f"{node.id} does not answer after {_MAX_START_SECONDS} seconds. {node.end_of_log()}")
            self._signals.pause()
        return node

    def stop(self) -> None:
        self._stop(self.nodes)

    def kill(self) -> None:
        for node in self.nodes:
            node.kill()

    def _stop(self, nodes: Sequence[Node]) -> None:
        """Let the nodes stop in order. They are killed if that takes too long, or after a second Ctrl-C."""
        for node in nodes:
            node.terminate()
        deadline = time.monotonic() + _MAX_STOP_SECONDS
        while any(node.pid for node in nodes) and time.monotonic() < deadline and self._signals.count < 2:
            time.sleep(_POLL_SECONDS)
        for node in nodes:
            node.kill()
