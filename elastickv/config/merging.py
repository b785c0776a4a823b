"""Merges flags, environment and file into `Settings`, and checks them.

A flag overrides the environment, and the environment overrides the file. An invalid setting is reported in one line
with its source, its value and the remedy, and the process ends with exit code 2 before it changes anything. Settings
that are valid but probably a mistake become warnings.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NoReturn

from elastickv.config.flags import ENVIRONMENT_PREFIX, Flag, UsageError, flags_of, nearest
from elastickv.config.kinds import Address
from elastickv.config.quantities import show_duration, show_size
from elastickv.config.redaction import HIDDEN, shown, shown_name, shown_reason
from elastickv.config.secret_files import passwords
from elastickv.config.settings import (
    SINGLE_NODE_ID,
    DynamoSettings,
    GrpcSettings,
    LogSettings,
    MetricsSettings,
    NodeSettings,
    RaftSettings,
    RedisSettings,
    Settings,
    StorageSettings,
    TlsSettings,
)

SECTIONS: Mapping[str, type] = {
    "raft": RaftSettings,
    "grpc": GrpcSettings,
    "redis": RedisSettings,
    "dynamo": DynamoSettings,
    "metrics": MetricsSettings,
    "tls": TlsSettings,
    "storage": StorageSettings,
    "log": LogSettings,
    "node": NodeSettings,
}
"""The fields of `Settings` that declare flags, in the order in which --help shows them."""
_LEAST_SAFE_RESERVE_BYTES = 4 << 20

FLAGS: Mapping[str, Flag] = {f.name: f for section in SECTIONS.values() for f in flags_of(section)}

DEFAULT, FILE, ENVIRONMENT, COMMAND_LINE = range(4)


@dataclass(frozen=True, slots=True)
class RawSetting:
    """The text of a setting and its source. The source with the highest precedence wins."""

    text: str
    precedence: int
    place: str


def merge(texts: Mapping[str, str], environment: Mapping[str, str], *, read_secrets: bool) -> Settings:
    """See `config.load`."""
    written = {name: RawSetting(text, COMMAND_LINE, f"--{name}") for name, text in texts.items()}
    warnings = list(_add_environment(written, environment))
    merged = _Merged(written)
    if path := merged.value("config"):
        warnings += _add_file(written, path, merged)
    if group := merged.value("raftGroups"):
        written.setdefault("address", dataclasses.replace(written["raftGroups"], text=str(group.address)))
    if merged.value("zone"):
        written.setdefault("redisAvailabilityZone", dataclasses.replace(written["zone"], text=merged.value("zone")))
    sections: dict[str, Any] = {name: _build(section, merged) for name, section in SECTIONS.items()}
    accepted = _secrets(merged, sections["redis"].require_pass, "redisRequirePass", read_secrets)
    token = _secrets(merged, sections["metrics"].token, "metricsToken", read_secrets)[0]
    sections["redis"] = dataclasses.replace(sections["redis"], require_pass="\n".join(accepted))
    sections["metrics"] = dataclasses.replace(
        sections["metrics"], token=token, address_given="metricsAddress" in written
    )
    settings = Settings(**sections)
    _check_group(settings.grpc, merged)
    settings = _resolve_bootstrap(settings, merged)
    _check_advertised(settings, merged)
    _check_listeners(settings, merged)
    _check_tls(settings, merged)
    _check_proportions(settings, merged)
    warnings.extend(_probable_mistakes(settings))
    if settings.raft.election_timeout < 0.3:
        warnings.append("--electionTimeout counts as 300ms, because no election starts during the leader's lease")
        settings = dataclasses.replace(settings, raft=dataclasses.replace(settings.raft, election_timeout=0.3))
    return dataclasses.replace(settings, warnings=tuple(warnings), notes=tuple(merged.notes))


# ---- sources --------------------------------------------------------------------------------------------------------


def _add_environment(written: dict[str, RawSetting], environment: Mapping[str, str]) -> Iterator[str]:
    variables = {f.environment: f for f in FLAGS.values()}
    for variable, text in environment.items():
        if not variable.startswith(ENVIRONMENT_PREFIX) or not text:
            continue  # compose files and shells often set a variable to an empty text instead of leaving it out
        if found := variables.get(variable):
            written.setdefault(found.name, RawSetting(text, ENVIRONMENT, f"environment variable {variable}"))
        elif similar := nearest(variable, variables, prefix=""):
            # Unknown variables are not an error, because Kubernetes sets variables such as ELASTICKV_SERVICE_HOST in
            # every container when there is a service named elastickv.
            yield f"the environment variable {variable} is not a setting{similar}"


def _add_file(written: dict[str, RawSetting], path: Path, merged: _Merged) -> list[str]:
    """Add the settings of the configuration file to `written`, and return warnings."""
    from elastickv.config.config_file import read_settings, text_of  # most nodes have no file, and need no PyYAML

    try:
        content = read_settings(path, FLAGS.values())
    except ValueError as error:
        merged.refuse("config", str(error))
    # A file without any setting may be that of a password. What follows a secret may be the rest of it.
    may_be_secret = not content.keys() & FLAGS.keys()
    for number, (name, value) in enumerate(content.items(), 1):
        if name not in FLAGS:
            hint = nearest(str(name), FLAGS, prefix="")
            which = f"number {number}" if may_be_secret and not hint else f'"{shown_name(str(name))}"'
            raise UsageError(f"unknown setting {which} in {path}{hint}; keys are the names of flags")
        may_be_secret = FLAGS[name].secret
        if name == "config":
            raise UsageError(f"{path} cannot name another configuration file; remove its config key")
        place = f"{name} in {path}"
        try:
            written.setdefault(name, RawSetting(text_of(FLAGS[name], value), FILE, place))
        except ValueError as error:
            text = _shown(FLAGS[name], "" if value is None else str(value))
            raise UsageError(f'invalid value "{text}" for {place}: {error}') from None
    return [] if content else [f"{path} ({merged.place('config')}) contains no settings"]


# ---- merging --------------------------------------------------------------------------------------------------------


class _Merged:
    """The text of every setting after merging, and where it comes from."""

    def __init__(self, written: Mapping[str, RawSetting]) -> None:
        self._written = written
        self.notes: list[str] = []

    def given(self, name: str) -> bool:
        return name in self._written

    def precedence(self, name: str) -> int:
        return self._written[name].precedence if name in self._written else DEFAULT

    def text(self, name: str) -> str:
        return self._written[name].text if name in self._written else FLAGS[name].default

    def value(self, name: str) -> Any:
        try:
            return FLAGS[name].without_secret(FLAGS[name].kind.parse(self.text(name)))
        except ValueError as error:
            self.refuse(name, shown_reason(self.text(name), error))

    def place(self, name: str) -> str:
        return self._written[name].place if name in self._written else f"--{name} (its default)"

    def refuse(self, name: str, reason: str) -> NoReturn:
        raise UsageError(f'invalid value "{_shown(FLAGS[name], self.text(name))}" for {self.place(name)}: {reason}')


def _shown(flag: Flag, text: str) -> str:
    """Return the value of a flag for a message: at most one line, shortened, and without secrets."""
    if flag.secret or (flag.names_secret_file and text and flag.without_secret(Path(text)) == Path(HIDDEN)):
        return HIDDEN
    text = shown(text)
    line = text.encode("unicode_escape").decode() if not text.isprintable() else text
    return line if len(line) <= 200 else line[:197] + "..."


def _build(section: type, merged: _Merged) -> object:
    return section(**{flag.field: merged.value(flag.name) for flag in flags_of(section)})


def _secrets(merged: _Merged, direct: str, name: str, read: bool) -> list[str]:
    """Return the secret from the flag `name`, or the lines of the file that its `File` variant names.

    The one whose source has the higher precedence wins.
    """
    in_file = f"{name}File"
    if (path := merged.value(in_file)) is None:
        return [direct]
    if merged.given(name) and direct:
        if merged.precedence(name) == merged.precedence(in_file):
            raise UsageError(f"{merged.place(name)} and {merged.place(in_file)} exclude each other; set only one")
        if merged.precedence(name) > merged.precedence(in_file):
            return [direct]
    if not read:
        return ["not read"]
    try:
        found, notes = passwords(path, only_first=name == "metricsToken")
    except ValueError as error:
        merged.refuse(in_file, str(error))
    merged.notes += [f"{path}: {note}" for note in notes]
    return found


# ---- checks ---------------------------------------------------------------------------------------------------------


def _check_group(grpc: GrpcSettings, merged: _Merged) -> None:
    if grpc.group and grpc.group.address != grpc.address:
        merged.refuse(
            "raftGroups",
            f"{merged.place('address')} is {grpc.address}, and a node has one gRPC address; make them equal",
        )
    if (named := grpc.routes[0].group_id) != grpc.group_id:
        merged.refuse(
            "shardRanges",
            f"it names the group {named}, but the group of this cluster is {grpc.group_id} (--raftGroups)",
        )


def _resolve_bootstrap(settings: Settings, merged: _Merged) -> Settings:
    """Determine the node ID and whether this node creates a cluster, and check the list of its initial members."""
    raft = settings.raft
    named = [n for n in ("raftBootstrapMembers", "raftRedisMap", "raftDynamoMap") if merged.value(n)]
    if not raft.id:
        if named:
            merged.refuse(
                "raftId",
                f"a node ID is required because {merged.place(named[0])} names other nodes; give --raftId, such as n1",
            )
        # No flag mentions a cluster, so this node creates one of its own, unless --raftBootstrap=false was set.
        alone = not merged.given("raftBootstrap")
        raft = dataclasses.replace(raft, id=SINGLE_NODE_ID, bootstrap=raft.bootstrap or alone)
    if raft.bootstrap and raft.bootstrap_members:
        own = [member for member in raft.bootstrap_members if member.id == raft.id]
        if not own:
            merged.refuse(
                "raftBootstrapMembers",
                f'this node, "{raft.id}", is not in it; '
                f"add {raft.id}={settings.grpc.address} or start --raftBootstrap on one of the nodes that are",
            )
        if own[0].address != settings.grpc.address:
            merged.refuse(
                "raftBootstrapMembers",
                f'"{raft.id}" has the address {own[0].address} here, but --address is {settings.grpc.address}; '
                "make them equal",
            )
    return dataclasses.replace(settings, raft=raft)


def _check_advertised(settings: Settings, merged: _Merged) -> None:
    """Refuse a loopback address when other members are on other machines: they could not connect to this node."""
    own = settings.grpc.address
    if not own.loopback:
        return
    for name, other in settings.raft.named_members:
        if not other.loopback:
            merged.refuse(
                "address",
                f"{merged.place(name)} names {other}, and that machine cannot connect to {own.host} here; "
                f"use the address at which the other members reach this node, such as 10.0.0.11:{own.port}",
            )


def _check_listeners(settings: Settings, merged: _Merged) -> None:
    listeners = {
        "address": settings.grpc.address,
        "redisAddress": settings.redis.address,
        "dynamoAddress": settings.dynamo.address,
        "metricsAddress": settings.metrics.address,
    }
    taken: dict[Address, str] = {}
    for name, address in listeners.items():
        if address is None or address.port == 0:
            continue
        if address in taken:
            merged.refuse(name, f"--{taken[address]} has the same address; use a different port for each listener")
        taken[address] = name
    metrics = settings.metrics
    if metrics.address is not None and not metrics.address.loopback and not metrics.token:
        merged.refuse(
            "metricsAddress",
            "a token is required unless the address is a loopback one; set --metricsTokenFile, or listen on localhost",
        )


def _check_tls(settings: Settings, merged: _Merged) -> None:
    for name in ("tlsCertFile", "tlsKeyFile", "tlsCaFile"):
        if settings.tls.mode == "off" and merged.value(name):
            merged.refuse(name, "it has no effect without --tls; set --tls=allow, prefer or require")
        if settings.tls.mode != "off" and not merged.value(name):
            merged.refuse("tls", f"--{name} is missing")


def _check_proportions(settings: Settings, merged: _Merged) -> None:
    raft, grpc = settings.raft, settings.grpc
    if raft.election_timeout < 3 * raft.heartbeat_interval:
        merged.refuse(
            "electionTimeout",
            f"must be at least 3 times --heartbeatInterval ({show_duration(raft.heartbeat_interval)}), "
            "otherwise a single late heartbeat causes an election",
        )
    node = settings.node
    if node.drain_time and node.shutdown_timeout < 3:
        merged.refuse(
            "shutdownTimeout",
            f"must be at least 3s when --drainTime ({show_duration(node.drain_time)}) is set, otherwise there is no "
            "time to finish requests in progress",
        )
    overhead = 1 << 20  # the key and the other fields of the message
    for name, value in (("rawMaxValueBytes", grpc.raw_max_value_bytes), ("raftMaxAppendBytes", raft.max_append_bytes)):
        if value + overhead > grpc.max_message_bytes:
            merged.refuse(
                name,
                f"must be at least 1mb below --grpcMaxMessageBytes ({show_size(grpc.max_message_bytes)}), "
                "otherwise it does not fit into a message",
            )


def _probable_mistakes(settings: Settings) -> Iterator[str]:
    raft = settings.raft
    if raft.bootstrap_members and not raft.bootstrap:
        yield "--raftBootstrapMembers is used only together with --raftBootstrap; this node waits to be contacted"
    if raft.leader_zones and not raft.zone:
        yield "--leaderZones is set, but --zone is not, so this node counts as outside of these zones"
    if settings.storage.reserve_bytes < _LEAST_SAFE_RESERVE_BYTES:
        yield (
            f"--storageReserveBytes is less than {show_size(_LEAST_SAFE_RESERVE_BYTES)}, so the disk can fill up "
            "completely, and then even deletes fail"
        )
    if settings.redis_for_members == "" and (raft.bootstrap_members or not raft.bootstrap):
        yield (
            f"the other members cannot reach the Redis listener at {settings.redis.address}: Sentinel and Cluster "
            "clients do not find it; set --redisAddress to an address like that of --address"
        )
