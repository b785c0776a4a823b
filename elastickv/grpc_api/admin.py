"""The RaftAdmin service, with both generations of its methods (see the .proto).

A method of the first generation starts an operation and returns a token at once. The client calls Await with the token;
a failure is a text in its response, and the status is OK. Only requests that are invalid (no ID, no address, raw log
entries) fail at once. A method of the second generation returns when the operation has finished, and a failure is a
gRPC status with the leader in the trailing metadata.

When a follower receives a change of the members or of the leader through the first generation, it starts the operation
on the leader and returns a token of its own. Clients of this generation often check the status only, so they would take
the token of an operation that must fail on a follower for success. For the same reason the call fails if there is no
leader.

An operation may take until the client's deadline, or for the node's request timeout if there is none. Adding a voter
without a deadline may take as long as the new member makes progress, because it first receives all data as a learner. A
digest, a backup and a defragmentation end with their call.

An operation continues when its client disconnects (`Futures`), so that no change is left half done.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing, suppress
from dataclasses import dataclass
from functools import partial
from typing import Final, cast

from google.protobuf.message import Message

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import OPEN_ENDED_KEY, Callers, Methods, Rpc, has_metadata, is_forwarded, time_limit
from elastickv.grpc_api.errors import Context, Relayed, describe
from elastickv.grpc_api.forwarding import Forwarder, Method
from elastickv.grpc_api.futures import Futures, Operation, UnknownToken
from elastickv.grpc_api.stats import peers, stats
from elastickv.kv.keyspace import BACKUP_KEY, read_u64, u64
from elastickv.kv.ports import ClusterControl, Leader, Store
from elastickv.kv.replication.forwarding import MAX_PAUSE, execute_at_leader
from elastickv.kv.views.view import View
from elastickv.long_work import NO_DEADLINE_SECONDS
from elastickv.metadata import archives, backups
from elastickv.observability.status import BACKUP_TASKS, ClusterStatus, MemberStatus
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code

log = logging.getLogger(__name__)

_STATES: Final = {
    "follower": pb.StateResponse.FOLLOWER,
    "candidate": pb.StateResponse.CANDIDATE,
    "leader": pb.StateResponse.LEADER,
    "shutdown": pb.StateResponse.SHUTDOWN,
}
_ADMIN_STATES: Final = {
    "follower": pb.RAFT_ADMIN_STATE_FOLLOWER,
    "candidate": pb.RAFT_ADMIN_STATE_CANDIDATE,
    "leader": pb.RAFT_ADMIN_STATE_LEADER,
    "shutdown": pb.RAFT_ADMIN_STATE_SHUTDOWN,
}

ENTRIES_SECONDS: Final = 0.2
"""How often new log entries are sent to an archive."""

_AWAIT: Final = Method("/RaftAdmin/Await", pb.AwaitResponse, write=True, without_link=True)
_CORRECT_TIME: Final = Method("/RaftAdmin/CorrectTime", pb.CorrectTimeResponse, write=True)
_FORGET: Final = Method("/RaftAdmin/Forget", pb.ForgetResponse, write=True, without_link=True)


@dataclass(frozen=True, slots=True)
class AdminLimits:
    request_timeout: float = 5.0
    """The time for an operation whose client has set no deadline, in seconds."""
    shutdown_linger: float = 1.0
    """After Shutdown the node waits this long for the client's calls of Await and Forget, in seconds."""


