"""What needs attention in a cluster, and what to do about it.

A *problem* makes the exit code of `elastickv status` 1; a *warning* does not. The commands use the playbooks, because
these work from one place for all machines. docs/troubleshooting.md has more.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Final

from elastickv.admin.advice import PROBLEM, WARNING, Alternative, Notice, workable
from elastickv.admin.client import Report
from elastickv.admin.cluster import leader_of, lost_data, own_answers, stuck_members, summary, upgrade_of
from elastickv.admin.link_faults import LinkFaults, remedy_for
from elastickv.admin.other_clusters import strangers, two_clusters
from elastickv.admin.playbooks import PLAIN, Playbooks

CERTIFICATE_SECONDS: Final = 14 * 86400
"""Warn when a certificate is valid for less than this. The playbook renews it from 45 days on."""
BACKUP_SECONDS: Final = 2 * 86400
"""Warn when the newest verified backup is older than this. The playbook verifies one every night."""
ARCHIVE_SECONDS: Final = 120
"""Warn when the archive is older than this. NFS needs 90 seconds to release the lock of a dead machine."""
FREE_DISK: Final = 0.1
"""Warn when a smaller part of the disk is free."""
NEW_ENTRIES: Final = 10_000
"""A cluster with fewer log entries is new, and may do without a backup."""
REPAIRS: Final = 3
"""Ask for a new disk when a node has needed so many repairs in 30 days."""
LAG_ENTRIES: Final = 10_000
"""Warn when a node has not applied more entries than this."""
LAG_SECONDS: Final = 30
"""Or when it lacks an entry that is older than this."""


_UNITS: Final = ((2 * 86400, 86400, "days"), (7200, 3600, "hours"), (120, 60, "minutes"))
_PLAYBOOK: Final = "elastickv.cluster."
_START: Final = f"{_PLAYBOOK}start"
_REPLACE: Final = f"{_PLAYBOOK}scale -e elastickv_replace={{host}}"
_SILENT: Final = r"(?P<node>\S+) at \S+ does not answer: "
_AMNESIAC: Final = r"(?P<node>\S+) reports: amnesiac: "
_NO_LEADER: Final = r"there is no leader$"
_RECOVERY: Final = "this compares the remaining nodes, the archive and the backups, and proposes the newest."
_CLOCK: Final = "clock: "
_MOVED: Final = re.compile(r" runs at \S+, but the cluster knows it at ")

REMEDIES: Final[tuple[tuple[str, str, str, *tuple[tuple[str, str], ...]], ...]] = (
    (
        _SILENT,
        "Start the node.",
        f"{_START} --limit {{host}}",
        ("If it has lost its data, or a new machine has its name in the inventory, replace it.", _REPLACE),
        (
            "If its machine is lost for ever, delete it from the inventory and remove it. This also adds a host with a "
            "new name that has taken its place there.",
            f"{_PLAYBOOK}scale -e elastickv_remove={{node}}",
        ),
    ),
    (
        _NO_LEADER,
        "A majority of the voters must run and reach each other. Start the missing nodes.",
        _START,
        (f"If most machines are lost for ever, {_RECOVERY}", f"{_PLAYBOOK}recover"),
    ),
    (r"the leader \S+ does not answer$", "The other nodes elect a new leader within seconds.", ""),
    (
        _AMNESIAC,
        "Replace the node: it receives all data again.",
        _REPLACE,
    ),
    (
        r"\S+ reports: damaged: ",
        "The node repairs itself if a sound majority runs, and its disk has room for a second copy of the data. Stop "
        "no other node meanwhile.",
        "",
        (
            f"If no sound majority is left, {_RECOVERY}",
            f"{_PLAYBOOK}recover",
        ),
        (
            "If this is the last copy and there is no backup, stop the node, and keep its sound records with "
            "`elastickv recover --discardDamaged`.",
            "",
        ),
    ),
    (
        r"(?P<node>\S+) reports: disk broken: ",
        "Check the disk and the kernel's log. Repair the file system, and restart the node.",
        "",
        ("If it needs a new disk, replace the node afterwards.", _REPLACE),
    ),
    (
        r"\S+ reports: (disk full: |the disk refused )",
        "Delete data, or enlarge the disk. The node accepts data again without a restart.",
        "",
    ),
    (
        r"\S+ cannot catch up: the leader \S+ has no space for a snapshot",
        "The state of the leader grows by what is written during the transfer. Enlarge its disk, or transfer the "
        "leadership to a node with more space. The member then catches up by itself.",
        "",
    ),
    (
        r"\S+ cannot catch up: it has no space for the snapshot",
        "The disk of the member is too small for the data, or it may not delete its old state yet. Enlarge its disk, "
        "or do what the message says. It then catches up by itself.",
        "",
    ),
    (
        r"\S+ cannot catch up: the leader \S+ cannot create a snapshot",
        "Check the disk of the leader, or transfer the leadership to another node.",
        "",
    ),
    (
        r"\S+ cannot catch up: ",
        "Read the log of the member, and check its disk and the network between it and the leader. It catches up by "
        "itself when the cause is gone.",
        "",
    ),
    (
        r"\S+ reports: this node has deleted its old state",
        "Wait for the snapshot, and stop no other node meanwhile.",
        "",
    ),
    (
        r"\S+ reports: disk stalled: ",
        "Check the disk and the kernel's log. The node recovers by itself when the write ends.",
        "",
    ),
    (r"\S+ reports: moved: ", "docs/members.md describes these cases under 'Move a node to another address'.", ""),
    (
        r"\S+ reports: diverged: ",
        "Copy its data directory, because it may have writes that the other nodes have lost. Then replace the node, "
        "or recover the cluster from it.",
        "",
    ),
    (r"\S+ reports: waiting for a majority of the ", "Start the other nodes of the new cluster.", _START),
    (r"(?P<node>\S+) reports: removed: ", "Stop the node, or add it again.", f"{_PLAYBOOK}scale"),
    (
        r"\S+ reports: wrong_version: ",
        "Start the node with the release that the message names.",
        f"{_PLAYBOOK}site",
    ),
    (r"\S+ reports: wrong_cluster: ", "Correct the addresses, or the data directory of the node.", ""),
    (r"(?P<node>\S+) does not belong to a cluster yet$", "Add the node.", f"{_PLAYBOOK}scale"),
    (r"\S+ is not ready: ", "Clients should use the other nodes. If this lasts, read the log of the node.", ""),
    (_CLOCK, "Synchronize it (NTP).", "timedatectl set-ntp true"),
    (
        r"passwords and data are sent without encryption, ",
        "Set `elastickv_tls: true` in the inventory, and run this command. When all clients use TLS, run it again "
        "without -e.",
        f"{_PLAYBOOK}site -e elastickv_tls_required=false",
    ),
    (
        r"clients need credentials for ",
        "Set what is missing in the inventory, even for an API that nobody uses: `elastickv_redis_password`, "
        "`elastickv_dynamo_credentials` and `elastickv_grpc_tokens`. Give it to the clients, and run this command.",
        f"{_PLAYBOOK}site",
    ),
    (
        r"the cluster secret can be calculated ",
        "Stop all nodes, write the same random text to the file cluster-secret in each data directory, and start them.",
        "openssl rand -hex 32",
    ),
)
"""What to do about a problem or warning whose text begins like this: the remedy, its command, and alternatives."""


def notice(level: str, text: str, nodes: Sequence[str] = (), playbooks: Playbooks = PLAIN) -> Notice:
    """Add the remedy to the text. `nodes` have reported it, if it does not name the node itself."""
    shown = f"{', '.join(nodes)}: {text}" if nodes else text
    for pattern, remedy, command, *others in REMEDIES:
        if found := re.match(pattern, text):
            node = found.groupdict().get("node", "")
            alternatives = tuple(Alternative(when, _complete(other, node, playbooks)) for when, other in others)
            return Notice(level, shown, remedy, _complete(command, node, playbooks), alternatives)
    return Notice(level, shown)


def _complete(command: str, node: str, playbooks: Playbooks) -> str:
    if not command.startswith(_PLAYBOOK):
        return command
    playbook, _, options = command.removeprefix(_PLAYBOOK).partition(" ")
    return playbooks.command(playbook, options, node)


def notice_lines(found: Sequence[Notice]) -> list[str]:
    """Format notices for a terminal."""
    lines = []
    for each in found:
        lines.append(f"{each.level}: {each.text}")
        for way in (Alternative(each.remedy, each.command), *each.alternatives):
            lines += [f"  {line}" for line in (way.remedy, way.command) if line]
    return lines


def notices(
    reports: Sequence[Report], problems: Sequence[str], now: float, playbooks: Playbooks = PLAIN
) -> list[Notice]:
    """Return all notices about a cluster, the most important first. `problems` are those of `cluster.problems`, and
    `now` is Unix time."""
    answers = own_answers(reports)
    links = LinkFaults([report for report in reports if not report.get("other_cluster")])
    split = [text for text in problems if text.startswith("more than one cluster: ")]
    found = [_problem(text, reports, links, playbooks) for text in problems if text not in split]
    found += strangers(reports, playbooks)
    unnamed = [fault for fault in links.between_running_nodes() if not any(str(fault) in each.text for each in found)]
    found += [Notice(WARNING, str(fault), remedy_for([fault])) for fault in unnamed]
    leader = leader_of(reports)
    right_clocks = leader.get("agreeing_clocks", ()) if leader else ()
    found += _time(leader, playbooks)
    by_text: dict[str, list[str]] = {}
    for report in answers:
        for text in report.get("warnings", ()):
            if not (text.startswith(_CLOCK) and report["id"] in right_clocks):
                by_text.setdefault(text, []).append(report["id"])
    found += [notice(WARNING, text, nodes, playbooks) for text, nodes in by_text.items()]
    if any(_MOVED.search(each.text) for each in found):
        # Nodes that seem to be down may run at other addresses. The notice about these has the remedy.
        found = [Notice(each.level, each.text) if _START in each.command else each for each in found]
    found += _comparison(answers) + _repairs(answers, playbooks)
    found += _space(answers)
    found += _certificates(answers, now, playbooks)
    for report in answers if leader else ():
        seconds = report.get("lag_seconds") or 0
        if ((report["lag"] or 0) > LAG_ENTRIES or seconds > LAG_SECONDS) and report["id"] not in stuck_members(reports):
            text = f"{report['id']} has not applied the last {report['lag']:,} entries of the log yet"
            text += f", and is {age_text(seconds)} behind" if seconds > LAG_SECONDS else ""
            found.append(Notice(WARNING, text, "It catches up by itself, unless its disk or network is too slow."))
    upgrade = upgrade_of(reports)
    if upgrade:
        found.append(Notice(WARNING, upgrade, command="" if "cannot" in upgrade else playbooks.tool("finalize")))
    found += _archive(answers, now, playbooks) + _failed_backups(answers, now, playbooks)
    found += _backup(answers, now, playbooks)
    return [two_clusters(text, reports, playbooks) for text in split] + workable(found, reports, playbooks)


def _problem(text: str, reports: Sequence[Report], links: LinkFaults, playbooks: Playbooks) -> Notice:
    found = notice(PROBLEM, text, (), playbooks)
    members = [member["id"] for member in summary(reports)["members"]]
    if (silent := re.match(_SILENT, text)) and members and silent["node"] not in members:
        remedy = (
            "It is not a member. If it has the data of a former cluster, do not start it, and keep clients from it."
        )
        take_back = "When its machine can be reached, this adds it. The data of a former cluster are moved aside."
        outside = [report["id"] for report in reports if not report["reachable"] and report["id"] not in members]
        return Notice(PROBLEM, text, remedy, "", (Alternative(take_back, playbooks.replace(outside)),))
    if re.match(_AMNESIAC, text):  # the playbook refuses to replace only some of them
        return replace(found, command=playbooks.replace(lost_data(reports)))
    return _with_cause(found, reports, links)


def _with_cause(problem: Notice, reports: Sequence[Report], links: LinkFaults) -> Notice:
    """Replace the remedy if the cause is in the network."""
    if silent := re.match(_SILENT, problem.text):
        if faults := links.hiding(silent["node"]):
            return Notice(PROBLEM, "; ".join((problem.text, *map(str, faults))), remedy_for(faults))
        if silent["node"] in links.running:
            remedy = "Other nodes still hear it. Check the network, the firewall and TLS between this machine and it."
            return Notice(PROBLEM, problem.text, remedy)
    elif re.match(_NO_LEADER, problem.text) and links.all:
        if not any(links.seems_stopped(report["id"]) for report in reports):
            remedy = "A majority of the voters must reach each other. The other messages say what prevents this."
            return replace(problem, remedy=remedy, command="")
    elif faults := [fault for fault in links.all if str(fault) in problem.text]:
        return replace(problem, remedy=remedy_for(faults))
    return problem


def _time(leader: Report | None, playbooks: Playbooks) -> list[Notice]:
    if not leader or not (error := leader.get("time_error_seconds")):
        return []
    members = leader["agreeing_clocks"]
    several = len(members) > 1
    text = (
        f"the cluster time is {difference_text(error)} {'ahead of' if error > 0 else 'behind'} the "
        f"clock{'s' * several} of {', '.join(members)}{', which agree' * several}"
    )
    remedy = f"If {'these clocks are' if several else 'this clock is'} right, correct the cluster time."
    otherwise = Alternative(f"Otherwise synchronize {'them' if several else 'it'} (NTP).", "")
    return [Notice(WARNING, text, remedy, playbooks.tool("correct-time"), (otherwise,))]


def difference_text(seconds: float) -> str:
    """Unlike `age_text`, this rounds."""
    seconds = abs(seconds)
    size, unit = next(((size, unit) for least, size, unit in _UNITS if seconds >= least), (1, "s"))
    return f"{seconds / size:.1f} {unit}"


def _comparison(answers: Sequence[Report]) -> list[Notice]:
    leader = leader_of(answers)
    if leader and (digests := leader.get("disputed_digests")):
        each = ", ".join(f"{member} {digest[:8]}" for member, digest in sorted(digests.items()))
        remedy = (
            "If a voter is missing in this list, start it or wait for its result. Otherwise no node can tell which "
            "copy is right: docs/runbooks.md has the steps under ElastickvDataDiffer."
        )
        return [Notice(WARNING, f"the data of the members differ, and no majority agrees: {each}", remedy)]
    if leader and leader.get("comparison_overdue"):
        remedy = "Every member must run and complete it. Their logs say why they do not."
        return [Notice(WARNING, "the regular comparison of the data is overdue", remedy)]
    return []


def _repairs(answers: Sequence[Report], playbooks: Playbooks) -> list[Notice]:
    return [
        Notice(
            WARNING,
            f"{report['id']} has needed {report['recent_repairs']} repairs in 30 days",
            "Give its machine a new disk, and test its memory. Then replace the node.",
            _complete(_REPLACE, report["id"], playbooks),
        )
        for report in answers
        if report.get("recent_repairs", 0) >= REPAIRS
    ]


def _space(answers: Sequence[Report]) -> list[Notice]:
    return [
        Notice(
            WARNING,
            f"{report['id']} has {report['disk_free_bytes'] / 1e9:.1f} GB of free disk space, "
            f"{100 * report['disk_free_bytes'] // report['disk_bytes']} % of the disk",
            "Delete data, or enlarge the disk.",
        )
        for report in answers
        if report.get("disk_free_bytes", 0) < FREE_DISK * report.get("disk_bytes", 0) and not report["problem"]
    ]


def _certificates(answers: Sequence[Report], now: float, playbooks: Playbooks) -> list[Notice]:
    found = []
    for report in answers:
        expires = report.get("certificate_expires")
        if expires and expires - now < CERTIFICATE_SECONDS:
            when = f"expires in {_days(expires - now)}" if expires > now else "has expired"
            if authority := report.get("certificate_authority"):
                text = f'the certificate of the authority "{authority}" in the chain of {report["id"]} {when}'
                found.append(Notice(WARNING, text, "Renew or replace the authority, as docs/tls.md describes."))
            else:
                text = f"the certificate of {report['id']} {when}"
                found.append(Notice(WARNING, text, command=playbooks.command("certificates")))
    return found


def archived_until(reports: Sequence[Report]) -> float | None:
    """Return the newest time that the archive can restore; None when no node knows of an archive."""
    return max(
        (until for report in own_answers(reports) if (until := report.get("archive_restorable")) is not None),
        default=None,
    )


def age_text(seconds: float) -> str:
    return next(
        (f"{seconds // size:.0f} {unit}" for least, size, unit in _UNITS if seconds >= least),
        f"{max(seconds, 0):.0f} s",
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
    log = f"docker logs --tail 20 {playbooks.container or 'elastickv'}-archive"
    forget = Alternative(
        "If the cluster is no longer meant to have an archive, say so.", playbooks.tool("archive --forget")
    )
    return [Notice(WARNING, text, "Its log says why.", log, (forget,))]


def _failed_backups(answers: Sequence[Report], now: float, playbooks: Playbooks) -> list[Notice]:
    newest = max(answers, key=lambda report: report["applied_index"], default=None)
    return [
        Notice(
            WARNING,
            f"the last attempt to {task} a backup failed {age_text(now - failure['time'])} ago: {failure['reason']}",
            "Read the log on the machine that has tried it, and remove the cause.",
            f"journalctl -u elastickv-backup-{task} --since -2d",
            (
                Alternative(
                    "Then try it again there, or wait for its timer.", f"systemctl start elastickv-backup-{task}"
                ),
            ),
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
    return [Notice(WARNING, text, command=playbooks.command("backup"))]


def _days(seconds: float) -> str:
    days = timedelta(seconds=seconds).days
    return f"{days} day{'' if days == 1 else 's'}"
