"""`elastickv status`: shows the status of every member, and whether the cluster is healthy."""

from __future__ import annotations

import dataclasses
import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from elastickv.config import BOOLEAN, MEMBERS, NODE_IDS, Member, UsageError, duration, flag
from elastickv.observability.texts import age_text
from elastickv.problems import Code
from elastickv.tools.frame import FAILED, OK, Action, Call, Tool
from elastickv.tools.progress_bar import showing
from elastickv.tools.settings import ProtectedSettings

if TYPE_CHECKING:
    from elastickv.admin.client import Report


@dataclass(frozen=True, slots=True)
class StatusSettings(ProtectedSettings):
    """Flags of `elastickv status`"""

    timeout: float = flag("timeout", duration(least=0.01, most=3600), "3s", "how long to wait for each node")
    nodes: tuple[Member, ...] = flag(
        "nodes",
        MEMBERS,
        "",
        "the nodes that the cluster should have, which are queried instead of --address; every difference between "
        "this list and the actual members is a problem",
    )
    learners: tuple[str, ...] = flag(
        "learners", NODE_IDS, "", "the nodes in --nodes that should be learners; the others should be voters"
    )
    absent: tuple[str, ...] = flag(
        "absent", NODE_IDS, "", "nodes that are not checked, because they are dead or were stopped on purpose"
    )
    wait: float = flag(
        "wait",
        duration(least=0),
        "0s",
        "how long to wait until the cluster is healthy and every node has applied all entries that were committed "
        "when the command began",
    )
    stable: float = flag(
        "stable", duration(least=0), "2s", "with --wait: how long the leader and the term must not change"
    )
    digest: bool = flag(
        "digest",
        BOOLEAN,
        "false",
        "compare all keys and values of the nodes, which reads all their data and may take as long as it makes "
        "progress; clients may write meanwhile. The result shows the number of Redis keys, and the number of stored "
        "records, which is higher when large keys are split",
    )


USAGE = """\
Usage: elastickv status [flags]

Asks a node for the members of the cluster and shows the status of each member. The exit code is 0 when the cluster is
healthy: there is one leader, and every member answers, follows that leader and is ready. Otherwise it is 1.

"""


def _status(call: Call[StatusSettings]) -> int:
    from elastickv.admin.catching_up import work_lines
    from elastickv.admin.cluster import (
        ask_expected,
        ask_members,
        compare_data,
        own_answers,
        problems,
        summary,
        table,
        upgrade_of,
        wait_until_healthy,
    )
    from elastickv.admin.integrity import integrity_lines, integrity_summary
    from elastickv.admin.notices import archived_until, notice_lines, notices
    from elastickv.admin.playbooks import read_playbooks
    from elastickv.admin.watching import Watcher
    from elastickv.admin.zones import zone_lines

    settings, show = call.settings, call.show
    if "address" in call.given and settings.nodes:
        raise UsageError("--address and --nodes cannot be used together: the expected nodes are queried")
    if unknown := sorted(set(settings.learners) - {member.id for member in settings.nodes}):
        raise UsageError(f"--learners names {', '.join(unknown)}, but --nodes does not")
    if "wait" not in call.given:
        call.warn_unused("without --wait", "stable")
    secret = call.use_credentials()
    expected = {member.id: str(member.address) for member in settings.nodes} or None

    def look() -> list[Report]:
        if expected:
            return ask_expected(expected, settings.timeout)
        return ask_members(settings.address_texts, settings.timeout)

    if settings.wait:
        reports, wrong = wait_until_healthy(
            look,
            expected,
            absent=settings.absent,
            learners=settings.learners,
            wait=settings.wait,
            stable=settings.stable,
        )
    else:
        reports = look()
        wrong = problems(reports, expected, absent=settings.absent, learners=settings.learners)
    compared = ""
    facts = summary(reports) | {
        "problems": wrong,
        "format_version": max((report["format_version"] for report in reports if report["reachable"]), default=0),
        "upgrade": upgrade_of(reports),
        **integrity_summary(reports),
    }
    if settings.digest:
        nodes = {report["id"]: report["address"] for report in own_answers(reports)}
        watcher = Watcher()
        with showing(watcher.progress):
            digests, differences = compare_data(nodes, secret, watcher)
        wrong += differences
        redis_keys = {
            node_id: digest.redis_keys for node_id, digest in digests.items() if digest.HasField("redis_keys")
        }
        facts["digests"] = {
            node_id: {
                "index": digest.index,
                "digest": digest.digest,
                "keys": digest.keys,
                "redis_keys": redis_keys.get(node_id),
            }
            for node_id, digest in digests.items()
        }
        if digests and not differences:
            digest = next(iter(digests.values()))
            compared = (
                f"{', '.join(digests)} have the same {digest.keys} records at index {digest.index}: {digest.digest}"
            )
            if redis_keys:
                compared += f"\nthey contain {max(redis_keys.values())} Redis keys: the sum of DBSIZE of all databases"
    found = notices(reports, wrong, time.time(), read_playbooks(settings.secret_dir))
    facts["notices"] = [dataclasses.asdict(notice) for notice in found]
    if settings.as_json:
        show(json.dumps(facts, indent=2))
    else:
        cluster = f"cluster {' and '.join(facts['cluster_ids']) or 'not created'}"
        formats = f"format version {facts['format_version']}" + (f"; {facts['upgrade']}" if facts["upgrade"] else "")
        # The line about the format version contains the one about an upgrade.
        others = [notice for notice in found if notice.code not in (Code.UPGRADE_READY, Code.UPGRADE_BLOCKED)]
        until = archived_until(reports)
        archive = f"archive: restorable until {age_text(time.time() - until)} ago" if until else ""
        lines = [*table(facts), *zone_lines(facts), formats, cluster, *integrity_lines(reports, time.time())]
        verified = max((report.get("backup_verified") or 0 for report in own_answers(reports)), default=0)
        backup = f"backups: the newest verified backup is {age_text(time.time() - verified)} old" if verified else ""
        lines += [*work_lines(reports), backup, archive, _saved(reports), _reclaimable(reports), compared]
        lines += notice_lines(others)
        show("\n".join(filter(None, lines)))
    return FAILED if wrong else OK


def _saved(reports: Sequence[Report]) -> str:
    sizes = [
        f"{size >> 20:,} MiB on {report['id']}" for report in reports if (size := report.get("saved_bytes", 0)) >> 20
    ]
    return f"compression saves {', '.join(sizes)}" if sizes else ""


def _reclaimable(reports: Sequence[Report]) -> str:
    """Name the nodes on which more than a quarter of the state, and 16 MiB, are free pages."""
    sizes = [
        f"{report['reclaimable_bytes'] >> 20:,} MiB on {report['id']}"
        for report in reports
        if report.get("reclaimable_bytes", 0) > max(report.get("state_bytes", 0) // 4, 16 << 20)
    ]
    return f"`elastickv defrag` would return {', '.join(sizes)}" if sizes else ""


status = Tool("status", USAGE, {"": Action(StatusSettings, _status)})
