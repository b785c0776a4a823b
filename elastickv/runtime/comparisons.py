"""Lets the members compare their data regularly (docs/decisions/0116-damaged-states.md).

The leader writes BEGIN_KEY. Each member calculates the digest of its state after that entry, which also tests every
checksum, and sends the digest to the leader, which adds it to RESULTS_KEY. So all members see all digests, whoever
leads. A member that finds a majority of the voters with another digest than its own regards its state as damaged.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

import orjson

from elastickv.errors import KvError
from elastickv.formats import Since
from elastickv.kv.keyspace import META, read_u64, u64
from elastickv.marks import reached
from elastickv.network.nodes import Network
from elastickv.process.tasks import cancel
from elastickv.runtime.copies.digests import digest_of
from elastickv.runtime.copies.past_state import USUAL_PAUSES, PastState
from elastickv.runtime.group import Group

_log = logging.getLogger(__name__)

BEGIN_KEY: Final = META + b"comparison"
"""The key of the steady time at which the last comparison began. That time is also the comparison's name."""
RESULTS_KEY: Final = META + b"comparison-results"
SERVICE: Final = "digests"
"""A channel with one message: the name of the comparison in 8 bytes, and the digest in 16."""
_MESSAGE_BYTES: Final = 24

_AFTER_START: Final = 1 / 24
_AFTER_FAILURE: Final = 1 / 4
"""The fractions of the interval that a leader waits after its start, and after a comparison without agreement."""
_PAUSES: Final = 20
"""The value for `PastState.pauses`, with which a comparison uses about a tenth of a core."""
_SHORTER_STEPS: Final = 8
"""The factor by which a comparison shortens the steps of `PastState`. A request that arrives during a step must wait,
because the step holds the interpreter lock."""


@dataclass(frozen=True, slots=True)
class Results:
    began_ms: int = 0
    digests: dict[str, str] = field(default_factory=dict)
    agreed_ms: int = 0
    """When the last comparison began in which all members had the same digest."""

    def encode(self) -> bytes:
        return orjson.dumps(self)

    @staticmethod
    def decode(record: bytes) -> Results:
        return Results(**orjson.loads(record))


def encode_digest(began_ms: int, digest: str) -> bytes:
    return u64(began_ms) + bytes.fromhex(digest)


def decode_digest(message: bytes) -> tuple[int, str]:
    return read_u64(message), message[8:].hex()


class _Receiver(asyncio.Protocol):
    def __init__(self, received: Callable[[str, bytes], None], member: str) -> None:
        self._received = partial(received, member)
        self._data = b""

    def data_received(self, data: bytes) -> None:
        self._data += data
        if len(self._data) == _MESSAGE_BYTES:
            self._received(self._data)


class _Sender(asyncio.Protocol):
    def __init__(self, message: bytes) -> None:
        self._message = message

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        transport.write(self._message)
        transport.close()


