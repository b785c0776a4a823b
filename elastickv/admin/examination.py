"""The one list of what needs attention that `doctor`, `top` and the console show.

`status` shows only its first part, `notices`, because the figures of the nodes need the cluster secret.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from elastickv.admin.advice import PROBLEM, WARNING, Notice, notice, warning, with_feasible_remedies
from elastickv.admin.catalog import AWAIT_LEARNER
from elastickv.admin.catching_up import catching_up
from elastickv.admin.client import Report
from elastickv.admin.cluster import learners_of, own_answers, problems, summary
from elastickv.admin.load import Figures, busy
from elastickv.admin.mistakes import undo_notices
from elastickv.admin.notices import notices
from elastickv.admin.playbooks import Playbooks
from elastickv.admin.zones import Zone
from elastickv.config import parse_address
from elastickv.problems import Code, Problem

SLOW_DISK_SECONDS: Final = 0.1
"""Warn when 1 % of the writes to the log take longer."""
SLOW_NETWORK_SECONDS: Final = 0.1
"""Warn when 1 % of the heartbeats are answered later."""
BUSY_CORE: Final = 0.8
"""Warn when a node uses more of a processor core. It cannot use much more than one."""
FREE_MEMORY: Final = 0.1
DISK_WAIT_SHARE: Final = 0.25
"""Warn when requests have waited for the disk for more than this share of each of the last ten minutes."""
_UNTIL_RESTORED: Final = (
    Code.TOO_FEW_VOTERS, Code.EVEN_VOTERS, Code.ZONE_TOO_LARGE, Code.LEADER_ZONE_EMPTY, Code.ARCHIVE_BEHIND,
    Code.BACKUP_OLD, Code.RECENT_DELETION,
)  # fmt: skip
"""The warnings that the rest of a restore resolves, or that have no working remedy before it ends."""


def examine(
    reports: Sequence[Report], figures: Mapping[str, Figures], now: float, playbooks: Playbooks
) -> list[Notice]:
    """Return all notices, the problems first. `figures` are those of the nodes by ID, and `now` is Unix time."""
    own = {report["id"]: figures[report["id"]] for report in own_answers(reports) if figures.get(report["id"])}
    learners = learners_of(summary(reports)["members"])
    more = [*undo_notices(reports, own.values(), now, playbooks), *about_members(reports, playbooks)]
    more += [*about_zones(reports), *about_machines(own, learners)]
    found = notices(reports, problems(reports), now, playbooks) + with_feasible_remedies(more, reports, playbooks)
    if not playbooks.unfinished:
        return found
    restore = warning(Code.RESTORE_UNFINISHED, "a restore or a recovery has not finished")
    others = [other for other in found if other.code not in _UNTIL_RESTORED]
    return sorted([replace(restore, command=playbooks.unfinished), *others], key=lambda each: each.level != PROBLEM)


def about_members(reports: Sequence[Report], playbooks: Playbooks) -> Iterator[Notice]:
    """Yield what is wrong with the choice of the members."""
    members = summary(reports)["members"]
    voters = [member for member in members if member["suffrage"] == "voter"]
    # A learner that is catching up is probably about to vote, so the number of voters calls for no further change.
    is_growing = bool(learners_of(members) & catching_up(reports, members).keys())
    if 0 < len(voters) < 3:
        text = "the cluster does not tolerate the loss of any node"
        ways = AWAIT_LEARNER if is_growing else None
        yield notice(WARNING, Problem(Code.TOO_FEW_VOTERS, text), playbooks, ways)
    elif voters and len(voters) % 2 == 0 and not is_growing:
        text = f"{len(voters)} voters tolerate no more failures than {len(voters) - 1} voters"
        yield warning(Code.EVEN_VOTERS, text, "", playbooks)
    addresses = [parse_address(member["address"]) for member in voters]
    for host, count in Counter(address.host for address in addresses if not address.loopback).items():
        if count > 1:
            yield warning(Code.SAME_MACHINE, f"{count} nodes run on the same machine: {host}")
    versions = {report["version"] for report in own_answers(reports)}
    if len(versions) > 1:
        text = f"the nodes run different releases: {', '.join(sorted(versions))}"
        yield warning(Code.MIXED_RELEASES, text, "", playbooks)


def about_zones(reports: Sequence[Report]) -> Iterator[Notice]:
    """Yield what is wrong with the zones. That all voters are in one zone is a choice, and needs no warning."""
    facts = summary(reports)
    zones: list[Zone] = facts["zones"]
    placed = {node for zone in zones for node in zone["voters"] + zone["learners"]}
    voting = [zone for zone in zones if zone["voters"]]
    if zones and (lacking := [member["id"] for member in facts["members"] if member["id"] not in placed]):
        yield warning(Code.ZONE_UNKNOWN, f"the zone of {', '.join(lacking)} is not known")
    elif len(voting) > 1:
        for zone in voting:
            if not zone["survives_loss_when_healthy"]:
                text = f"the cluster does not survive the loss of zone {zone['name']}, which has too many of the voters"
                yield warning(Code.ZONE_TOO_LARGE, text)
    members = {member["id"] for member in facts["members"]}
    lists: dict[tuple[str, ...], list[str]] = {}
    for report in own_answers(reports):
        if report["id"] in members:
            lists.setdefault(tuple(report.get("leader_zones", ())), []).append(report["id"])
    if len(lists) > 1:
        zones_by_node = "; ".join(
            f"{','.join(names) or 'none'} on {', '.join(nodes)}" for names, nodes in lists.items()
        )
        yield warning(Code.LEADER_ZONES_DIFFER, f"the nodes have different --leaderZones: {zones_by_node}")
    known = [zone["name"] for zone in zones]
    for name in sorted({name for names in lists for name in names} - set(known)):
        text = f"--leaderZones names the zone {name}, in which there is no member"
        yield warning(Code.LEADER_ZONE_EMPTY, text, zones=", ".join(known) or "none")


def about_machines(figures: Mapping[str, Mapping[str, Any]], learners: Collection[str] = ()) -> Iterator[Notice]:
    """Yield what is wrong with the machines, from the figures of each node by ID. Learners may be far away."""
    for node_id, node in figures.items():
        if (seconds := node["log_sync_p99"]) > SLOW_DISK_SECONDS:
            text = f"the disk of {node_id} is slow: 1 % of the writes to its log took more than {1000 * seconds:.0f} ms"
            yield warning(Code.SLOW_DISK, text, node_id)
        for member, seconds in node["round_trip_p99"].items():
            if seconds > SLOW_NETWORK_SECONDS and member not in learners:
                text = f"{member} answered 1 % of the heartbeats after more than {1000 * seconds:.0f} ms"
                yield warning(Code.SLOW_NETWORK, text, member)
        total, free = node["memory_bytes"], node["memory_free_bytes"]
        where = "container" if node.get("memory_limited") else "machine"
        if free < FREE_MEMORY * total:
            text = f"the {where} of {node_id} has only {free / 1e6:,.0f} MB of free memory"
            yield warning(Code.LITTLE_MEMORY, text, node_id)
        share = node.get("lasting_disk_wait_share", 0)
        # More memory does not help if the data fit into the page cache, or if that is still filling after a start.
        if share > DISK_WAIT_SHARE and min(node["data_bytes"], node["disk_read_bytes"]) > free:
            text = (
                f"{node_id} needs more memory: requests wait for the disk {100 * share:.0f} % of the time; it has "
                f"{node['data_bytes'] / 1e6:,.0f} MB of data, and its {where} has {total / 1e6:,.0f} MB of memory"
            )
            yield warning(Code.WAITS_FOR_DISK, text, node_id)
        if (used := busy(node)) > BUSY_CORE:
            text = f"{node_id} uses {100 * used:.0f} % of a processor core, and cannot use much more"
            yield warning(Code.BUSY, text, node_id)
