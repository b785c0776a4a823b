"""The parameters of redis.conf that this server supports, for CONFIG GET and CONFIG SET.

CONFIG SET takes effect on this node at once, until the node stops. Flags, environment and file determine the value
after the next start. Parameters that affect the execution of commands (`Parameter.shared`) belong to the whole cluster,
because any node may become leader: they are replicated and stored in the keyspace. Parameters with only one possible
value are in `fixed_parameters`.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import reduce
from operator import attrgetter
from typing import Final, cast

from elastickv.config import OutputLimit, named_output_limits, parse_size
from elastickv.redis_api.acl.rules import hash_password
from elastickv.redis_api.codecs.arguments import string_to_float, string_to_integer
from elastickv.redis_api.commands.fixed_parameters import FIXED
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages import notifications
from elastickv.redis_api.table import modules
from elastickv.redis_api.values.eviction import POLICIES
from elastickv.redis_api.values.rdb_saving import DIALECTS
from elastickv.redis_api.values.stream.producers import MAX_DURATION, MAX_SIZE

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Parameter:
    name: str
    show: Callable[[ServerState], object]
    parse: Callable[[str], object] | None = None
    """Converts text to a value; ValueError has the same text as in Redis. None: the parameter cannot be set."""
    store: Callable[[ServerState, object], None] | None = None
    """Applies a parsed value. If this is None but `parse` is not, only the current value is accepted (`reason`)."""
    reason: str = ""
    shared: bool = False
    """One value for the whole cluster, stored in the keyspace. It applies to all nodes, also after a restart."""
    changes_users: bool = False
    """Setting it changes users, which belong to the whole cluster."""
    format_version: int = 1
    """It can be set only in a cluster with at least this format."""

    @property
    def at_leader(self) -> bool:
        return self.shared or self.changes_users


def _integer(low: int, high: int) -> Callable[[str], object]:
    def parse(text: str) -> object:
        number = string_to_integer(text.encode())
        if number is None:
            raise ValueError("argument couldn't be parsed into an integer")
        if not low <= number <= high:
            raise ValueError(f"argument must be between {low} and {high} inclusive")
        return number

    return parse


def _memory(low: int, high: int) -> Callable[[str], object]:
    def parse(text: str) -> object:
        try:
            size = parse_size(text)
        except ValueError:
            raise ValueError("argument must be a memory value") from None
        if not low <= size <= high:
            raise ValueError(f"argument must be between {low} and {high} inclusive")
        return size

    return parse


def _memory_or_percent(text: str) -> object:
    """Parse a size or a percentage. A percentage is returned as a negative number, as in Valkey."""
    if re.fullmatch("[0-9]{1,18}%", text):
        if int(text[:-1]) > 100:
            raise ValueError("percentage argument must be less or equal to 100")
        return -int(text[:-1])
    try:
        return _BYTES(text)
    except ValueError:
        raise ValueError("argument must be a memory or percent value") from None


def _yes_or_no(text: str) -> object:
    if text.lower() not in ("yes", "no"):
        raise ValueError("argument must be 'yes' or 'no'")
    return text.lower() == "yes"


def _one_of(*names: str) -> Callable[[str], object]:
    def parse(text: str) -> object:
        if text.lower() not in names:
            raise ValueError(f"argument(s) must be one of the following: {', '.join(names)}")
        return text.lower()

    return parse


def _zone(text: str) -> object:
    if not text.isprintable():
        raise ValueError("the name of a zone cannot contain special characters")
    return text


def _output_limits(text: str) -> object:
    words = text.lower().split()
    if len(words) % 4:
        raise ValueError("Wrong number of arguments in buffer limit configuration.")
    if not {"normal", "replica", "slave", "pubsub"}.issuperset(words[::4]):
        raise ValueError("Invalid client class specified in buffer limit configuration.")
    try:
        return named_output_limits(text)
    except ValueError:
        raise ValueError("Error in hard, soft or soft_seconds setting in buffer limit configuration.") from None


def _store_output_limits(state: ServerState, value: object) -> None:
    """Set the output limits of the client classes in `value`. Other classes keep their limits."""
    state.limits.output = replace(state.limits.output, **cast(dict[str, OutputLimit], value))


def _percentiles(text: str) -> object:
    numbers = []
    for word in text.split():
        number = string_to_float(word.encode())
        if number is None:
            raise ValueError("Invalid latency-tracking-info-percentiles parameters")
        if not 0 <= number <= 100:
            raise ValueError("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]")
        numbers.append(number)
    return tuple(numbers)


def _attribute(name: str, path: str, parse: Callable[[str], object], *, shared: bool = False) -> Parameter:
    """A parameter that is an attribute of the server's state, or of one of its parts ("memory.tenacity")."""
    *owner, attribute = path.split(".")

    def store(state: ServerState, value: object) -> None:
        setattr(reduce(getattr, owner, state), attribute, value)

    return Parameter(name, attrgetter(path), parse, store, shared=shared)