class RaftAdmin:
    def __init__(
        self,
        store: Store,
        control: ClusterControl,
        forwarder: Forwarder,
        futures: Futures,
        judged_status: Callable[[], ClusterStatus],
        limits: AdminLimits | None = None,
    ) -> None:
        self._store = store
        self._control = control
        self._forwarder = forwarder
        self._futures = futures
        self._judged_status = judged_status
        self._limits = limits or AdminLimits()
        self._stopping = False

    def stop(self) -> None:
        """End the `Entries` streams, which never end by themselves."""
        self._stopping = True

    def methods(self) -> Methods:
        return {
            "AddNonvoter": Rpc(self.add_nonvoter, Callers.MEMBERS),
            "AddVoter": Rpc(self.add_voter, Callers.MEMBERS),
            "AppliedIndex": Rpc(self.applied_index, Callers.EVERYBODY),
            "ApplyLog": Rpc(self.apply_log, Callers.EVERYBODY),
            "Barrier": Rpc(self.barrier, Callers.CLIENTS),
            "DemoteVoter": Rpc(self.demote_voter, Callers.MEMBERS),
            "GetConfiguration": Rpc(self.get_configuration, Callers.EVERYBODY),
            "LastContact": Rpc(self.last_contact, Callers.EVERYBODY),
            "LastIndex": Rpc(self.last_index, Callers.EVERYBODY),
            "Leader": Rpc(self.leader, Callers.EVERYBODY),
            "LeadershipTransfer": Rpc(self.leadership_transfer, Callers.MEMBERS),
            "LeadershipTransferToServer": Rpc(self.leadership_transfer_to_server, Callers.MEMBERS),
            "RemoveServer": Rpc(self.remove_server, Callers.MEMBERS),
            "Shutdown": Rpc(self.shutdown, Callers.MEMBERS),
            "Snapshot": Rpc(self.snapshot, Callers.MEMBERS),
            "State": Rpc(self.state, Callers.EVERYBODY),
            "Stats": Rpc(self.stats, Callers.EVERYBODY),
            "VerifyLeader": Rpc(self.verify_leader, Callers.CLIENTS),
            "Await": Rpc(self.await_, Callers.EVERYBODY),
            "Forget": Rpc(self.forget, Callers.EVERYBODY),
            "Status": Rpc(self.status, Callers.EVERYBODY),
            "Configuration": Rpc(self.configuration, Callers.EVERYBODY),
            "AddLearner": Rpc(self.add_learner, Callers.MEMBERS),
            "PromoteLearner": Rpc(self.promote_learner, Callers.MEMBERS),
            "TransferLeadership": Rpc(self.transfer_leadership, Callers.MEMBERS),
            "FinalizeUpgrade": Rpc(self.finalize_upgrade, Callers.MEMBERS),
            "CorrectTime": Rpc(self.correct_time, Callers.MEMBERS),
            "Defragment": Rpc(self.defragment, Callers.MEMBERS),
            "Digest": Rpc(self.digest, Callers.MEMBERS),
            "Backup": Rpc(self.backup, Callers.ADMINS),
            "Entries": Rpc(self.entries, Callers.ADMINS),
            "RecordBackup": Rpc(self.record_backup, Callers.MEMBERS),
            "RecordBackupResult": Rpc(self.record_backup_result, Callers.MEMBERS),
            "RecordArchive": Rpc(self.record_archive, Callers.MEMBERS),
        }

    def _timeout(self, context: Context) -> float:
        return time_limit(context, self._limits.request_timeout)

    def _start(self, operation: Operation) -> pb.Future:
        return pb.Future(operation_token=self._futures.start(operation))

    async def _change(
        self, request: Message, context: Context, change: Callable[..., Awaitable[int | None]], *, is_long: bool = False
    ) -> pb.Future:
        """Start an operation that must run on the leader. If the client has set no deadline, it may take the request
        timeout, or, if it `is_long`, as long as it makes progress."""
        self._forward_only_once(context)
        timeout = self._timeout(context)
        is_open_ended = is_long and (context.time_remaining() is None or has_metadata(context, OPEN_ENDED_KEY))
        method = Method(f"/RaftAdmin/{type(request).__name__.removesuffix('Request')}", pb.Future, write=True)

        async def start(_: float) -> pb.Future:
            return self._start(partial(change, timeout=math.inf if is_open_ended else timeout))

        async def start_at(leader: Leader, _: float) -> pb.Future:
            metadata = ((OPEN_ENDED_KEY, "1"),) if is_open_ended else ()
            future = await self._forwarder.send(method, request, leader, timeout, metadata)
            patience = NO_DEADLINE_SECONDS if is_open_ended else timeout
            try:
                return self._start(lambda: self._await_at(leader, future, patience))
            except KvError as error:
                raise _begun_at(leader, error) from None

        starting = min(timeout, self._limits.request_timeout)
        return await execute_at_leader(self._store, start, start_at, timeout=starting, write=True)

    def _forward_only_once(self, context: Context) -> None:
        """Raise NOT_LEADER for a call that another node has forwarded to this node, unless this node serves."""
        if is_forwarded(context) and not self._store.serving:
            status = self._control.raft_status()
            raise KvError(
                Fault.NOT_LEADER,
                "node is not the leader",
                leader_id=status.leader_id,
                leader_address=status.leader_address,
            )

    async def _await_at(self, leader: Leader, future: pb.Future, timeout: float) -> int:
        """Wait for an operation that was started on the leader, and return its log index."""
        response = await self._result_at(leader, future, timeout)
        with suppress(KvError, Relayed):  # the result also expires by itself
            await self._forwarder.send(_FORGET, future, leader, self._limits.request_timeout)
        if response.error:
            raise KvError(Fault.CONFLICT, response.error, code=Code(response.code or Code.FAILED))
        return response.index

    async def _result_at(self, leader: Leader, future: pb.Future, timeout: float) -> pb.AwaitResponse:
        """Call Await on the leader, and retry while the leader is unreachable. A node that removes itself loses its
        link to the leader, and the new connection may need several attempts."""
        loop = asyncio.get_running_loop()
        last_attempt = loop.time() + min(timeout, self._limits.request_timeout)
        while True:
            try:
                return cast(pb.AwaitResponse, await self._forwarder.send(_AWAIT, future, leader, timeout))
            except (KvError, Relayed) as error:
                unreachable = isinstance(error, KvError) and error.fault is Fault.NOT_LEADER
                if not unreachable or loop.time() >= last_attempt:
                    raise _begun_at(leader, error) from None
            await asyncio.sleep(MAX_PAUSE)

    # ---- information about this node ----------------------------------------------------------------------------

    async def get_configuration(self, request: pb.GetConfigurationRequest, _: Context) -> pb.GetConfigurationResponse:
        server = pb.GetConfigurationResponse.Server
        return pb.GetConfigurationResponse(
            servers=[
                server(suffrage=server.VOTER if member.voter else server.NONVOTER, id=member.id, address=member.address)
                for member in self._control.raft_status().members
            ]
        )

    async def configuration(
        self, request: pb.RaftAdminConfigurationRequest, _: Context
    ) -> pb.RaftAdminConfigurationResponse:
        return self.configuration_now()

    def configuration_now(self) -> pb.RaftAdminConfigurationResponse:
        def describe_member(member: MemberStatus) -> pb.RaftAdminMember:
            suffrage = "voter" if member.voter else "learner"
            return pb.RaftAdminMember(id=member.id, address=member.address, suffrage=suffrage)

        return pb.RaftAdminConfigurationResponse(servers=map(describe_member, self._control.raft_status().members))

    async def leader(self, request: pb.LeaderRequest, _: Context) -> pb.LeaderResponse:
        return pb.LeaderResponse(address=self._control.raft_status().leader_address)

    async def state(self, request: pb.StateRequest, _: Context) -> pb.StateResponse:
        return pb.StateResponse(state=_STATES[self._control.raft_status().role])

    async def stats(self, request: pb.StatsRequest, _: Context) -> pb.StatsResponse:
        return self.stats_now()

    def stats_now(self) -> pb.StatsResponse:
        return pb.StatsResponse(stats=stats(self._judged_status()))

    async def last_contact(self, request: pb.LastContactRequest, _: Context) -> pb.LastContactResponse:
        return pb.LastContactResponse(unix_nano=self._control.raft_status().last_contact_unix_nano)

    async def last_index(self, request: pb.LastIndexRequest, _: Context) -> pb.LastIndexResponse:
        return pb.LastIndexResponse(index=self._control.raft_status().last_log_index)

    async def applied_index(self, request: pb.AppliedIndexRequest, _: Context) -> pb.AppliedIndexResponse:
        return pb.AppliedIndexResponse(index=self._control.raft_status().applied_index)

    async def status(self, request: pb.RaftAdminStatusRequest, _: Context) -> pb.RaftAdminStatusResponse:
        return self.status_now()

    def status_now(self) -> pb.RaftAdminStatusResponse:
        status = self._control.raft_status()
        contact = 0.0 if status.role == "leader" else status.last_contact_seconds
        return pb.RaftAdminStatusResponse(
            state=_ADMIN_STATES.get(status.role, pb.RAFT_ADMIN_STATE_UNKNOWN),
            leader_id=status.leader_id,
            leader_address=status.leader_address,
            term=status.term,
            commit_index=status.commit_index,
            applied_index=status.applied_index,
            last_log_index=status.last_log_index,
            last_snapshot_index=status.snapshot_index,
            fsm_pending=status.pending_entries,
            num_peers=peers(status),
            last_contact_nanos=-1 if contact is None else round(contact * 1e9),
            configuration_index=status.configuration_index,
            pending_conf_change=status.pending_configuration_change,
        )

    # ---- first generation: operations ---------------------------------------------------------------------------

    async def add_voter(self, request: pb.AddVoterRequest, context: Context) -> pb.Future:
        _require(id=request.id, address=request.address)
        add = partial(self._control.add_voter, request.id, request.address, request.previous_index)
        return await self._change(request, context, add, is_long=True)

    async def add_nonvoter(self, request: pb.AddNonvoterRequest, context: Context) -> pb.Future:
        _require(id=request.id, address=request.address)
        add = partial(self._control.add_learner, request.id, request.address, request.previous_index)
        return await self._change(request, context, add)

    async def demote_voter(self, request: pb.DemoteVoterRequest, context: Context) -> pb.Future:
        _require(id=request.id)
        demote = partial(self._control.demote_voter, request.id, request.previous_index)
        return await self._change(request, context, demote)

    async def remove_server(self, request: pb.RemoveServerRequest, context: Context) -> pb.Future:
        _require(id=request.id)
        remove = partial(self._control.remove_member, request.id, request.previous_index)
        return await self._change(request, context, remove)

    async def leadership_transfer(self, request: pb.LeadershipTransferRequest, context: Context) -> pb.Future:
        return await self._change(request, context, self._control.transfer_leadership)

    async def leadership_transfer_to_server(
        self, request: pb.LeadershipTransferToServerRequest, context: Context
    ) -> pb.Future:
        if not request.id and not request.address:
            raise KvError(Fault.BAD_REQUEST, "id or address of the target is missing")
        transfer = partial(self._control.transfer_leadership, request.id, request.address)
        return await self._change(request, context, transfer)

    async def barrier(self, request: pb.BarrierRequest, context: Context) -> pb.Future:
        return self._start(partial(self._control.barrier, timeout=self._timeout(context)))

    async def snapshot(self, request: pb.SnapshotRequest, context: Context) -> pb.Future:
        return self._start(partial(self._control.snapshot, timeout=self._timeout(context)))

    async def verify_leader(self, request: pb.VerifyLeaderRequest, context: Context) -> pb.Future:
        return self._start(partial(self._control.verify_leader, timeout=self._timeout(context)))

    async def shutdown(self, request: pb.ShutdownRequest, _: Context) -> pb.Future:
        future = self._start(_accepted)
        self._futures.spawn(lambda: self._stop_after(future.operation_token))
        return future

    async def _stop_after(self, token: str) -> None:
        """Stop the node once the client has called Await and Forget, or does not call them in time."""
        await self._futures.collected(token, self._limits.shutdown_linger)
        await self._control.shutdown()

    async def apply_log(self, request: pb.ApplyLogRequest, _: Context) -> pb.Future:
        raise KvError(
            Fault.PERMISSION_DENIED,
            "raw log entries are not accepted: they would bypass the state machine's rules; write through RawKV",
        )

    async def await_(self, request: pb.Future, _: Context) -> pb.AwaitResponse:
        try:
            return pb.AwaitResponse(index=await self._futures.wait(request.operation_token))
        except UnknownToken:
            raise
        except KvError as error:
            return pb.AwaitResponse(error=_first_generation_text(error), code=error.code)

    async def forget(self, request: pb.Future, _: Context) -> pb.ForgetResponse:
        self._futures.forget(request.operation_token)
        return pb.ForgetResponse()

    # ---- second generation: operations --------------------------------------------------------------------------

    async def add_learner(
        self, request: pb.RaftAdminAddLearnerRequest, context: Context
    ) -> pb.RaftAdminConfigurationChangeResponse:
        _require(id=request.id, address=request.address)
        add = partial(self._control.add_learner, request.id, request.address, request.previous_index)
        index = await self._futures.run(partial(add, timeout=self._timeout(context)))
        return pb.RaftAdminConfigurationChangeResponse(index=index)

    async def promote_learner(
        self, request: pb.RaftAdminPromoteLearnerRequest, context: Context
    ) -> pb.RaftAdminConfigurationChangeResponse:
        _require(id=request.id)
        if request.min_applied_index == 0 and not request.skip_min_applied_check:
            raise KvError(
                Fault.BAD_REQUEST,
                "min_applied_index is 0, which would promote an empty learner; name the index that it must have "
                "reached, or set skip_min_applied_check",
            )
        floor = 0 if request.skip_min_applied_check else request.min_applied_index
        promote = partial(self._control.promote_learner, request.id, request.previous_index, min_applied_index=floor)
        index = await self._futures.run(partial(promote, timeout=self._timeout(context)))
        return pb.RaftAdminConfigurationChangeResponse(index=index)

    async def transfer_leadership(
        self, request: pb.RaftAdminTransferLeadershipRequest, context: Context
    ) -> pb.RaftAdminTransferLeadershipResponse:
        if request.max_lag and not request.gated:
            raise KvError(Fault.BAD_REQUEST, "max_lag needs gated")
        candidates = tuple((target.target_id, target.target_address) for target in request.target_candidates)
        max_lag = request.max_lag if request.gated else None
        timeout = self._timeout(context)
        await self._futures.run(
            lambda: self._control.transfer_leadership(
                request.target_id, request.target_address, candidates=candidates, max_lag=max_lag, timeout=timeout
            )
        )
        return pb.RaftAdminTransferLeadershipResponse()

    # ---- methods of our own -------------------------------------------------------------------------------------

    async def finalize_upgrade(
        self, request: pb.FinalizeUpgradeRequest, context: Context
    ) -> pb.FinalizeUpgradeResponse:
        index = await self._futures.run(partial(self._control.finalize_upgrade, timeout=self._timeout(context)))
        return pb.FinalizeUpgradeResponse(format_version=self._control.raft_status().format_version, index=index)

    async def correct_time(self, request: pb.CorrectTimeRequest, context: Context) -> pb.CorrectTimeResponse:
        """Have the leader correct the cluster time. Cancelling the call also cancels the operation, which is atomic and
        safe to repeat."""
        self._forward_only_once(context)

        async def correct(timeout: float) -> pb.CorrectTimeResponse:
            done = await self._control.correct_time(dry_run=request.dry_run, timeout=timeout)
            return pb.CorrectTimeResponse(previous_unix_ms=done.before_ms, unix_ms=done.after_ms)

        forward = partial(self._forwarder.send, _CORRECT_TIME, request)
        return await execute_at_leader(self._store, correct, forward, timeout=self._timeout(context), write=True)

    async def defragment(self, request: pb.DefragmentRequest, _: Context) -> pb.DefragmentResponse:
        """Defragment the state of this node. Unlike most operations, this is cancelled together with its call."""
        done = await self._control.defragment(
            min_percent=request.min_percent, dry_run=request.dry_run, rewrite=request.rewrite
        )
        return pb.DefragmentResponse(bytes_before=done.bytes_before, bytes_after=done.bytes_after)

    async def digest(self, request: pb.DigestRequest, context: Context) -> pb.DigestResponse:
        limit = time_limit(context, NO_DEADLINE_SECONDS)
        digest = await self._control.digest(request.index, timeout=limit)
        return pb.DigestResponse(
            index=digest.index, digest=digest.value, keys=digest.keys, redis_keys=digest.redis_keys
        )

    async def backup(self, request: pb.BackupRequest, context: Context) -> AsyncGenerator[pb.BackupResponse, None]:
        """Stream a backup that contains every write that was acknowledged before this call."""
        await self._store.read_barrier(timeout=min(self._timeout(context), self._limits.request_timeout))
        async with aclosing(self._control.backup()) as parts:
            async for part in parts:
                yield pb.BackupResponse(data=part)

    async def entries(self, request: pb.EntriesRequest, _: Context) -> AsyncGenerator[pb.EntriesResponse, None]:
        after = request.after
        while not self._stopping:
            steady_ms = self._control.steady_ms()
            # The barrier keeps a node without a quorum from reporting that all entries were sent.
            await self._store.read_barrier()
            data, after = await self._control.entries(after)
            while data:
                yield pb.EntriesResponse(data=data)
                data, after = await self._control.entries(after)
            yield pb.EntriesResponse(unix_ms=steady_ms)
            await asyncio.sleep(ENTRIES_SECONDS)

    async def record_backup(self, request: pb.RecordBackupRequest, context: Context) -> pb.RecordBackupResponse:
        def newer(view: View) -> None:
            if request.unix_ms > read_u64(view.get(BACKUP_KEY) or u64(0)):
                view.put(BACKUP_KEY, u64(request.unix_ms))

        await self._store.execute(newer, timeout=self._timeout(context))
        return pb.RecordBackupResponse()

    async def record_backup_result(
        self, request: pb.RecordBackupResultRequest, context: Context
    ) -> pb.RecordBackupResponse:
        def note(view: View) -> None:
            backups.note(view, cluster_id, request.task, request.failure)

        if request.task not in BACKUP_TASKS:
            raise KvError(Fault.BAD_REQUEST, f"the task is {' or '.join(BACKUP_TASKS)}")
        cluster_id = self._control.raft_status().cluster_id
        await self._store.execute(note, timeout=self._timeout(context))
        return pb.RecordBackupResponse()

    async def record_archive(self, request: pb.RecordArchiveRequest, context: Context) -> pb.RecordArchiveResponse:
        def note(view: View) -> None:
            sender = map(backups.short_line, (request.machine, request.process, request.problem, request.unprotected))
            report = archives.Report(request.cluster_id, request.unix_ms, request.needs_from, view.steady_ms, *sender)
            archives.note(view, request.id, report)

        if not request.forget and not (0 < len(request.id) <= 64 and len(request.cluster_id) <= 64):
            raise KvError(Fault.BAD_REQUEST, "the IDs of the archive and the cluster have 1 to 64 characters")
        await self._store.execute(archives.forget if request.forget else note, timeout=self._timeout(context))
        return pb.RecordArchiveResponse()


def _require(**fields: str) -> None:
    missing = [name for name, value in fields.items() if not value]
    if missing:
        raise KvError(Fault.BAD_REQUEST, f"{' and '.join(missing)} missing")


async def _accepted() -> None:
    """The operation of Shutdown's token. It succeeds at once, because the node stops after the client has asked."""


def _begun_at(leader: Leader, cause: Exception) -> KvError:
    """Return the error for a client whose operation has begun on the leader. `cause` may say that nothing was done."""
    message = f"the operation has begun on {leader.id}, but this node cannot get its result"
    log.warning("%s: %s", message, cause)
    return KvError(Fault.OUTCOME_UNKNOWN, f"{message}; outcome unknown")


def _first_generation_text(error: KvError) -> str:
    """The error text of Await. Clients of hashicorp/raft look for "node is not the leader"."""
    if error.fault is Fault.NOT_LEADER:
        return describe(
            KvError(
                Fault.NOT_LEADER,
                "node is not the leader",
                leader_id=error.leader_id,
                leader_address=error.leader_address,
            )
        )
    return error.message
