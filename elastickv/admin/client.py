"""A client of the gRPC service RaftAdmin."""

from __future__ import annotations

import hmac
from collections.abc import Iterator
from functools import lru_cache
from typing import Any, TypedDict, TypeVar

import grpc
from google.protobuf.message import Message

from elastickv.config import TlsClientSettings
from elastickv.observability.status import Facts, from_stats
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code, CodedError

Answer = TypeVar("Answer", bound=Message)


class AdminError(CodedError):
    """A node did not answer, or refused a call. The message says why."""


class NoAnswer(AdminError):
    """A call has timed out. The node may only be slow, so a wait that has time left asks again."""


LATE = "no answer in time"
_CONNECT_SECONDS = 120.0
"""Linux gives up an attempt to connect after about this time."""
_UNACKNOWLEDGED_SECONDS = 60
"""gRPC uses its keepalive timeout only for TCP_USER_TIMEOUT. On a busy link, acknowledgements wait behind the data."""
_WINDOW_BYTES = 8 << 20
"""Enough for 80 MB/s at a round-trip time of 100 ms."""


class Member(TypedDict):
    id: str
    address: str
    suffrage: str


class Report(Facts, total=False):
    """The status of one node. A node that is not reachable has only `id`, `address`, `reachable`, `error` and
    `error_code`, and what the others know of it: `zone`, `leader_zones`, `lag` and `lag_seconds`."""

    id: str
    address: str
    reachable: bool
    error: str
    error_code: str
    node_id: str
    """The ID that the node reports. `id` is the ID that the caller expects."""
    state: str
    leader_id: str
    leader_address: str
    term: int
    commit_index: int
    applied_index: int
    lag: int | None
    """How many committed entries the node has not applied yet. None when there is no leader."""
    lag_seconds: float | None
    """See `Lag.seconds`. None when there is no leader."""
    last_log_index: int
    last_snapshot_index: int
    pending_entries: int
    last_contact_seconds: float | None
    """None when the node has never heard from a leader."""
    configuration_index: int
    change_pending: bool
    members: list[Member]
    cluster_id: str
    other_cluster: bool
    """Whether the node belongs to another cluster than the one that the status is about."""
    instance: str
    problem: str
    problem_code: str
    """A value of `problems.Code`; empty when there is no problem."""
    version: str
    """The release."""
    format_version: int
    """The format version of the cluster (docs/upgrades.md)."""
    next_format_version: int
    """The format version after the upgrade is finalized. 0 on followers."""
    upgrade_obstacle: str
    """Why the upgrade cannot be finalized yet."""
    redis_address: str
    dynamo_address: str


@lru_cache(maxsize=64)  # there are one secret and few methods
def token(secret: bytes, path: str) -> str:
    """Derive the token that gives access to one method from the cluster secret."""
    return hmac.digest(secret, path.encode(), "sha256").hex()


_default_tls = TlsClientSettings()


def use_tls(settings: TlsClientSettings) -> None:
    """Set the default for all following connections of this process. Each reads the files again."""
    global _default_tls
    _default_tls = settings


class AdminClient:
    """A connection to one node, for use in a `with` statement. All methods raise AdminError."""

    def __init__(
        self,
        address: str,
        timeout: float | None,
        secret: str = "",
        keepalive: float = 10.0,
        tls: TlsClientSettings | None = None,
    ) -> None:
        """Each call may take `timeout` seconds; with None, the node decides. On a machine without a member, changes
        need the cluster secret.

        Calls end when no byte has come from the node for twice `keepalive` seconds, as after a power failure.
        Without `tls`, the settings of `use_tls` apply.
        """
        self._address = address
        self._timeout = timeout
        self._secret = secret.encode()
        options: tuple[tuple[str, int | str], ...] = (
            ("grpc.enable_http_proxy", 0),
            ("grpc.use_local_subchannel_pool", 1),  # otherwise, a new client waits after the failure of an older one
            # How long an attempt to connect may take: longer than the call, so that a slow node is not "not reachable".
            ("grpc.min_reconnect_backoff_ms", int(min(timeout or _CONNECT_SECONDS, _CONNECT_SECONDS) * 1000) + 1000),
            ("grpc.max_reconnect_backoff_ms", 1000),
            ("grpc.max_receive_message_length", -1),  # log entries can be large
            ("grpc.keepalive_time_ms", int(keepalive * 1000)),
            ("grpc.http2.ping_timeout_ms", int(keepalive * 1000)),
            ("grpc.keepalive_timeout_ms", _UNACKNOWLEDGED_SECONDS * 1000),
            # The timeout also applies to the pings with which gRPC sizes its window. Their answers wait behind the data
            # of a stream, which takes long on a slow link. So the window is fixed, and only silence causes a ping.
            ("grpc.http2.bdp_probe", 0),
            ("grpc.http2.lookahead_bytes", _WINDOW_BYTES),
            ("grpc.http2.max_pings_without_data", 0),  # the client of a stream sends no data
        )
        tls = tls or _default_tls
        if tls.tls_ca_file is None:
            self._channel = grpc.insecure_channel(address, options)
        else:
            files = tls.tls_ca_file, tls.tls_key_file, tls.tls_cert_file
            try:
                contents = [file.read_bytes() if file is not None else None for file in files]
            except OSError as error:
                raise AdminError(f"{error.filename} cannot be read: {error.strerror}") from None
            credentials = grpc.ssl_channel_credentials(*contents)
            options = (*options, ("grpc.ssl_target_name_override", tls.tls_node_name))
            self._channel = grpc.secure_channel(address, credentials, options)

    def __enter__(self) -> AdminClient:
        return self

    def __exit__(self, *exception: object) -> None:
        self._channel.close()

    def call(self, request: Message, answer: type[Answer], method: str = "") -> Answer:
        """Call a method, which is by default the one that the request is named after."""
        return self._call(request, answer, method, self._timeout)

    def _call(self, request: Message, answer: type[Answer], method: str, timeout: float | None) -> Answer:
        method = method or type(request).__name__.removeprefix("RaftAdmin").removesuffix("Request")
        (service,) = request.DESCRIPTOR.file.services_by_name.values()
        path = f"/{service.full_name}/{method}"
        run = self._channel.unary_unary(path, type(request).SerializeToString, answer.FromString)
        try:
            result: Answer = run(request, timeout=timeout, metadata=self._metadata(path))
            return result
        except grpc.RpcError as error:
            raise _error(error, self._address, path, sent_secret=bool(self._secret)) from None

    def stream(self, request: Message, answer: type[Answer]) -> Iterator[Answer]:
        """Call a method that returns a stream. `timeout` is for the whole stream."""
        path = f"/RaftAdmin/{type(request).__name__.removesuffix('Request')}"
        run = self._channel.unary_stream(path, type(request).SerializeToString, answer.FromString)
        try:
            yield from run(request, timeout=self._timeout, metadata=self._metadata(path))
        except grpc.RpcError as error:
            raise _error(error, self._address, path, sent_secret=bool(self._secret)) from None

    def _metadata(self, path: str) -> tuple[tuple[str, str], ...]:
        return (("authorization", f"Bearer {token(self._secret, path)}"),) if self._secret else ()

    def change(self, request: Message) -> int:
        """Execute an operation that returns a Future, such as AddVoter, and return the index of its log entry."""
        future = self.call(request, pb.Future)
        # gRPC rounds the operation's deadline up by as much as 1 %, and only the node knows why the time has run out.
        result = self._call(future, pb.AwaitResponse, "Await", self._timeout and self._timeout * 1.02 + 1)
        self.call(future, pb.ForgetResponse, "Forget")
        if result.error:
            raise AdminError(result.error, code=Code(result.code or Code.FAILED))
        return result.index

    def report(self) -> Report:
        return report_of(
            self.call(pb.RaftAdminStatusRequest(), pb.RaftAdminStatusResponse),
            self.call(pb.RaftAdminConfigurationRequest(), pb.RaftAdminConfigurationResponse),
            self.call(pb.StatsRequest(), pb.StatsResponse),
        )