def _limit(name: str, attribute: str, parse: Callable[[str], object], alias: str = "") -> list[Parameter]:
    """A limit of the compact encodings of collections; `alias` is its older name."""
    return [
        _attribute(spelling, f"databases.limits.{attribute}", parse, shared=True)
        for spelling in (name, alias)
        if spelling
    ]


def _eviction(name: str, attribute: str, parse: Callable[[str], object]) -> Parameter:
    def store(state: ServerState, value: object) -> None:
        state.memory.eviction.tune(**{attribute: cast(int, value)})

    return Parameter(name, lambda state: getattr(state.memory.eviction, attribute), parse, store, shared=True)


def _query_default(name: str, attribute: str, parse: Callable[[str], object]) -> Parameter:
    return _attribute(name, f"query_defaults.{attribute}", parse, shared=True)


def _offer_modules(state: ServerState, value: object) -> None:
    if value and not state.routes.has_modules:
        state.indexes.restart_idle_times()  # nobody could search the TEMPORARY indexes until now
    state.routes.offer_modules(cast(bool, value))


def _fixed(name: str, value: object) -> Parameter:
    return Parameter(name, lambda _: value)


def _only(name: str, show: Callable[[ServerState], object] | str, reason: str) -> Parameter:
    """A parameter with one possible value. CONFIG SET accepts it, because tools write back what they have read."""
    return Parameter(name, (lambda _: show) if isinstance(show, str) else show, parse=str, reason=reason)


def _tls_required(state: ServerState) -> bool:
    return state.facts.tls is not None and state.facts.tls.required


def _tls_auth_clients(state: ServerState) -> str:
    tls = state.facts.tls
    return tls.auth_clients if tls is not None else "yes"


def _tls_file(member: str) -> Callable[[ServerState], object]:
    return lambda state: getattr(state.facts.tls.files, member) if state.facts.tls is not None else ""


def _known_password(state: ServerState) -> str:
    """The default user's password, if this node knows it from its flag or a CONFIG SET; users store only a digest."""
    known = state.require_pass
    valid = hash_password(known) in state.users.default.passwords
    return known.decode("utf-8", "replace") if valid else ""


def _set_password(state: ServerState, value: object) -> None:
    """Change the default user. This runs on the leader, within a command."""
    password = cast(str, value).encode("latin-1")
    rules = [b"resetpass", b">" + password] if password else [b"nopass"]
    state.users.put(state.users.default.changed(rules))
    state.require_pass = password


def _set_audit_length(state: ServerState, value: object) -> None:
    assert isinstance(value, int)
    state.audit.max_length = value
    state.audit.trim()


def _log_level(state: ServerState) -> str:
    """The level from CONFIG SET, else from the flag."""
    level = logging.getLogger().level
    return state.log_level or [name for name, least in _LOG_LEVELS.items() if least <= max(level, logging.DEBUG)][-1]


def _set_log_level(state: ServerState, value: object) -> None:
    if value != _log_level(state):  # --logLevel has a level that Redis does not have
        state.log_level = cast(str, value)
        logging.getLogger().setLevel(_LOG_LEVELS[state.log_level])


_LOG_LEVELS: Final = {
    "debug": logging.DEBUG,
    "verbose": logging.INFO,
    "notice": logging.INFO,
    "warning": logging.WARNING,
    "nothing": logging.CRITICAL + 1,
}
_BY_FLAG: Final = "it is set by {} when the node starts"
_INT_MAX: Final = (1 << 31) - 1
_LONG_MAX: Final = (1 << 63) - 1
_COUNT: Final = _integer(0, _LONG_MAX)
_THRESHOLD: Final = _integer(-1, _LONG_MAX)
_LOG_LENGTH: Final = _integer(0, 1 << 20)
_BYTES: Final = _memory(0, _LONG_MAX)

