"""The command lines of `elastickv status`, `member`, `leader` and `finalize`.

Exit codes: 0 when the cluster is healthy or in the wanted state, 1 when it is not, 2 for a usage error.
"""

from __future__ import annotations

import dataclasses
import json
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, TypeAlias, TypeVar

from elastickv.config import (
    ADVERTISED_ADDRESS,
    ADVERTISED_ADDRESSES,
    BOOLEAN,
    MEMBERS,
    NODE_ID,
    NODE_IDS,
    OPTIONAL_PATH,
    Address,
    Member,
    TlsClientSettings,
    UsageError,
    duration,
    flag,
    flag_lines,
    flags_of,
    integer,
    parse_value,
    read_command_line,
    settings_of,
)

if TYPE_CHECKING:
    from elastickv.admin.changes import LeaderChange, MemberChange
    from elastickv.admin.client import Report

Show: TypeAlias = Callable[[str], object]

OK, FAILED = 0, 1


@dataclass(frozen=True, slots=True)
class _AddressSettings:
    addresses: tuple[Address, ...] = flag(
        "address",
        ADVERTISED_ADDRESSES,
        "localhost:50051",
        "gRPC address of any node of the cluster, or of several in case some do not answer; or ELASTICKV_ADDRESS",
    )
    as_json: bool = flag("json", BOOLEAN, "false", "write the result as one JSON object")

    @property
    def address_texts(self) -> list[str]:
        return list(map(str, self.addresses))


@dataclass(frozen=True, slots=True)
class ClusterSettings(TlsClientSettings, _AddressSettings):
    """Flags of every subcommand"""


S = TypeVar("S", bound=ClusterSettings)


@dataclass(frozen=True, slots=True)
class ProtectedSettings(ClusterSettings):
    """Flags of subcommands that call protected methods"""

    data_dir: Path | None = flag(
        "raftDataDir",
        OPTIONAL_PATH,
        "",
        "data directory of a member, whose cluster secret permits the request; or ELASTICKV_RAFT_DATA_DIR. It is not "
        "needed on the machine of a member, unless the nodes run with --grpcTrustMembers=false",
    )


@dataclass(frozen=True, slots=True)
class SecretSettings(ClusterSettings):
    """Flags of subcommands that read all data"""

    data_dir: Path | None = flag(
        "raftDataDir",
        OPTIONAL_PATH,
        "",
        "data directory of a member, whose cluster secret permits the request; or ELASTICKV_RAFT_DATA_DIR",
    )


# ---- status ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class StatusSettings(ProtectedSettings):
    """Flags of `elastickv status`"""

    timeout: float = flag("timeout", duration(least=0.01, most=3600), "3s", "how long to wait for each node")
    nodes: tuple[Member, ...] = flag(
        "nodes",
        MEMBERS,
        "",
        "the expected nodes, which are queried instead of --address; each difference to the voters is a problem",
    )
    absent: tuple[str, ...] = flag(
        "absent", NODE_IDS, "", "nodes that are not checked, because they are dead or were stopped on purpose"
    )
    wait: float = flag(
        "wait",
        duration(least=0),
        "0s",
        "how long to wait until the cluster is healthy and every node has applied what was committed at the beginning",
    )
    stable: float = flag(
        "stable", duration(least=0), "2s", "with --wait: how long the leader and the term must not change"
    )
    digest: bool = flag(
        "digest",
        BOOLEAN,
        "false",
        "compare all keys and values of the nodes, which reads all their data; clients may write meanwhile",
    )


STATUS_USAGE = """\
Usage: elastickv status [flags]

Asks a node for the members of the cluster and shows the status of each member. The exit code is 0 when the cluster is
healthy: there is one leader, and every member answers, follows it and reports no problem. Otherwise it is 1.

"""


