"""`elastickv doctor`: examines a cluster and its machines, and lists what is wrong or soon will be, worst first."""

from __future__ import annotations

import dataclasses
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from elastickv.config import duration, flag, parse_address
from elastickv.tools.frame import FAILED, OK, Action, Call, Tool
from elastickv.tools.settings import SecretSettings

if TYPE_CHECKING:
    from elastickv.admin.advice import Notice
    from elastickv.admin.client import Report
    from elastickv.admin.playbooks import Playbooks

SLOW_DISK_SECONDS: Final = 0.1
"""Warn when 1 % of the writes to the log take longer."""
SLOW_NETWORK_SECONDS: Final = 0.1
"""Warn when 1 % of the heartbeats are answered later."""
BUSY_CORE: Final = 0.8
"""Warn when a node uses more of a processor core. It cannot use much more than one."""
FREE_MEMORY: Final = 0.1


@dataclass(frozen=True, slots=True)
class DoctorSettings(SecretSettings):
    """Flags of `elastickv doctor`"""

    timeout: float = flag("timeout", duration(least=0.01, most=3600), "3s", "how long to wait for each node")


USAGE = """\
Usage: elastickv doctor [flags]

Examines a cluster and its machines, and lists what is wrong or soon will be, the worst first, with the remedy. The exit
code is 1 if there is a problem, and 0 if there are only warnings.

"""


def _doctor(call: Call[DoctorSettings]) -> int:
    from elastickv.admin.advice import PROBLEM, workable
    from elastickv.admin.cluster import ask_members, problems, summary
    from elastickv.admin.notices import notice_lines, notices
    from elastickv.admin.playbooks import read_playbooks
    from elastickv.admin.soundness import soundness, soundness_lines
    from elastickv.tools.load import ask_load

    settings, secret = call.settings, call.use_credentials()
    reports = ask_members(settings.address_texts, settings.timeout)
    figures, errors = ask_load(reports, settings.timeout, secret)
    playbooks = read_playbooks(settings.secret_dir)
    found = notices(reports, problems(reports), time.time(), playbooks)
    found += workable([*about_members(reports, playbooks), *about_machines(figures)], reports, playbooks)
    lines = [summary(reports)["message"], *soundness_lines(reports, time.time()), *notice_lines(found)]
    lines += [f"the machine of {node_id} was not examined: {error}" for node_id, error in errors.items()]
    text = "\n".join(lines if found or errors else [*lines, "Nothing needs attention."])
    call.result({"notices": list(map(dataclasses.asdict, found)), "not_examined": errors, **soundness(reports)}, text)
    return FAILED if any(each.level == PROBLEM for each in found) else OK


def about_members(reports: Sequence[Report], playbooks: Playbooks) -> Iterator[Notice]:
    """Yield what is wrong with the choice of the members."""
    from elastickv.admin.advice import WARNING, Notice
    from elastickv.admin.cluster import summary

    add = playbooks.command("scale")
    voters = [member for member in summary(reports)["members"] if member["suffrage"] == "voter"]
    if 0 < len(voters) < 3:
        text = "the cluster does not tolerate the loss of any node"
        yield Notice(WARNING, text, "Add machines to the inventory, until there are three or five.", add)
    elif voters and len(voters) % 2 == 0:
        text = f"{len(voters)} nodes tolerate the loss of no more nodes than {len(voters) - 1}"
        yield Notice(WARNING, text, "Add another machine to the inventory, or remove a node.", add)
    addresses = [parse_address(member["address"]) for member in voters]
    for host, count in Counter(address.host for address in addresses if not address.loopback).items():
        if count > 1:
            yield Notice(WARNING, f"{count} nodes run on the same machine: {host}", "They fail together.")
    versions = {report["version"] for report in reports if report["reachable"]}
    if len(versions) > 1:
        text = f"the nodes run different releases: {', '.join(sorted(versions))}"
        yield Notice(WARNING, text, "Finish the upgrade.", playbooks.command("site"))


def about_machines(figures: Mapping[str, Mapping[str, Any]]) -> Iterator[Notice]:
    """Yield what is wrong with the machines, from the figures of each node by ID."""
    from elastickv.admin.advice import WARNING, Notice
    from elastickv.tools.load import busy

    for node_id, node in figures.items():
        if (seconds := node["log_sync_p99"]) > SLOW_DISK_SECONDS:
            yield Notice(
                WARNING,
                f"the disk of {node_id} is slow: 1 % of the writes to its log took more than {1000 * seconds:.0f} ms",
                "Every write waits for the disks of a majority. Use local SSDs, and no other programs on this disk.",
            )
        for member, seconds in node["round_trip_p99"].items():
            if seconds > SLOW_NETWORK_SECONDS:
                text = f"{member} answered 1 % of the heartbeats after more than {1000 * seconds:.0f} ms"
                yield Notice(WARNING, text, "Its network is slow, or its machine is busy with something else.")
        total, free = node["memory_bytes"], node["memory_free_bytes"]
        if free < FREE_MEMORY * total:
            where = "container" if node.get("memory_limited") else "machine"
            text = f"the {where} of {node_id} has only {free / 1e6:,.0f} MB of free memory"
            yield Notice(WARNING, text, "Find out what uses it, or add memory. Otherwise Linux may end the node.")
        if (used := busy(node)) > BUSY_CORE:
            yield Notice(
                WARNING,
                f"{node_id} uses {100 * used:.0f} % of a processor core, and cannot use much more",
                "Distribute the clients over all nodes, because each of them answers reads.",
            )


doctor = Tool("doctor", USAGE, {"": Action(DoctorSettings, _doctor)})