PARAMETERS: Final[dict[str, Parameter]] = {
    parameter.name: parameter
    for parameter in (
        _attribute("maxclients", "limits.max_clients", _integer(1, 10**6)),
        _attribute("timeout", "limits.timeout_seconds", _integer(0, _INT_MAX)),
        _attribute("tcp-keepalive", "limits.keepalive_seconds", _integer(0, _INT_MAX)),
        _attribute("client-query-buffer-limit", "limits.query_buffer_limit", _memory(1 << 20, _LONG_MAX)),
        Parameter(
            "client-output-buffer-limit", lambda state: state.limits.output, _output_limits, _store_output_limits
        ),
        Parameter(
            "maxmemory-clients",
            lambda state: state.clients_memory if state.clients_memory >= 0 else f"{-state.clients_memory}%",
            _memory_or_percent,
            lambda state, value: state.limit_clients(cast(int, value)),
        ),
        _attribute("slowlog-log-slower-than", "logs.slow.threshold", _THRESHOLD),
        _attribute("slowlog-max-len", "logs.slow.max_length", _LOG_LENGTH),
        _attribute("commandlog-execution-slower-than", "logs.slow.threshold", _THRESHOLD),
        _attribute("commandlog-slow-execution-max-len", "logs.slow.max_length", _LOG_LENGTH),
        _attribute("commandlog-request-larger-than", "logs.large_requests.threshold", _THRESHOLD),
        _attribute("commandlog-large-request-max-len", "logs.large_requests.max_length", _LOG_LENGTH),
        _attribute("commandlog-reply-larger-than", "logs.large_replies.threshold", _THRESHOLD),
        _attribute("commandlog-large-reply-max-len", "logs.large_replies.max_length", _LOG_LENGTH),
        _attribute("availability-zone", "availability_zone", _zone),
        Parameter(
            "tracking-table-max-keys",
            lambda state: state.tracking.max_keys,
            _integer(0, _LONG_MAX),
            lambda state, value: state.tracking.limit(cast(int, value)),
        ),
        Parameter("acllog-max-len", lambda state: state.audit.max_length, _LOG_LENGTH, _set_audit_length),
        _attribute("latency-monitor-threshold", "logs.latency.threshold_ms", _integer(0, _LONG_MAX)),
        Parameter(
            "latency-tracking-info-percentiles",
            lambda state: " ".join(f"{percent:g}" for percent in state.logs.percentiles),
            _percentiles,
            lambda state, value: setattr(state.logs, "percentiles", value),
        ),
        _attribute("busy-reply-threshold", "busy_reply_ms", _integer(0, _LONG_MAX)),
        _attribute("lua-time-limit", "busy_reply_ms", _integer(0, _LONG_MAX)),
        _attribute("proto-max-bulk-len", "limits.max_bulk_bytes", _memory(1 << 20, _LONG_MAX)),
        Parameter("requirepass", _known_password, str, _set_password, changes_users=True),
        _only("port", lambda state: 0 if _tls_required(state) else state.port, _BY_FLAG.format("--redisAddress")),
        _only("tls-port", lambda state: state.port if state.facts.tls else 0, _BY_FLAG.format("--tls")),
        _only("tls-auth-clients", _tls_auth_clients, _BY_FLAG.format("--tlsAuthClients")),
        _only("tls-cert-file", _tls_file("certificate"), _BY_FLAG.format("--tlsCertFile")),
        _only("tls-key-file", _tls_file("key"), _BY_FLAG.format("--tlsKeyFile")),
        _only("tls-ca-cert-file", _tls_file("authorities"), _BY_FLAG.format("--tlsCaFile")),
        _only(
            "protected-mode",
            lambda state: "yes" if state.facts.protected_mode.enabled else "no",
            _BY_FLAG.format("--protectedMode"),
        ),
        _only("bind", lambda state: state.settings.address.host, _BY_FLAG.format("--redisAddress")),
        _only("repl-backlog-size", lambda state: state.facts.log_retain, _BY_FLAG.format("--raftLogRetain")),
        _only(
            "shutdown-timeout", lambda state: f"{state.facts.shutdown_timeout:g}", _BY_FLAG.format("--shutdownTimeout")
        ),
        Parameter("databases", lambda state: len(state.databases.numbered)),
        Parameter("cluster-databases", lambda state: len(state.databases.numbered)),
        _only("raft-max-entry-bytes", lambda state: state.view.most_bytes, _BY_FLAG.format("--raftMaxEntryBytes")),
        _only("dir", lambda state: state.facts.data_dir, _BY_FLAG.format("--raftDataDir")),
        Parameter(
            "latency-tracking",
            lambda state: "yes" if state.logs.latency_tracking else "no",
            _yes_or_no,
            lambda state, value: setattr(state.logs, "latency_tracking", value),
        ),
        *_limit("hash-max-listpack-entries", "hash_entries", _COUNT, "hash-max-ziplist-entries"),
        *_limit("hash-max-listpack-value", "hash_value", _BYTES, "hash-max-ziplist-value"),
        *_limit("set-max-intset-entries", "set_intset_entries", _COUNT),
        *_limit("set-max-listpack-entries", "set_entries", _COUNT),
        *_limit("set-max-listpack-value", "set_value", _COUNT),
        *_limit("zset-max-listpack-entries", "zset_entries", _COUNT, "zset-max-ziplist-entries"),
        *_limit("zset-max-listpack-value", "zset_value", _BYTES, "zset-max-ziplist-value"),
        *_limit("list-max-listpack-size", "list_size", _integer(-_INT_MAX - 1, _INT_MAX), "list-max-ziplist-size"),
        *_limit("list-compress-depth", "list_compress_depth", _integer(0, _INT_MAX)),
        *_limit("hll-sparse-max-bytes", "hll_sparse_bytes", _BYTES),
        *_limit("stream-idmp-duration", "stream_idmp_seconds", _integer(1, MAX_DURATION)),
        *_limit("stream-idmp-maxsize", "stream_idmp_size", _integer(1, MAX_SIZE)),
        *_limit("stream-node-max-bytes", "stream_node_bytes", _BYTES),
        *_limit("stream-node-max-entries", "stream_node_entries", _COUNT),
        Parameter(
            "maxmemory",
            lambda state: state.memory.maximum,
            _memory(0, _LONG_MAX),
            lambda state, value: state.memory.set(cast(int, value)),
            shared=True,
        ),
        Parameter(
            "maxmemory-policy",
            lambda state: state.memory.eviction.policy,
            _one_of(*POLICIES),
            lambda state, value: state.memory.choose(cast(str, value)),
            shared=True,
        ),
        _eviction("maxmemory-samples", "samples", _integer(1, _INT_MAX)),
        _eviction("lfu-log-factor", "log_factor", _integer(0, _INT_MAX)),
        _eviction("lfu-decay-time", "decay_minutes", _integer(0, _INT_MAX)),
        _attribute("maxmemory-eviction-tenacity", "memory.tenacity", _integer(0, 100), shared=True),
        Parameter("cluster-enabled", lambda state: "yes" if state.settings.cluster_enabled else "no"),
        _attribute("rdb-dialect", "rdb_dialect", _one_of(*DIALECTS), shared=True),
        Parameter(
            modules.SETTING,
            lambda state: "yes" if state.routes.has_modules else "no",
            _yes_or_no,
            _offer_modules,
            shared=True,
        ),
        _query_default("search-default-dialect", "dialect", _integer(1, 4)),
        _query_default("search-timeout", "timeout_ms", _integer(0, _INT_MAX)),
        Parameter(
            "search-erase-delay",
            lambda state: state.indexes.erase_delay,
            _integer(1, _INT_MAX),
            lambda state, value: state.indexes.set_erase_delay(cast(int, value)),
            shared=True,
        ),
        _fixed("aclfile", ""),
        Parameter(
            "notify-keyspace-events",
            lambda state: state.notifier.letters,
            notifications.parse,
            lambda state, value: state.notifier.listen(value),
            shared=True,
        ),
        Parameter("loglevel", _log_level, _one_of(*_LOG_LEVELS), _set_log_level),
        _fixed("replicaof", ""),
        _fixed("slaveof", ""),
        _fixed("daemonize", "no"),
        *(_only(name, value, reason) for name, (value, reason) in FIXED.items()),
    )
}


def apply_shared(state: ServerState, values: Mapping[str, bytes], defaults: Mapping[str, bytes]) -> None:
    """Apply the replicated parameters. Those that are not in `values` get their defaults."""
    # Defaults come first, because a parameter may have two names. A parameter that has a value is not reset to its
    # default in between, because that would delete the recorded accesses of keys.
    unset = {name: text for name, text in defaults.items() if name not in values}
    for name, text in (*unset.items(), *values.items()):
        parameter = PARAMETERS.get(name)
        if parameter is None or parameter.parse is None or parameter.store is None:
            continue  # a newer version has set it
        try:
            parameter.store(state, parameter.parse(text.decode("latin-1")))
        except ValueError:
            log.warning("this version does not support the cluster's value of %s", name)
    state.limit_clients(state.clients_memory)  # it may be a share of maxmemory


def shared_defaults(state: ServerState) -> dict[str, bytes]:
    """The values of the shared parameters when nobody has set them."""
    return {
        parameter.name: str(parameter.show(state)).encode("latin-1")
        for parameter in PARAMETERS.values()
        if parameter.shared
    }
