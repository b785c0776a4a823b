"""Proposes the writes of requests to the Raft log, and decides when replies may be sent. Works on the leader.

The writes of all requests that arrive in one turn of the event loop form one batch, which becomes one log entry at the
end of the turn (group commit). `window` entries may be in flight at once; meanwhile the next batch grows, so that the
leader replicates few large entries instead of many small ones. More may be in flight if the majority is far away
(`kv.replication.entry_spacing`). A batch with many changes is proposed at once.

A large batch is encoded in several turns. Meanwhile it is *sealed*: it is in flight for the view, but not in the log
yet, and later batches wait behind it. If it cannot be proposed, it is dropped together with them, as a forming one is.

What a reply waits for:

- Writes, and reads that saw a write of the forming batch, wait until that batch is committed. The commit also proves
  that this node was still the leader when it executed the request.
- Reads that saw a write in flight wait for its batch, and need proof that this node was the leader when it read. The
  lease is such a proof. Without a lease the reply waits for the forming batch, which is proposed even if it is empty.
- Other reads wait for nothing while the lease is valid. Otherwise all of them share one ReadIndex round.

The lease is checked after the reads, never before, because the process may have been suspended in between. After
FLUSHDB and SWAPDB, all replies also wait for the batch with that command (`View.pin`).

When the leader steps down, its batches in flight may still be committed. The next entry that is applied at the index of
such a batch tells: if it has the same term, the batch was committed and its replies are sent; if it has another term,
the batch was dropped and the requests may be repeated. If no entry is applied there within the request timeout, the
outcome is reported as unknown.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Final

from elastickv.clock import Clock
from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.hooks import Hooks
from elastickv.kv.replication.effects import EffectsEncoder, encode
from elastickv.kv.replication.entry_spacing import MinRoundTrip, Spacing
from elastickv.kv.replication.replicator import Lease, ReadRound, Replicator
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.layers import ENTRY_OVERHEAD
from elastickv.kv.views.view import BATCH_SIZE_DIVISOR, USUAL_KEY_BYTES, View
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

SLOW_BYTES_PER_SECOND = 4 << 20
"""The throughput of a slow disk or network. Large entries have more time until their requests time out."""
CHECK_SECONDS = 1.0
"""`check_deadlines` is called more often than this, unless the event loop was blocked."""
GATHER_SECONDS = 0.001
GATHER_ROUNDS = 8
GATHER_SHARE = 8
"""See `Executor.committed`."""
_PAUSED_SECONDS = 0.01
_KEY_BYTES: Final = ENTRY_OVERHEAD + USUAL_KEY_BYTES
"""The memory that a key of a batch will take in the applied layer, besides its value."""


def _call_all(hooks: list[Callable[[], None]]) -> None:
    for hook in hooks:
        # A hook raises NotServing if the state is damaged. Nothing is served from a damaged state, and all hooks run
        # again before this node serves.
        with suppress(NotServing):
            hook()


class _FixedLease:
    """Stands for a lease on a node that is not the leader."""

    def __init__(self, granted: float) -> None:
        self.granted = granted


@dataclass(slots=True)
class _Logged:
    """A batch that is in the log and not known to be committed."""

    batch: Batch
    term: int
    proposed_at: float
    data_bytes: int
    timed_out: bool = False
    """The requests of the batch have failed with OUTCOME_UNKNOWN."""


class Executor:
    """The executor of one Raft group. All methods must be called on the event loop."""

    def __init__(
        self,
        view: View,
        replicator: Replicator,
        clock: Clock,
        schedule: Callable[[Callable[[], None]], object],
        later: Callable[[float, Callable[[], None]], object],
        *,
        request_timeout: float,
        window: int = 1,
        full_batch_writes: int = 512,
        full_batch_bytes: int = 1 << 20,
        max_inflight_bytes: int = 16 << 20,
        max_unflushed_bytes: int = 256 << 20,
    ) -> None:
        self.view = view
        self.serving = view.writable = False
        view.propose_now = self._propose_now
        self.lease_reads = 0
        self.confirmed_reads = 0
        self.batches = 0
        self.failed_batches = 0
        """Batches that were refused or dropped, or whose outcome is unknown."""
        self.hooks = Hooks()
        self.refusal: KvError | None = None
        """The error of all writes while the log cannot be written, or a disk makes no room. Reads still work."""
        self.distance = MinRoundTrip()
        """The round-trip time to the nearest majority, which the Raft group measures."""
        self._spacing = Spacing(self.distance, later, self.seal)
        self._replicator = replicator
        self._clock = clock
        self._monotonic = clock.monotonic
        self._lease: Lease = _FixedLease(-math.inf)
        self._schedule = schedule
        self._later = later
        self._timeout = request_timeout
        self._window = window
        self._full_batch_writes = full_batch_writes
        self._full_batch_bytes = full_batch_bytes
        self._max_inflight_bytes = max_inflight_bytes
        self._max_unflushed_bytes = max_unflushed_bytes
        self.disk_allowance: int | None = None
        """A lower limit for the bytes that are not flushed, committed or not, while there is little disk space."""
        self.flush_fails = False
        self.credit_bytes = math.inf
        """Writes wait when their changes have used this up (`runtime.throttle`)."""
        self._inflight_bytes = 0
        """Size of the entries in `_logged`."""
        self._term = 0
        self._seal_scheduled = False
        self._logged: list[_Logged] = []
        """The batches in flight of the present term, oldest first, as in `view.inflight`."""
        self._sealed: deque[EffectsEncoder] = deque()
        """The batches that follow the logged batches in `view.inflight`, and are not in the log yet."""
        self._orphans: dict[int, _Logged] = {}
        """By log index, the batches that were in flight when this node lost leadership and may still be committed."""
        self._round: ReadRound | None = None
        self._sequence = 0
        self._expected = 0
        """How many clients are expected to send requests before the forming batch is proposed (see `committed`)."""
        self._ignorable_clients = 0
        """The forming batch does not wait for this many clients or fewer."""
        self._gather_number = 0
        self._checked_at = clock.monotonic()
        """When `check_deadlines` was called last."""

    # replies

    def settle(self) -> Batch | ReadRound | None:
        """Return what the replies of the commands since the last call wait for; None if they may be sent at once."""
        view = self.view
        batch = view.dependency
        if batch is None:
            batch = view.pinned
            if batch is None:
                if self._monotonic() < self._lease.granted:
                    self.lease_reads += 1
                    return None
                return self._join_round()
        view.dependency = None
        if batch is not view.forming:
            pinned = view.pinned
            if pinned is not None and pinned.sequence > batch.sequence:
                batch = pinned
            if self._monotonic() >= self._lease.granted:
                batch = view.forming
                batch.must_log = True
        if batch is view.forming:
            self._expected -= 1
            if len(batch.puts) >= self._full_batch_writes or view.batch_is_large:
                self._seal_large(batch)
            elif self._expected <= 0 and not self._seal_scheduled:
                self._seal_scheduled = True
                self._schedule(self._seal_turn)
        return batch

    @property
    def has_lease(self) -> bool:
        return self._monotonic() < self._lease.granted

    def _join_round(self) -> ReadRound:
        round = self._round
        if round is None:
            round = self._round = ReadRound(self._clock.monotonic())
            # The round starts in the next turn of the event loop, so that all reads of this turn share it.
            self._schedule(lambda: self._start_round(round))
        return round

    def _start_round(self, round: ReadRound) -> None:
        if self._round is not round:
            return
        self._round = None
        if not self.serving or not self._replicator.begin_read(round):
            self.read_failed(round, KvError(Fault.NOT_LEADER))

    def read_confirmed(self, round: ReadRound) -> None:
        """Send the replies of a round: this node was the leader when it started, and has applied all entries that were
        committed by then."""
        self.confirmed_reads += len(round.waiters)
        for waiter in round.waiters:
            waiter.release(round)

    def read_failed(self, round: ReadRound, fault: KvError) -> None:
        for waiter in round.waiters:
            waiter.fail(round, fault)

    def read_locally(self, read: Callable[[], None]) -> None:
        """Call `read`, which executes commands that only read, on a follower whose state is new enough (ReadIndex).

        Their replies wait for nothing."""
        lease, self._lease = self._lease, _FixedLease(math.inf)
        lease_reads = self.lease_reads
        try:
            read()
        finally:
            self.lease_reads = lease_reads  # these did not use a lease
            self._lease = lease

    # proposing

    def _propose_now(self) -> None:
        if self.serving and self.view.forming:
            self._seal_large(self.view.forming, at_once=True)

    def _seal_large(self, batch: Batch, *, at_once: bool = False) -> None:
        """Propose the forming batch before other requests add to it. So entries do not become too large, and the
        followers already write this entry while the leader executes the next requests.

        If the proposal fails, the batch's requests fail at the end of the turn, because one of them is still being
        executed.
        """
        is_paused = self._replicator.proposals_paused()
        if self.refusal is not None or (is_paused and not (at_once or self.view.batch_is_large)):
            self._schedule(self._seal_turn)
            return
        try:
            self._propose(batch, is_paused)
        except KvError:
            self._schedule(self._seal_turn)
        except Exception as error:
            batch.spoiled = True
            self._schedule(partial(_raise, error))  # this stops the node, as the same error in `seal` does
        else:
            self._replicator.replicate()

    def _seal_turn(self) -> None:
        self._seal_scheduled = False
        self.seal()

    def seal(self) -> None:
        """Propose the forming batch, unless it is small and must wait for the entries in flight."""
        view = self.view
        batch = view.forming
        if not batch or not self.serving:
            return
        if (
            len(view.inflight) >= self._window
            and len(batch.puts) < self._full_batch_writes
            and batch.size_bytes < self._full_batch_bytes
        ):
            if not (self._logged and self._spacing.allows(self._monotonic() - self._logged[0].proposed_at)):
                return
            reached("an entry follows those in flight to a distant majority")
        if self._replicator.proposals_paused():
            return
        try:
            if self.refusal is not None and (batch.puts or batch.unwritten or batch.ranges or batch.timestamp):
                # Each batch has its own exception: one that is raised several times collects all the tracebacks.
                raise KvError(self.refusal.fault, self.refusal.message, code=self.refusal.code)
            self._propose(batch)
        except KvError as fault:
            self._drop_forming(fault)
        else:
            self._replicator.replicate()

    def _propose(self, batch: Batch, is_paused: bool = False) -> None:
        """Log or seal the forming batch and start a new one. If this raises KvError, the batch is kept."""
        view = self.view
        if batch.spoiled:
            raise KvError(Fault.OVERLOAD, "a request in the same log entry has failed halfway; nothing was done")
        for hook in self.hooks.before_proposal:
            hook()
        view.write_out()
        # The timestamp of an entry is not older than any of its requests. So the clock of the next leader does not
        # start at an earlier time, and followers do not show keys that had expired for one of these requests.
        batch.timestamp = view.hybrid_clock.for_entry()
        step_bytes = min(THRESHOLDS.step_bytes, view.most_bytes // BATCH_SIZE_DIVISOR)
        if is_paused or self._sealed or batch.size_bytes > step_bytes or len(batch.puts) > THRESHOLDS.step_writes:
            self._sealed.append(EffectsEncoder(batch, step_bytes))
            if len(self._sealed) == 1:
                self._schedule(partial(self._log_sealed, self._sealed))
        else:
            self._log(batch, encode(batch, batch.timestamp, () if batch.receipts is None else batch.receipts.values()))
        view.inflight.append(batch)
        self.credit_bytes -= batch.size_bytes + _KEY_BYTES * len(batch.puts)
        self._spacing.pause()
        self._start_new_batch()
        self.check_load()

    def _log(self, batch: Batch, data: bytes) -> None:
        batch.index = self._replicator.propose(data)
        self.batches += 1
        self._logged.append(_Logged(batch, self._term, self._clock.monotonic(), len(data)))
        self._inflight_bytes += len(data)

    def _log_sealed(self, sealed: deque[EffectsEncoder]) -> None:
        """Continue to encode the sealed batches, and append the complete ones to the log."""
        if sealed is not self._sealed:
            return  # they were dropped
        if self._replicator.proposals_paused():
            self._later(_PAUSED_SECONDS, partial(self._log_sealed, sealed))
            return
        try:
            while sealed and (data := sealed[0].step()):
                self._log(sealed[0].batch, data)
                sealed.popleft()
            if sealed:
                self._schedule(partial(self._log_sealed, sealed))
        except KvError as fault:
            self._drop_unlogged(fault)
        except MemoryError:
            self._drop_unlogged(KvError(Fault.OVERLOAD, "the leader has no memory for the log entry; nothing was done"))
        self.check_load()
        self._replicator.replicate()

    def _count_inflight(self, change: int) -> None:
        """Update the size of the uncommitted entries."""
        self._inflight_bytes += change
        self.check_load()

    def check_load(self) -> None:
        """Let the writes of clients wait while too many bytes are not committed, or not flushed to the engine.

        Writes do not wait for an entry that has timed out, nor for a disk that refuses writes, so that their clients
        receive an error.
        """
        view = self.view
        uncommitted = self._inflight_bytes
        if self._sealed:
            uncommitted += sum([encoding.batch.size_bytes for encoding in self._sealed])
        overloaded = uncommitted >= self._max_inflight_bytes
        unflushed, allowance = view.unflushed_bytes, self.disk_allowance
        if self.serving and not self.flush_fails and self.refusal is None:
            if unflushed >= self._max_unflushed_bytes or self.credit_bytes <= 0:
                overloaded = True
            elif allowance is not None and unflushed + uncommitted >= allowance:
                reached("writes wait for a flush, because there is little disk space")
                overloaded = True
        if overloaded and self._logged and self._logged[0].timed_out:
            overloaded = False
        if overloaded or view.overloaded:
            view.overloaded = overloaded
            for hook in self.hooks.on_overload:
                hook()

    def _start_new_batch(self) -> None:
        self._sequence += 1
        self.view.forming = Batch(self._sequence)
        self.view.dependency = None

    def _drop_unlogged(self, fault: KvError) -> None:
        """Undo the sealed batches and the forming one, which may depend on them, and fail their requests."""
        batches = [encoding.batch for encoding in self._sealed]
        self._sealed = deque()
        self.failed_batches += len(batches)
        view = self.view
        view.inflight[:] = [batch for batch in view.inflight if batch not in batches]
        if view.pinned in batches:
            view.pinned = None
        self._drop_forming(fault, batches)

    def _drop_forming(self, fault: KvError, earlier: Sequence[Batch] = ()) -> None:
        """Undo the forming batch, which is not in the log, and fail its requests."""
        batch = self.view.forming
        if batch:
            self.failed_batches += 1
        if self.view.pinned is batch:
            self.view.pinned = None
        self._start_new_batch()
        if self.serving:
            for hook in self.hooks.on_writes_dropped:
                hook(fault)
            _call_all(self.hooks.on_serving)
        self.view.dependency = None
        for dropped in [*earlier, batch]:
            for waiter in dropped.waiters:
                waiter.fail(dropped, fault)

    # committed entries

    def take_own(self, index: int, term: int) -> tuple[Batch, int] | None:
        """Return the batch of an entry that is about to be applied, and the size of its data, and remove it from the
        batches in flight. None if this node has not proposed the entry in the present term."""
        logged = self._logged
        if not logged or logged[0].batch.index != index:
            return None
        first = logged.pop(0)
        popped = self.view.inflight.pop(0)
        # Entries are applied in the order in which they were logged.
        assert popped is first.batch
        assert first.term == term
        if self.view.pinned is popped:
            self.view.pinned = None
        if self.view.dependency is popped:  # of a command that was interrupted; the next reply would wait for ever
            self.view.dependency = None
        self._count_inflight(-first.data_bytes)
        return first.batch, first.data_bytes

    def committed(self, batch: Batch) -> None:
        """Send the replies of an applied batch, and propose the next one."""
        # Clients that receive their replies now are likely to send their next requests at once, and one entry with all
        # of these costs less than two. So the next batch waits until most of the clients have sent a request: as long
        # as some do so every millisecond and more than an eighth is missing, but for 8 ms at most. It does not wait
        # after a large entry: it is faster to replicate the next one while the new requests are executed. Nor does it
        # wait if the majority is far away, because late clients then get an entry of their own.
        gathers = len(batch.puts) < THRESHOLDS.gather_writes and not self.distance.far
        clients = len(batch.waiters) + batch.further_clients
        self._expected = clients if gathers else 0
        self._ignorable_clients = clients // GATHER_SHARE
        self._gather_number += 1
        for waiter in batch.waiters:
            waiter.release(batch)
        batch.waiters.clear()
        if not gathers:
            self.seal()
        elif clients > 1 or self.view.forming:  # otherwise the next request is proposed at once, without a timer
            self._gather(self._gather_number, clients, GATHER_ROUNDS)

    def _gather(self, number: int, missing: int, rounds: int) -> None:
        """Check after a millisecond whether some of the missing clients have sent requests."""
        self._later(GATHER_SECONDS, lambda: self._gathered(number, missing, rounds - 1))

    def _gathered(self, number: int, missing: int, rounds: int) -> None:
        if number != self._gather_number:
            return
        if self._ignorable_clients < self._expected < missing and rounds:
            self._gather(number, self._expected, rounds)
            return
        self._expected = 0
        if self.view.forming:
            self.seal()

    def entry_applied(self, index: int, term: int) -> None:
        """Send the replies of the orphan that was logged at this index, if there is one, or fail its requests."""
        orphan = self._orphans.pop(index, None)
        if orphan is None or orphan.timed_out:
            return
        if orphan.term == term:
            for waiter in orphan.batch.waiters:
                waiter.release(orphan.batch)
        else:
            self.failed_batches += 1
            for waiter in orphan.batch.waiters:
                waiter.fail(orphan.batch, KvError(Fault.NOT_LEADER, "the request was dropped with the former leader"))

    def history_skipped(self, index: int) -> None:
        """A snapshot has replaced the log up to `index`, so it stays unknown whether the orphans there were
        committed."""
        for at in [at for at in self._orphans if at <= index]:
            self._give_up(self._orphans.pop(at), "the leader was lost")

    @property
    def has_orphans(self) -> bool:
        return bool(self._orphans)

    def _give_up(self, logged: _Logged, why: str) -> None:
        if not logged.timed_out:
            logged.timed_out = True
            self.failed_batches += 1
            for waiter in logged.batch.waiters:
                waiter.fail(logged.batch, KvError(Fault.OUTCOME_UNKNOWN, f"{why}; outcome unknown"))
            logged.batch.waiters.clear()

    # leadership

    def begin(self, term: int) -> None:
        """Begin to serve: this node is the leader in `term` and has applied its own no-op, so the view has everything
        that was committed before."""
        self._term = term
        self.view.hybrid_clock.observe(self.view.hybrid_clock.reserved)  # as the leaders in between have done
        self._lease = self._replicator.lease
        self.serving = self.view.writable = True
        self._start_new_batch()
        _call_all(self.hooks.on_serving)
        self.view.dependency = None

    def give_up_lease(self) -> None:
        """Let all further replies wait for an entry or a round. Unlike `end`, this may be called during a request."""
        if self.serving:
            self._lease = _FixedLease(-math.inf)

    def end(self) -> None:
        """Stop serving: this node is not the leader any more. The view loses the writes that are not committed."""
        if not self.serving:
            return
        self.serving = self.view.writable = False
        for logged in self._logged:
            self._orphans[logged.batch.index] = logged
        self._logged.clear()
        self._count_inflight(-self._inflight_bytes)
        self.view.inflight.clear()
        self.view.pinned = None
        self._drop_unlogged(KvError(Fault.NOT_LEADER))
        self.check_load()
        round, self._round = self._round, None
        if round is not None:
            self.read_failed(round, KvError(Fault.NOT_LEADER))
        _call_all(self.hooks.on_not_serving)

    def check_deadlines(self) -> None:
        """Fail the requests that have waited longer than the request timeout. Called every half second."""
        now = self._clock.monotonic()
        blocked_seconds = now - self._checked_at - CHECK_SECONDS
        self._checked_at = now
        if blocked_seconds > 0:
            # The event loop was blocked, most likely by a large entry, and may not have read the confirmations yet.
            for logged in (*self._logged, *self._orphans.values()):
                logged.proposed_at += blocked_seconds
        limit = now - self._timeout
        for logged in self._logged:
            # The time for writing and sending this entry and the ones before it does not count.
            limit -= logged.data_bytes / SLOW_BYTES_PER_SECOND
            if logged.proposed_at < limit:
                self._give_up(logged, "no majority confirmed the write in time")
        limit = now - self._timeout
        for index in [index for index, logged in self._orphans.items() if logged.proposed_at < limit]:
            self._give_up(self._orphans.pop(index), "the leader was lost")
        if self._logged and self._logged[0].timed_out:
            self._count_inflight(0)
            if self.view.forming:
                # The forming batch cannot be committed before the entry that has timed out.
                self._drop_forming(KvError(Fault.NO_QUORUM, "no majority confirmed earlier writes in time"))


def _raise(error: Exception) -> None:
    raise error
