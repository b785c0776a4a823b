"""Lets the members compare their data regularly (docs/decisions/0116-damaged-states.md).

The leader writes a range of keys to BEGIN_KEY. Each member calculates the digest of that range after that entry, which
also tests every checksum, and sends the digest to the leader (`comparing.leading`). The leader records digests that
differ in RESULTS_KEY, so all members see them, whoever leads. A member that finds a majority of the voters with another
digest than its own regards its state as damaged.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from elastickv.errors import KvError
from elastickv.long_work import Kind, Work
from elastickv.marks import reached
from elastickv.network.nodes import Network
from elastickv.process.tasks import cancel, on_thread
from elastickv.runtime.comparing.leading import Leading
from elastickv.runtime.comparing.reading import read_range
from elastickv.runtime.comparing.records import (
    BEGIN_KEY,
    RESULTS_KEY,
    SERVICE,
    Range,
    Reading,
    Results,
    majority_digest,
)
from elastickv.runtime.copies.past_state import PastState
from elastickv.runtime.disk.growth import Growth
from elastickv.runtime.group import Group
from elastickv.storage.io.bulk import USUAL_CORE_SHARE

_log = logging.getLogger(__name__)


class _Receiver(asyncio.Protocol):
    def __init__(self, received: Callable[[str, Reading], None], member: str) -> None:
        self._received = partial(received, member)
        self._data = b""

    def data_received(self, data: bytes) -> None:
        self._data += data
        if reading := Reading.decode(self._data):
            self._received(reading)


class _Sender(asyncio.Protocol):
    def __init__(self, message: bytes) -> None:
        self._message = message

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        transport.write(self._message)
        transport.close()


class Comparisons:
    def __init__(self, group: Group, network: Network, interval: float) -> None:
        """With an `interval` of 0, this node leads no comparisons, but takes part in those of other leaders."""
        self._group = group
        self._replica = replica = group.replica
        self._network = network
        self._leading = Leading(group, interval)
        self.results = Results()
        self._wanted: tuple[Range, int] | None = None
        """The newest range and the index of its entry, until this node begins to read it."""
        self._own: Reading | None = None
        """The digest of the present state. A digest from before a repair must not be judged."""
        self._task: asyncio.Task[None] | None = None
        self._state: PastState | None = None
        self._growth = Growth(group.replica, group.reserve)
        self._work: Work | None = None
        self._shown = (0, 0)
        """The comparison that `_work` is about, and the bytes that it has been told of."""
        network.listen(SERVICE, partial(_Receiver, self._leading.received))
        replica.machine.observe(BEGIN_KEY, self._begun)
        replica.machine.observe(RESULTS_KEY, self._use)
        group.checks.append(self._check)

    async def stop(self) -> None:
        self._wanted = None
        await cancel(self._task)

    def _use(self, record: bytes | None) -> None:
        self.results = Results.decode(record) if record else Results()
        self._leading.use(self.results)

    def _check(self) -> None:
        replica = self._replica
        self._show_progress()
        if replica.paused or replica.stopping:
            return
        if self._state is not None:
            self._watch(self._state)
        elif not replica.awaits_snapshot:
            self._judge()
        self._leading.check(is_reading=self._state is not None)

    # reading

    def _begun(self, record: bytes | None) -> None:
        """Start to calculate the digest when an entry writes BEGIN_KEY. This observer is also called at the start and
        after a snapshot."""
        machine = self._replica.machine
        self._own = None
        is_new = machine.index > machine.snapshot_index
        wanted = Range.decode(record) if record and is_new else None
        self._wanted = (wanted, machine.index) if wanted else None
        if self._state is None:
            self._read_wanted()
        else:
            # One state at a time: a member that catches up may apply a thousand ranges at once.
            self._state.stop.set()

    def _read_wanted(self) -> None:
        replica, wanted, self._wanted = self._replica, self._wanted, None
        if wanted is not None and not replica.stopping:
            with suppress(KvError, OSError):  # a restart applies an old entry again, or the state is not in use
                self._growth = Growth(replica, self._group.reserve)
                self._state = PastState(replica, self._group.flushing, wanted[1])
                self._task = replica.loop.create_task(self._read(wanted[0], self._state), name="comparison")

    async def _read(self, wanted: Range, state: PastState) -> None:
        replica = self._replica
        try:
            reading = await read_range(replica, state, wanted)
            if wanted.start or reading.next_key:  # a scan of the whole state has counted the records itself
                await self._count_records(wanted.start, reading.next_key, state)
            self._own = None if state.stop.is_set() else reading
        except KvError as error:
            if self._wanted is None:
                reason = "it needs the disk space, or has a newer task" if state.stop.is_set() else error.message
                _log.warning("this node has not read its data for the comparison: %s", reason)
        finally:
            self._state = None
        self._read_wanted()
        if self._own and not (replica.paused or replica.stopping or replica.awaits_snapshot):
            self._judge()

    async def _count_records(self, start: bytes, end: bytes, state: PastState) -> None:
        """Let the engine look for lost records, which it finds even if no majority has another digest."""
        replica = self._replica
        async with self._group.flushing.held():
            if not (replica.paused or replica.stopping or replica.awaits_snapshot):
                await on_thread(state.stop, replica.engine.count_records, start, end)

    def _watch(self, state: PastState) -> None:
        """Speed up or stop the reading if space is short."""
        if self._growth.lack():
            state.stop.set()
        elif self._growth.is_large:
            state.throttle.core_share = USUAL_CORE_SHARE

    # the result

    def _judge(self) -> None:
        """Report damage if a majority has another digest. Otherwise tell the leader what it may still need."""
        replica, results, own = self._replica, self.results, self._own
        if own and majority_digest(results.digests, replica.peers.voters) not in ("", own.digest):
            reached("a member has other data than the majority")
            replica.on_damage("the data of this node differ from those of the majority")
        elif results.running:
            self._send(own or Reading(results.name))

    def _send(self, reading: Reading) -> None:
        leader = self._replica.node.leader
        if leader == self._replica.settings.node_id:
            self._leading.received(leader, reading)
        elif leader:
            with suppress(ConnectionError):
                self._network.open(leader, SERVICE, _Sender(reading.encode()))

    def _show_progress(self) -> None:
        began_ms, position = self.results.began_ms, None if self._replica.awaits_snapshot else self.results.running
        if self._work is not None and (position is None or began_ms != self._shown[0]):
            self._work.end()
            self._work = None
        if position is None:
            return
        if self._work is None:
            self._work = self._replica.long_work.begin(Kind.COMPARISON)
            self._work.begin_step("comparing", position.total_bytes, position.done_bytes)
        elif position.done_bytes != self._shown[1]:
            self._work.advance(position.done_bytes - self._shown[1])
        self._shown = began_ms, position.done_bytes