class Comparisons:
    def __init__(self, group: Group, network: Network, interval: float) -> None:
        """With an `interval` of 0, this node begins no comparisons, but takes part in those of other leaders."""
        self._group = group
        self._replica = replica = group.replica
        self._network = network
        self._interval = interval
        self._first_at = replica.clock.monotonic() + interval * _AFTER_START
        self.results = Results()
        self._own = b""
        """The message with the digest of the present state. A digest from before a repair must not be judged."""
        self._task: asyncio.Task[None] | None = None
        self._state: PastState | None = None
        self._size_before = 0
        network.listen(SERVICE, partial(_Receiver, self._received))
        replica.machine.observe(BEGIN_KEY, self._begun)
        replica.machine.observe(RESULTS_KEY, self._use)
        group.checks.append(self._check)

    async def stop(self) -> None:
        await cancel(self._task)

    def _use(self, record: bytes | None) -> None:
        self.results = Results.decode(record) if record else Results()

    def _check(self) -> None:
        replica = self._replica
        if replica.paused or replica.stopping:
            return
        if self._state is not None:
            self._watch(self._state)
        elif self._own and not replica.damage:
            self._judge()
        if self._is_due():
            began_ms = max(replica.clock.steady_ms(), self.results.began_ms + 1)
            replica.view.put(BEGIN_KEY, u64(began_ms))
            self._write(Results(began_ms, {}, self.results.agreed_ms))

    # on every member

    def _begun(self, record: bytes | None) -> None:
        """Start to calculate the digest when an entry writes BEGIN_KEY. This observer is also called at the start and
        after a snapshot."""
        replica, machine = self._replica, self._replica.machine
        self._own = b""
        if self._state is not None:
            self._state.stop.set()
            self._state = None
        if record and machine.index > machine.snapshot_index and not replica.stopping:
            with suppress(KvError):  # a restart applies an old entry again, or the state is not in use
                state = self._state = PastState(replica, self._group.flushing, machine.index)
                state.pauses, state.step_pairs = _PAUSES, 1 + state.step_pairs // _SHORTER_STEPS
                self._size_before = replica.engine.size_bytes()
                self._task = replica.loop.create_task(self._calculate(record, state), name="comparison")

    async def _calculate(self, name: bytes, state: PastState) -> None:
        own = b""
        try:
            own = encode_digest(read_u64(name), (await digest_of(self._replica, state)).value)
        except KvError as error:
            reason = "it needs the disk space, or has a newer task" if state.stop.is_set() else error.message
            _log.warning("this node does not complete the comparison of the data: %s", reason)
        finally:
            if self._state is state:
                self._state, self._own = None, own

    def _watch(self, state: PastState) -> None:
        """Speed up or stop the comparison if space is short. While the old state is read, the file grows by everything
        that is written."""
        if self._group.reserve.needs_space(self._size_before):
            state.stop.set()
        elif self._replica.engine.size_bytes() > 1.25 * self._size_before:
            state.pauses = USUAL_PAUSES

    def _judge(self) -> None:
        """Report damage if a majority has another digest. Otherwise send this node's digest until it is recorded."""
        replica, digests = self._replica, self.results.digests
        node_id, voters = replica.settings.node_id, replica.peers.voters
        _, own = decode_digest(self._own)
        votes = Counter(digest for member, digest in digests.items() if member in voters)
        if any(2 * count > len(voters) and digest != own for digest, count in votes.items()):
            reached("a member has other data than the majority")
            replica.on_damage("the data of this node differ from those of the majority")
        elif node_id not in digests and replica.node.leader == node_id:
            self._received(node_id, self._own)
        elif node_id not in digests and replica.node.leader:
            with suppress(ConnectionError):
                self._network.open(replica.node.leader, SERVICE, _Sender(self._own))

    # on the leader

    def _may_write(self) -> bool:
        """Whether this node may write the results now. `results` has only committed changes, so each change must be
        committed before the next one is made."""
        executor, view = self._group.executor, self._replica.view
        pending = any(RESULTS_KEY in batch.puts for batch in (view.forming, *view.inflight))
        return executor.serving and executor.refusal is None and not pending and not self._replica.damage

    def _is_due(self) -> bool:
        replica, results = self._replica, self.results
        if not self._interval or replica.view.format_version < Since.COMPARISONS or self._state is not None:
            return False
        pause = self._interval * (1 if results.agreed_ms == results.began_ms else _AFTER_FAILURE)
        over = abs(replica.clock.steady_ms() - results.began_ms) >= 1000 * pause
        return over and replica.clock.monotonic() >= self._first_at and self._may_write()

    def _received(self, member: str, message: bytes) -> None:
        """Add a member's digest to the results. Members repeat their messages until they see their digests there."""
        results = self.results
        began_ms, digest = decode_digest(message)
        if began_ms == results.began_ms and member not in results.digests and self._may_write():
            digests = results.digests | {member: digest}
            agreed = {digests.get(member_id) for member_id in self._replica.peers.members} == {digests[member]}
            self._write(replace(results, digests=digests, agreed_ms=results.began_ms if agreed else results.agreed_ms))

    def _write(self, results: Results) -> None:
        self._replica.view.put(RESULTS_KEY, results.encode())
        self._group.executor.settle()