def status(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(StatusSettings)
    line = read_command_line(arguments, flags)
    if line.wanted:
        show(STATUS_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(StatusSettings, line.texts, environment)
    if "address" in line.texts and settings.nodes:
        raise UsageError("--address and --nodes cannot be used together: the expected nodes are queried")
    secret = use_credentials(settings, "raftDataDir" in line.texts)
    return run(lambda: _status(settings, secret, show))


def _status(settings: StatusSettings, secret: str, show: Show) -> int:
    from elastickv.admin.cluster import (
        ask_expected,
        ask_members,
        compare_data,
        problems,
        summary,
        table,
        upgrade_of,
        wait_until_healthy,
    )
    from elastickv.admin.notices import age_text, archived_until, notice_lines, notices

    expected = {member.id: str(member.address) for member in settings.nodes} or None

    def look() -> list[Report]:
        if expected:
            return ask_expected(expected, settings.timeout)
        return ask_members(settings.address_texts, settings.timeout)

    if settings.wait:
        reports, wrong = wait_until_healthy(
            look, expected, absent=settings.absent, wait=settings.wait, stable=settings.stable
        )
    else:
        reports = look()
        wrong = problems(reports, expected, absent=settings.absent)
    compared = ""
    facts = summary(reports) | {
        "problems": wrong,
        "format_version": max((report["format_version"] for report in reports if report["reachable"]), default=0),
        "upgrade": upgrade_of(reports),
    }
    if settings.digest:
        nodes = {report["id"]: report["address"] for report in reports if report["reachable"]}
        digests, differences = compare_data(nodes, secret)
        wrong += differences
        facts["digests"] = {
            node_id: {"index": each.index, "digest": each.digest, "keys": each.keys}
            for node_id, each in digests.items()
        }
        if digests and not differences:
            each = next(iter(digests.values()))
            compared = f"{', '.join(digests)} have the same {each.keys} keys at index {each.index}: {each.digest}"
    found = notices(reports, wrong, time.time())
    facts["notices"] = [dataclasses.asdict(each) for each in found]
    if settings.as_json:
        show(json.dumps(facts | {"members": [_with_status(each, reports) for each in facts["members"]]}, indent=2))
    else:
        cluster = f"cluster {' and '.join(facts['cluster_ids']) or 'not created'}"
        formats = f"format version {facts['format_version']}" + (f"; {facts['upgrade']}" if facts["upgrade"] else "")
        # The line about the format version contains the one about an upgrade.
        others = [each for each in found if each.text != facts["upgrade"]]
        until = archived_until(reports)
        archive = f"archive: restorable until {age_text(time.time() - until)} ago" if until else ""
        lines = [*table(facts), formats, cluster, archive, compared, *notice_lines(others)]
        show("\n".join(filter(None, lines)))
    return FAILED if wrong else OK


_STATUS_OF_MEMBERS = (
    "error", "state", "term", "leader_id", "leader_address", "commit_index", "applied_index", "last_log_index",
    "last_snapshot_index", "pending_entries", "last_contact_seconds", "configuration_index",
)  # fmt: skip
"""Keys of `nodes` that programs for earlier releases read from `members` (docs/compatibility.md)."""


def _with_status(member: Mapping[str, str], reports: Sequence[Mapping[str, object]]) -> dict[str, object]:
    report = next((report for report in reports if report["id"] == member["id"]), {})
    found = {**member, **{key: report[key] for key in _STATUS_OF_MEMBERS if key in report}}
    if "change_pending" in report:
        found["configuration_change_pending"] = report["change_pending"]
    return found


# ---- member ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class ChangeSettings(ProtectedSettings):
    """Flags of every change"""

    dry_run: bool = flag("dryRun", BOOLEAN, "false", "change nothing, and only show what would change")


@dataclass(frozen=True, slots=True)
class MemberSettings(ChangeSettings):
    """Flags of `elastickv member`"""

    timeout: float = flag(
        "timeout",
        duration(least=1),
        "5m",
        "how long the change may take, with the time in which a new voter catches up",
    )


@dataclass(frozen=True, slots=True)
class AddSettings(MemberSettings):
    """Flags of `elastickv member add`"""

    learner: bool = flag("learner", BOOLEAN, "false", "add a learner, which receives all data but does not vote")


MEMBER_USAGE = """\
Usage: elastickv member list [flags]                 show the members
       elastickv member add ID HOST:PORT [flags]     add a node, which first receives the data and then votes
       elastickv member promote ID [flags]           make a learner a voter, as soon as it has caught up
       elastickv member demote ID [flags]            make a voter a learner
       elastickv member remove ID [flags]            remove a member, whose machine may be dead

HOST:PORT is the --address of the node. Every command succeeds without a change when the member is already in the wanted
state. Changes after which the voters that answer would not be a majority are refused.

"""

MEMBER_ACTIONS: Mapping[str, tuple[str, ...]] = {
    "list": (),
    "add": ("ID", "HOST:PORT"),
    "promote": ("ID",),
    "demote": ("ID",),
    "remove": ("ID",),
}


def member(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    words = list(arguments)
    action = words.pop(0) if words and not words[0].startswith("-") else ""
    if action and action not in MEMBER_ACTIONS:
        raise UsageError(f'unexpected argument "{action}"; the actions of member are {", ".join(MEMBER_ACTIONS)}')
    section: type[ClusterSettings] = {"list": ClusterSettings, "add": AddSettings, "": AddSettings}.get(
        action, MemberSettings
    )
    flags = flags_of(section)
    line = read_command_line(words, flags, MEMBER_ACTIONS.get(action, ()))
    if line.wanted:
        show(MEMBER_USAGE + flag_lines(flags))
        return OK
    if not action:
        raise UsageError(f"an action is missing; the actions of member are {', '.join(MEMBER_ACTIONS)}")
    settings = settings_of(section, line.texts, environment)
    secret = use_credentials(settings, "raftDataDir" in line.texts)
    if not isinstance(settings, MemberSettings):
        return run(lambda: _list(settings, show))
    member_id = parse_value(NODE_ID, line.operands[0], "ID")
    address = str(parse_value(ADVERTISED_ADDRESS, line.operands[1], "HOST:PORT")) if action == "add" else ""
    return run(lambda: _change(settings, action, member_id, address, secret, show))


def _list(settings: ClusterSettings, show: Show) -> int:
    from elastickv.admin.changes import QUERY_SECONDS
    from elastickv.admin.cluster import ask_members, summary

    members = summary(ask_members(settings.address_texts, QUERY_SECONDS))["members"]
    if settings.as_json:
        show(json.dumps(members, indent=2))
    else:
        show("\n".join(f"{each['id']}  {each['address']}  {each['suffrage']}" for each in members))
    return OK


def _change(settings: MemberSettings, action: str, member_id: str, address: str, secret: str, show: Show) -> int:
    from elastickv.admin.changes import Wanted, change_member

    learner = isinstance(settings, AddSettings) and settings.learner
    wanted: Wanted = "absent" if action == "remove" else "learner" if action == "demote" or learner else "voter"
    done = change_member(
        settings.address_texts,
        member_id,
        wanted,
        address,
        timeout=settings.timeout,
        secret=secret,
        dry_run=settings.dry_run,
    )
    if wanted == "absent":
        texts = "is not a member", "is no longer a member", "would no longer be a member"
    else:
        texts = f"is a {wanted}", f"is now a {wanted}", f"would become a {wanted}"
    return _show_change(settings, done, member_id, texts, show)


# ---- leader ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class LeaderSettings(ChangeSettings):
    """Flags of `elastickv leader`"""

    to: str = flag("to", NODE_ID, "", "transfer the leadership to this node")
    away_from: str = flag(
        "from", NODE_ID, "", "if this node is the leader, transfer the leadership to the most up-to-date voter"
    )
    max_lag: int = flag(
        "maxLag", integer(least=0, most=10**9), "1000", "how many log entries the new leader may lag behind"
    )
    timeout: float = flag("timeout", duration(least=1), "15s", "how long the transfer may take")


LEADER_USAGE = """\
Usage: elastickv leader [flags]                      show the leader
       elastickv leader --to ID [flags]              transfer the leadership to a node
       elastickv leader --from ID [flags]            transfer the leadership away from a node, before you stop it

"""


def leader(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(LeaderSettings)
    line = read_command_line(arguments, flags)
    if line.wanted:
        show(LEADER_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(LeaderSettings, line.texts, environment)
    if settings.to and settings.away_from:
        raise UsageError("--to and --from cannot be used together")
    secret = use_credentials(settings, "raftDataDir" in line.texts)
    return run(lambda: _transfer(settings, secret, show))


def _transfer(settings: LeaderSettings, secret: str, show: Show) -> int:
    from elastickv.admin.changes import transfer_leadership

    done = transfer_leadership(
        settings.address_texts,
        to=settings.to,
        away_from=settings.away_from,
        max_lag=settings.max_lag,
        timeout=settings.timeout,
        secret=secret,
        dry_run=settings.dry_run,
    )
    texts = "is the leader", "is now the leader", "would become the leader"
    return _show_change(settings, done, done["leader"], texts, show)


# ---- finalize -------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class FinalizeSettings(ChangeSettings):
    """Flags of `elastickv finalize`"""

    timeout: float = flag("timeout", duration(least=1), "15s", "how long the change may take")


FINALIZE_USAGE = """\
Usage: elastickv finalize [flags]

Finalises an upgrade, after all nodes run the new release. Then the cluster uses the new format version, and no node can
go back to the release before. `elastickv status` shows whether there is an upgrade to finalise.

"""


def finalize(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    return subcommand(FinalizeSettings, FINALIZE_USAGE, _finalize, arguments, environment, show)


def _finalize(settings: FinalizeSettings, secret: str, show: Show) -> int:
    from elastickv.admin.changes import finalize_upgrade

    done = finalize_upgrade(settings.address_texts, timeout=settings.timeout, secret=secret, dry_run=settings.dry_run)
    before, version = done["previous"], done["format_version"]
    if not done["changed"]:
        text = f"there is no upgrade to finalise: the cluster uses the format version {version}"
    elif settings.dry_run:
        text = f"the format version would change from {before} to {version}"
    else:
        text = (
            f"the upgrade is finalised: the format version has changed from {before} to {version}, and nodes cannot go "
            "back to the release before"
        )
    show(json.dumps(done, indent=2) if settings.as_json else text)
    return OK


# ---- all -----------------------------------------------------------------------------------------------------------


def _show_change(
    settings: ChangeSettings, done: MemberChange | LeaderChange, node_id: str, texts: tuple[str, str, str], show: Show
) -> int:
    """Show the result. The texts are for a node that was not changed, one that was, and one that would be."""
    text = texts[0] if not done["changed"] else texts[2] if settings.dry_run else texts[1]
    show(json.dumps(done, indent=2) if settings.as_json else f"{node_id} {text}")
    return OK


def use_credentials(settings: TlsClientSettings, given: bool) -> str:
    """Let all following connections use TLS, if the settings say so. Return the cluster secret from the data directory;
    empty when there is none.

    In the image, the environment always names a data directory, so it may be missing unless the flag was `given`.
    """
    from elastickv.admin.client import use_tls

    use_tls(settings)
    data_dir: Path | None = getattr(settings, "data_dir", None)  # not every subcommand has this flag
    if data_dir is None:
        return ""
    file = data_dir / "identity.json"
    try:
        return str(json.loads(file.read_text(encoding="utf-8"))["cluster_secret"])
    except (OSError, ValueError, KeyError) as error:
        if given:
            raise UsageError(f'cannot read the cluster secret from "{file}": {error}') from None
        return ""


def subcommand(
    section: type[S],
    usage: str,
    execute: Callable[[S, str, Show], int],
    arguments: Sequence[str],
    environment: Mapping[str, str],
    show: Show,
) -> int:
    """Run a subcommand that has only flags. `execute` gets its settings and the cluster secret."""
    flags = flags_of(section)
    line = read_command_line(arguments, flags)
    if line.wanted:
        show(usage + flag_lines(flags))
        return OK
    settings = settings_of(section, line.texts, environment)
    secret = use_credentials(settings, "raftDataDir" in line.texts)
    return run(lambda: execute(settings, secret, show))


def run(command: Callable[[], int]) -> int:
    """Run a command that queries or changes the cluster, and write its error to stderr."""
    from elastickv.admin.client import AdminError

    try:
        return command()
    except AdminError as error:
        sys.stderr.write(f"elastickv: {error}\n")
        return FAILED