def report_of(
    status: pb.RaftAdminStatusResponse, configuration: pb.RaftAdminConfigurationResponse, statistics: pb.StatsResponse
) -> Report:
    """Combine the answers of one node."""
    stats = statistics.stats
    report: Report = {
        "node_id": stats["node_id"],
        "state": pb.RaftAdminState.Name(status.state).removeprefix("RAFT_ADMIN_STATE_").lower(),
        "leader_id": status.leader_id,
        "leader_address": status.leader_address,
        "term": status.term,
        "commit_index": status.commit_index,
        "applied_index": status.applied_index,
        "last_log_index": status.last_log_index,
        "last_snapshot_index": status.last_snapshot_index,
        "pending_entries": status.fsm_pending,
        "last_contact_seconds": None if status.last_contact_nanos < 0 else status.last_contact_nanos / 1e9,
        "configuration_index": status.configuration_index,
        "change_pending": status.pending_conf_change,
        "members": [{"id": m.id, "address": m.address, "suffrage": m.suffrage} for m in configuration.servers],
        "cluster_id": stats["cluster_id"],
        "instance": stats["instance"],
        "problem": stats["problem"],
        "version": stats["version"],
        # Releases with format 0 do not report these.
        "format_version": int(stats.get("format_version", "1")),
        "next_format_version": int(stats.get("next_format_version", "0")),
        "upgrade_obstacle": stats.get("upgrade_obstacle", ""),
        "redis_address": stats["redis_address"],
        "dynamo_address": stats["dynamo_address"],
    }
    facts: Facts = report
    facts.update(from_stats(stats))
    if "problem_code" in stats:
        report["problem_code"] = stats["problem_code"]
    else:  # a release before 0.4.0 sends no codes, but `status` must be able to show its release and format
        report["problem_code"] = Code.UNKNOWN if report["problem"] else Code.NONE
        report["warning_codes"] = [Code.UNKNOWN for _ in report["warnings"]]
        report["cannot_catch_up_codes"] = dict.fromkeys(report["cannot_catch_up"], Code.UNKNOWN)
    return report


def no_report(node_id: str, address: str, error: AdminError) -> Report:
    """Return a placeholder report for a node that has not answered."""
    return {"id": node_id, "address": address, "reachable": False, "error": str(error), "error_code": error.code}


def _error(error: Any, address: str, path: str, *, sent_secret: bool) -> AdminError:
    if metadata := error.trailing_metadata():  # the node has answered, and gives its reason
        reason = str(error.details())
        code = Code(dict(metadata).get("elastickv-code") or Code.FAILED)
    elif error.code() is grpc.StatusCode.DEADLINE_EXCEEDED:
        return NoAnswer(LATE, code=Code.TIMED_OUT, address=address)
    elif error.code() is grpc.StatusCode.UNAVAILABLE:
        return AdminError("not reachable", code=Code.UNREACHABLE, address=address)
    else:
        reason = f"{error.code().name}: {error.details()}"
        code = Code.FAILED
    if code is Code.SECRET_NEEDED and sent_secret:
        reason = (
            f"{path.rpartition('/')[2]} is refused to strangers: the data directory (--raftDataDir) does not have the "
            "secret of this cluster. It belongs to another one, such as that before a restore. Use the directory of a "
            "present member"
        )
    return AdminError(reason, code=code)
