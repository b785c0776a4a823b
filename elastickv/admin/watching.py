"""Waits for long work on a node for as long as it makes progress, and provides that progress for display.

This is how every subcommand waits when the operator has set no timeout. Adding a voter differs only in who decides
that the work has stopped: the leader does, because it knows the cause.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from google.protobuf.message import Message

from elastickv.admin.client import AdminClient, AdminError, Answer
from elastickv.long_work import STALL_SECONDS, Kind, Progress, Work
from elastickv.observability.status import from_stats, work_of
from elastickv.observability.texts import age_text, progress_text
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code

LOOK_SECONDS = 1.0
ANSWER_SECONDS: Final = 3.0
UNSEEN_SECONDS = 3600.0
"""Replaces STALL_SECONDS where progress cannot be seen: in the program that takes a backup from us, and on a node
that reports no such work."""


class Watcher:
    """The progress of all work that one command waits for."""

    def __init__(self) -> None:
        self._seen: dict[object, Progress | None] = {}

    def progress(self) -> Progress | None:
        """Return the progress of the work that will end last. Any thread may call this."""
        return max(filter(None, self._seen.copy().values()), key=lambda work: work.seconds_left or 0, default=None)

    @contextmanager
    def following(self, look: Callable[[], Progress | None]) -> Iterator[None]:
        """Call `look` regularly in another thread while the block runs."""
        ended = threading.Event()

        def follow() -> None:
            while not ended.wait(LOOK_SECONDS):
                self._seen[ended] = look()
            self._seen.pop(ended, None)

        thread = threading.Thread(target=follow, name="watcher", daemon=True)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()

    @contextmanager
    def client(
        self, address: str, kind: Kind, timeout: float | None, secret: str, unwanted: threading.Event | None = None
    ) -> Iterator[AdminClient]:
        """Connect for one call that starts such work. `timeout` limits its whole time. Without one, the call fails when
        the work has stopped. It also fails after `unwanted` is set."""
        client = _WatchedClient(address, kind, timeout, secret, unwanted or threading.Event())
        with client, self.following(client.look):
            yield client


class _WatchedClient(AdminClient):
    def __init__(self, address: str, kind: Kind, timeout: float | None, secret: str, unwanted: threading.Event) -> None:
        super().__init__(address, timeout, secret)
        self._kind, self._unwanted = kind, unwanted
        self._has_timeout = timeout is not None
        self._received = Work(kind)
        self._received.begin_step("receiving")
        self._caller_is_busy = False
        self._moved_at = self._answered_at = time.monotonic()
        self._failure: AdminError | None = None

    def call(self, request: Message, answer: type[Answer], method: str = "") -> Answer:
        with self._explaining():
            return super().call(request, answer, method)

    def stream(self, request: Message, answer: type[Answer]) -> Iterator[Answer]:
        with self._explaining():
            for part in super().stream(request, answer):
                self._received.advance(part.ByteSize())
                self._caller_is_busy = True
                yield part
                self._moved_at, self._caller_is_busy = time.monotonic(), False

    @contextmanager
    def _explaining(self) -> Iterator[None]:
        try:
            yield
        except (AdminError, ValueError) as error:  # gRPC raises ValueError if the channel was closed before the call
            raise self._failure or error from None

    def look(self) -> Progress | None:
        """Return the progress, and end the call if its work has stopped."""
        silence = ""
        try:
            with AdminClient(self._address, ANSWER_SECONDS) as client:
                facts = from_stats(client.call(pb.StatsRequest(), pb.StatsResponse).stats)
            self._answered_at = time.monotonic()
        except AdminError as error:
            facts, silence = {}, str(error)
        # A node does not tell whose work is whose. Ours is probably the newest, and has not stopped while any moves.
        works = [work for work in work_of(facts) if work.kind == self._kind]
        received, now = self._received.progress(), time.monotonic()
        self._moved_at = max(self._moved_at, *(now - work.idle_seconds for work in (*works, received)))
        if self._unwanted.is_set():
            self._end(AdminError("the result is no longer needed"))
        elif not self._has_timeout and (cause := self._why_stopped(now, works, silence)):
            self._end(AdminError(cause, code=Code.TIMED_OUT))
        return works[-1] if works else received if received.done_bytes else None

    def _why_stopped(self, now: float, works: list[Progress], silence: str) -> str:
        idle_seconds, silent_seconds = now - self._moved_at, now - self._answered_at
        if idle_seconds < STALL_SECONDS:
            return ""
        if works and not self._caller_is_busy:
            return f"the work has stopped: {progress_text(works[-1])}"
        if silence and silent_seconds >= STALL_SECONDS:
            return f"the node has not answered for {age_text(silent_seconds)}: {silence}"
        if idle_seconds < UNSEEN_SECONDS:
            return ""
        if self._caller_is_busy:
            return f"the target of the {self._kind} has taken nothing for {age_text(idle_seconds)}"
        return f"the node has reported no progress of the {self._kind} for {age_text(idle_seconds)}"

    def _end(self, failure: AdminError) -> None:
        self._failure = self._failure or failure
        self._channel.close()
