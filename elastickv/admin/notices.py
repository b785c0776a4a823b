"""What needs attention in a cluster, and what to do about it.

A *problem* makes the exit code of `elastickv status` 1; a *warning* does not. `catalog` has the advice for each.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Final

from elastickv.admin.advice import PROBLEM, WARNING, Alternative, Notice, notice, warning, with_feasible_remedies
from elastickv.admin.catalog import CATALOG, NO_DELETES, SILENT_STRANGER, START, STILL_HEARD, VOTERS_APART, Way
from elastickv.admin.catching_up import catching_up
from elastickv.admin.client import Report
from elastickv.admin.cluster import leader_of, learners_of, lost_data, own_answers, stuck_members, summary, upgrade_of
from elastickv.admin.hidden_space import with_hidden_space
from elastickv.admin.link_faults import LinkFaults, remedy_for
from elastickv.admin.other_clusters import strangers, two_clusters
from elastickv.admin.playbooks import PLAIN, Playbooks
from elastickv.observability.texts import age_text, difference_text
from elastickv.problems import Code, Problem

BACKUP_SECONDS: Final = 2 * 86400
"""Warn when the newest verified backup is older than this. The playbook verifies one every night."""
ARCHIVE_SECONDS: Final = 120
"""Warn when the archive is older than this. NFS needs 90 seconds to release the lock of a dead machine."""
FREE_DISK: Final = 0.1
"""Warn when a smaller part of the disk is free."""
NEW_ENTRIES: Final = 10_000
"""A cluster with fewer log entries is new, and may do without a backup."""
REPAIRS: Final = 3
"""Ask for a new disk when a node has needed this many repairs in 30 days."""
LAG_ENTRIES: Final = 10_000
"""Warn when a node lags by more than this many entries."""
LAG_SECONDS: Final = 30
"""Warn when a node lacks an entry that is older than this."""


def notice_lines(found: Sequence[Notice]) -> list[str]:
    """Format notices for a terminal."""
    lines = []
    for finding in found:
        lines.append(f"{finding.level}: {finding.text}")
        for way in (Alternative(finding.remedy, finding.command), *finding.alternatives):
            lines += [f"  {line}" for line in (way.remedy, way.command) if line]
    return lines


def notices(
    reports: Sequence[Report], problems: Sequence[Problem], now: float, playbooks: Playbooks = PLAIN
) -> list[Notice]:
    """Return all notices about a cluster, the most important first. `problems` are those of `cluster.problems`, and
    `now` is Unix time."""
    answers = own_answers(reports)
    links = LinkFaults([report for report in reports if not report.get("other_cluster")])
    split = [problem for problem in problems if problem.code is Code.TWO_CLUSTERS]
    found = [_problem(problem, reports, links, playbooks) for problem in problems if problem not in split]
    found += strangers(reports, playbooks)
    named = {fault for problem in problems for fault in links.named_by(problem)}
    for fault in links.between_running_nodes():
        if fault not in named:
            found.append(notice(WARNING, Problem(Code.LINK_FAULT, str(fault)), ways=[Way(remedy_for([fault]))]))
    leader = leader_of(reports)
    found += _time(leader, playbooks) + _of_nodes(answers, leader, playbooks)
    if any(finding.code in (Code.MOVED, Code.MEMBER_ELSEWHERE) for finding in found):
        # Nodes that seem to be down may run at other addresses. The notice about these has the remedy.
        found = [
            replace(finding, remedy="", command="", alternatives=()) if START in finding.command else finding
            for finding in found
        ]
    found += _comparison(answers) + _repairs(answers, playbooks)
    found = [with_hidden_space(finding, answers) for finding in found + _space(answers)]
    found += _certificates(answers, now, playbooks)
    found += _lags(reports, problems)
    if upgrade := upgrade_of(reports):
        found.append(notice(WARNING, upgrade, playbooks))
    found += (
        _archive(answers, now, playbooks) + _unprotected_archives(answers) + _failed_backups(answers, now, playbooks)
    )
    found += _backup(answers, now, playbooks)
    return [two_clusters(problem, reports, playbooks) for problem in split] + with_feasible_remedies(
        found, reports, playbooks
    )


def _problem(problem: Problem, reports: Sequence[Report], links: LinkFaults, playbooks: Playbooks) -> Notice:
    """Return the notice for a problem, with the advice for the case of the catalog that applies."""
    code, node = problem.code, problem.node
    members = [member["id"] for member in summary(reports)["members"]]
    if code is Code.NODE_SILENT and members and node not in members:
        outside = [report["id"] for report in reports if not report["reachable"] and report["id"] not in members]
        return notice(PROBLEM, problem, playbooks, SILENT_STRANGER, outside)
    if code is Code.AMNESIAC:  # the playbook refuses to replace only some of them
        return notice(PROBLEM, problem, playbooks, replaced=lost_data(reports))
    if code is Code.DISK_FULL and not _can_commit_deletes(reports):
        return notice(PROBLEM, problem, ways=NO_DELETES)
    if faults := links.named_by(problem):
        if code is Code.NODE_SILENT:
            problem = Problem(code, "; ".join((problem, *map(str, faults))), node)
        return notice(PROBLEM, problem, ways=[Way(remedy_for(faults))])
    if code is Code.NODE_SILENT and node in links.running:
        return notice(PROBLEM, problem, ways=STILL_HEARD)
    if code is Code.NO_LEADER and links.all and not any(links.seems_stopped(report["id"]) for report in reports):
        return notice(PROBLEM, problem, playbooks, (VOTERS_APART, *CATALOG[code].ways[1:]))
    return notice(PROBLEM, problem, playbooks)


def _can_commit_deletes(reports: Sequence[Report]) -> bool:
    """Whether a majority is left without the voters whose disks refuse all writes, if there are such voters."""
    refusing = {report["id"] for report in own_answers(reports) if report.get("disk_refuses_writes")}
    facts = summary(reports)
    writing = set(facts["intact"]) - learners_of(facts["members"]) - refusing
    return not refusing or len(writing) >= facts["quorum"]


def _lags(reports: Sequence[Report], problems: Sequence[Problem]) -> list[Notice]:
    """Return a warning for each member that is far behind, unless a problem says so."""
    leader = leader_of(reports)
    if leader is None:
        return []
    behind = catching_up(reports, leader["members"])
    reported = {problem.node for problem in problems if problem.code is Code.CATCHING_UP}
    found = []
    for report in own_answers(reports):
        node_id, seconds = report["id"], report.get("lag_seconds") or 0
        if node_id in stuck_members(reports) or (node_id in behind and node_id in reported):
            continue
        if node_id in behind:
            found.append(warning(Code.CATCHING_UP, f"{node_id} is catching up: {behind[node_id]}", node_id))
        elif (report["lag"] or 0) > LAG_ENTRIES or seconds > LAG_SECONDS:
            text = f"{node_id} has not applied the last {report['lag']:,} entries of the log yet"
            text += f", and is {age_text(seconds)} behind" if seconds > LAG_SECONDS else ""
            found.append(warning(Code.LAGGING, text, node_id))
    return found


def _of_nodes(answers: Sequence[Report], leader: Report | None, playbooks: Playbooks) -> list[Notice]:
    """Return the warnings that the nodes report, each with the IDs of all nodes that report it."""
    right_clocks = leader.get("agreeing_clocks", ()) if leader else ()
    reporting: dict[tuple[Code, str], list[str]] = {}
    for report in answers:
        for code, text in zip(map(Code, report["warning_codes"]), report.get("warnings", ()), strict=True):
            if not (code is Code.WRONG_CLOCK and report["id"] in right_clocks):
                reporting.setdefault((code, text), []).append(report["id"])
    return [
        warning(code, f"{', '.join(nodes)}: {text}", nodes[0] if len(nodes) == 1 else "", playbooks)
        for (code, text), nodes in reporting.items()
    ]


def _time(leader: Report | None, playbooks: Playbooks) -> list[Notice]:
    if not leader or not (error := leader.get("time_error_seconds")):
        return []
    members = leader["agreeing_clocks"]
    several = len(members) > 1
    text = (
        f"the cluster time is {difference_text(error)} {'ahead of' if error > 0 else 'behind'} the "
        f"clock{'s' * several} of {', '.join(members)}{', which agree' * several}"
    )
    clocks_are, them = ("these clocks are", "them") if several else ("this clock is", "it")
    return [warning(Code.WRONG_CLUSTER_TIME, text, "", playbooks, clocks_are=clocks_are, them=them)]


def _comparison(answers: Sequence[Report]) -> list[Notice]:
    leader = leader_of(answers)
    if leader and (digests := leader.get("disputed_digests")):
        digests_text = ", ".join(f"{member} {digest[:8]}" for member, digest in sorted(digests.items()))
        return [warning(Code.DATA_DISPUTED, f"the data of the members differ, and no majority agrees: {digests_text}")]
    if leader and leader.get("comparison_overdue"):
        return [warning(Code.COMPARISON_OVERDUE, "the regular comparison of the data is overdue")]
    return []


def _repairs(answers: Sequence[Report], playbooks: Playbooks) -> list[Notice]:
    return [
        warning(
            Code.MANY_REPAIRS,
            f"{report['id']} has needed {report['recent_repairs']} repairs in 30 days",
            report["id"],
            playbooks,
        )
        for report in answers
        if report.get("recent_repairs", 0) >= REPAIRS
    ]


def _space(answers: Sequence[Report]) -> list[Notice]:
    return [
        warning(
            Code.LITTLE_SPACE,
            f"{report['id']} has {report['disk_free_bytes'] / 1e9:.1f} GB of free disk space, "
            f"{100 * report['disk_free_bytes'] // report['disk_bytes']} % of the disk",
            report["id"],
        )
        for report in answers
        if report.get("disk_free_bytes", 0) < FREE_DISK * report.get("disk_bytes", 0) and not report["problem"]
    ]


def _certificates(answers: Sequence[Report], now: float, playbooks: Playbooks) -> list[Notice]:
    found = []
    for report in answers:
        expires, due = report.get("certificate_expires"), report.get("certificate_renewal_due")
        if expires and due and now > due:
            when = f"expires in {_days(expires - now)}" if expires > now else "has expired"
            if authority := report.get("certificate_authority"):
                text = f'the certificate of the CA "{authority}" in the chain of {report["id"]} {when}'
                found.append(warning(Code.AUTHORITY_EXPIRES, text, report["id"]))
            else:
                text = f"the certificate of {report['id']} {when}"
                found.append(warning(Code.CERTIFICATE_EXPIRES, text, report["id"], playbooks))
    return found


def archived_until(reports: Sequence[Report]) -> float | None:
    """Return the newest time that the archive can restore; None when no node knows of an archive."""
    return max(
        (until for report in own_answers(reports) if (until := report.get("archive_restorable")) is not None),
        default=None,
    )


def _archive(answers: Sequence[Report], now: float, playbooks: Playbooks) -> list[Notice]:
    until = archived_until(answers)
    if until is None or now - until < ARCHIVE_SECONDS:
        return []
    text = (
        f"the archive cannot restore the last {age_text(now - until)}"
        if until
        else "the archive cannot restore anything before its first backup is complete"
    )
    newest = max(answers, key=lambda report: report["applied_index"])
    for last in newest.get("archivers", {}).values():
        if last["problem"]:
            text += f"; on {last['machine']}: {last['problem']}"
        elif last["machine"]:
            text += f"; {last['machine']} has last reported {age_text(last['age_seconds'])} ago"
    return [warning(Code.ARCHIVE_BEHIND, text, "", playbooks, container=playbooks.container or "elastickv")]


def _unprotected_archives(answers: Sequence[Report]) -> list[Notice]:
    newest = max(answers, key=lambda report: report["applied_index"], default=None)
    return [
        warning(Code.ARCHIVE_UNPROTECTED, f"Object Lock does not protect the archive: {reason}")
        for last in (newest.get("archivers", {}) if newest else {}).values()
        if (reason := last.get("unprotected"))
    ]


def _failed_backups(answers: Sequence[Report], now: float, playbooks: Playbooks) -> list[Notice]:
    newest = max(answers, key=lambda report: report["applied_index"], default=None)
    return [
        warning(
            Code.BACKUP_FAILED,
            f"the last attempt to {task} a backup failed {age_text(now - failure['time'])} ago: {failure['reason']}",
            playbooks=playbooks,
            task=task,
        )
        for task, failure in (newest.get("backup_failures", {}) if newest else {}).items()
    ]


def _backup(answers: Sequence[Report], now: float, playbooks: Playbooks) -> list[Notice]:
    known = [made for report in answers if (made := report.get("backup_verified")) is not None]
    if not known or now - max(known) < BACKUP_SECONDS:
        return []
    if not max(known) and all(report["applied_index"] < NEW_ENTRIES for report in answers):
        return []
    text = (
        f"the newest verified backup is {_days(now - max(known))} old" if max(known) else "no backup was verified yet"
    )
    return [warning(Code.BACKUP_OLD, text, "", playbooks)]


def _days(seconds: float) -> str:
    days = timedelta(seconds=seconds).days
    return f"{days} day{'' if days == 1 else 's'}"
