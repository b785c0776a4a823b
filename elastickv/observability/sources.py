"""Sources of metrics, which `app` registers: they read the counters of the other packages at each scrape.

The counters are described by protocols, so that this package does not import the packages that own them.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Protocol

from elastickv.observability import metrics as m
from elastickv.observability.durations import Durations
from elastickv.observability.health import Health
from elastickv.observability.status import ClusterStatus, work_of

ROLES = ("follower", "candidate", "leader", "shutdown")


class StatusSource(Protocol):
    """The part of `elastickv.kv.ports.ClusterControl` that is used here."""

    def status(self) -> ClusterStatus: ...
    def watch(self, callback: Callable[[], None]) -> Callable[[], None]: ...


class ClusterPoints:
    """The Raft metrics of one group. Leader changes are counted when they happen, because scrapes could miss some."""

    def __init__(self, control: StatusSource) -> None:
        self._control = control
        self._leader = control.status().leader_id
        self._leader_changes = 0
        self.close = control.watch(self._on_change)

    def _on_change(self) -> None:
        leader = self._control.status().leader_id
        # Losing the leader is not a change until another node is the leader.
        if leader and leader != self._leader:
            if self._leader:
                self._leader_changes += 1
            self._leader = leader

    def __call__(self) -> Iterator[m.Point]:
        status = self._control.status()
        group = status.group_id
        for role in ROLES:
            yield m.RAFT_LOCAL_STATE(int(status.role == role), group, role)
        if status.leader_id:
            yield m.RAFT_LEADER_IDENTITY(1, group, status.leader_id, status.leader_address)
        yield m.RAFT_MEMBERS(len(status.members), group)
        yield m.RAFT_NUM_PEERS(sum(peer.voter and peer.id != status.node_id for peer in status.members), group)
        for member in status.members:
            yield m.RAFT_MEMBER_PRESENT(1, group, member.id, member.address, "voter" if member.voter else "learner")
            yield m.RAFT_MEMBER_IS_LEADER(int(member.leader), group, member.id, member.address)
            if member.match_index is not None:
                yield m.RAFT_MEMBER_MATCH_INDEX(member.match_index, group, member.id)
            if member.id != status.node_id:
                yield m.RAFT_MEMBER_LAST_CONTACT(_or_never(member.last_contact_seconds), group, member.id)
            if member.stuck:
                yield m.RAFT_MEMBER_STUCK(1, group, member.id)
            if member.refused:
                yield m.RAFT_MEMBER_REFUSED(1, group, member.id, member.refused)
        for member_id, lag in status.facts.get("member_lags", {}).items():
            yield m.RAFT_MEMBER_LAG(lag["seconds"], group, member_id)
        for member_id, seconds in status.facts.get("absence_seconds_left", {}).items():
            yield m.RAFT_MEMBER_ABSENCE_LEFT(math.inf if seconds is None else seconds, group, member_id)
        yield from _long_work(status)
        yield m.RAFT_TERM(status.term, group)
        yield m.RAFT_COMMIT_INDEX(status.commit_index, group)
        yield m.RAFT_APPLIED_INDEX(status.applied_index, group)
        yield m.RAFT_FLUSHED_INDEX(status.flushed_index, group)
        yield m.RAFT_FIRST_LOG_INDEX(status.first_log_index, group)
        yield m.RAFT_LAST_LOG_INDEX(status.last_log_index, group)
        yield m.RAFT_LAST_SNAPSHOT_INDEX(status.snapshot_index, group)
        yield m.RAFT_FSM_PENDING(status.pending_entries, group)
        yield m.RAFT_LAST_CONTACT(0 if status.role == "leader" else _or_never(status.last_contact_seconds), group)
        yield m.RAFT_CHANGE_PENDING(int(status.pending_configuration_change), group)
        yield m.RAFT_PROBLEM(int(bool(status.problem)), group)
        yield m.RAFT_LEADER_CHANGES(self._leader_changes, group)


def _long_work(status: ClusterStatus) -> Iterator[m.Point]:
    # Prometheus refuses equal labels, so of two backups in the same step, the newer one is shown.
    works = {(status.group_id, work.kind, work.member, work.step): work for work in work_of(status.facts)}
    for labels, work in works.items():
        yield m.LONG_WORK_DONE(work.done_bytes, *labels)
        yield m.LONG_WORK_RATE(work.bytes_per_second, *labels)
        yield m.LONG_WORK_IDLE(work.idle_seconds, *labels)
        if work.total_bytes:
            yield m.LONG_WORK_SIZE(work.total_bytes, *labels)
        if work.seconds_left is not None:
            yield m.LONG_WORK_LEFT(work.seconds_left, *labels)


def _or_never(seconds: float | None) -> float:
    return -1.0 if seconds is None else seconds


class CommandCounts(Protocol):
    """Counters of a Redis command, as in `INFO commandstats`.

    `calls` were executed, `failed` of them with an error, `rejected` were not executed. `microseconds` is the execution
    time of all calls.
    """

    @property
    def calls(self) -> int: ...
    @property
    def microseconds(self) -> float: ...
    @property
    def failed(self) -> int: ...
    @property
    def rejected(self) -> int: ...


def redis_commands(counts: Callable[[], Mapping[str, CommandCounts]]) -> m.Source:
    """Return the metrics of the commands that were called. There are hundreds of commands, most of them never used."""

    def points() -> Iterator[m.Point]:
        for command, count in counts().items():
            if count.calls:
                yield m.REDIS_REQUESTS(count.calls - count.failed, command, "ok")
                yield m.REDIS_EXECUTION(m.CountAndSum(count.calls, count.microseconds / 1e6), command)
            if count.failed:
                yield m.REDIS_REQUESTS(count.failed, command, "error")
            if count.rejected:
                yield m.REDIS_REQUESTS(count.rejected, command, "rejected")

    return points


class OperationCounts(Protocol):
    """Counters of a DynamoDB operation."""

    @property
    def name(self) -> str: ...
    @property
    def outcomes(self) -> Mapping[str, int]: ...
    @property
    def durations(self) -> Durations: ...


def dynamodb_operations(counts: Callable[[], Iterable[OperationCounts]]) -> m.Source:
    """Return the metrics of the operations that were called."""

    def points() -> Iterator[m.Point]:
        for operation in counts():
            for outcome, requests in operation.outcomes.items():
                yield m.DYNAMODB_REQUESTS(requests, operation.name, outcome)
            if operation.outcomes:
                yield m.DYNAMODB_DURATION(operation.durations, operation.name)

    return points


class GrpcCounts:
    """Counts gRPC calls by method and status code, and their durations by method."""

    def __init__(self) -> None:
        self._calls: dict[tuple[str, str], int] = {}
        self._durations: dict[str, Durations] = {}

    @property
    def durations(self) -> Mapping[str, Durations]:
        return self._durations

    def finished(self, method: str, code: str, ns: int | None) -> None:
        """Count a call, and its duration if there is one. `method` must exist: names that clients invent would create
        an unlimited number of series."""
        key = (method, code)
        self._calls[key] = self._calls.get(key, 0) + 1
        if ns is None:
            return
        durations = self._durations.get(method)
        if durations is None:
            durations = self._durations[method] = Durations()
        durations.observe(ns)

    def __call__(self) -> Iterator[m.Point]:
        for (method, code), calls in self._calls.items():
            yield m.GRPC_REQUESTS(calls, method, code)
        for method, durations in self._durations.items():
            yield m.GRPC_DURATION(durations, method)


def health(live: Callable[[], Health], ready: Callable[[], Health]) -> m.Source:
    return lambda: (m.LIVE(int(live().ok)), m.READY(int(ready().ok)))
