"""The form of a notice, its advice from the catalog, and the rule that it offers only commands which can work now."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from elastickv.admin.catalog import CATALOG, PLAYBOOK, REPLACE, TOOL, Way
from elastickv.admin.client import Report
from elastickv.admin.cluster import learners_of, lost_data, summary
from elastickv.admin.playbooks import PLAIN, Playbooks
from elastickv.problems import Code, Problem

PROBLEM, WARNING = "problem", "warning"
_LINK: Final = re.compile(r"\[([^]]+)\]\([^)]+\)")


@dataclass(frozen=True, slots=True)
class Alternative:
    remedy: str
    command: str


@dataclass(frozen=True, slots=True)
class Notice:
    level: str
    """PROBLEM or WARNING."""
    text: str
    remedy: str = ""
    """A sentence, if more than the text has to be said."""
    command: str = ""
    """The command that fixes the problem. Empty if it depends on the cause, cannot work now, or nothing has to be
    done."""
    alternatives: tuple[Alternative, ...] = ()
    """What to do instead, if the command cannot help."""
    code: Code = Code.UNKNOWN
    node: str = ""
    """The ID of the affected node; empty if the notice is not about a single node."""


def notice(
    level: str,
    problem: Problem,
    playbooks: Playbooks = PLAIN,
    ways: Sequence[Way] | None = None,
    replaced: Sequence[str] | None = None,
    **values: str,
) -> Notice:
    """Return a notice with the catalog's advice for the problem, or with `ways`. `values` fill the placeholders.

    A command that replaces nodes is about those in `replaced`, by default the node of the problem."""
    ways = CATALOG[problem.code].ways if ways is None else ways
    first, *others = [complete(way, playbooks, problem.node, replaced, **values) for way in ways or [Way("")]]
    return Notice(level, str(problem), first.remedy, first.command, tuple(others), problem.code, problem.node)


def warning(code: Code, text: str, node: str = "", playbooks: Playbooks = PLAIN, **values: str) -> Notice:
    return notice(WARNING, Problem(code, text, node), playbooks, None, None, **values)


def complete(
    way: Way, playbooks: Playbooks, node: str = "", replaced: Sequence[str] | None = None, **values: str
) -> Alternative:
    """Fill the placeholders of a remedy and its command, and remove Markdown links. See `notice`."""
    # `Playbooks` checks and quotes the node and the host.
    command = way.command.format(node="{node}", host="{host}", prefix=playbooks.prefix, **values)
    if command == REPLACE:
        command = playbooks.replace([node] if replaced is None else replaced)
    elif command.startswith(PLAYBOOK):
        playbook, _, options = command.removeprefix(PLAYBOOK).partition(" ")
        command = playbooks.command(playbook, options, node if "{" in options else "")
    elif command.startswith(TOOL):
        command = playbooks.tool(command.removeprefix(TOOL))
    return Alternative(_LINK.sub(r"\1", way.remedy).format(**values), command)


_LEADER: Final = "there is a leader"
_ONE_CLUSTER: Final = "only one cluster is left"
_NO_LOSS: Final = "the nodes that have lost their data are replaced"
_NO_MAJORITY: Final = "no majority is left"

PRECONDITIONS: Final = {
    r"elastickv\.cluster\.scale -e '?elastickv_replace=": (_LEADER,),
    r"elastickv\.cluster\.scale": (_ONE_CLUSTER, _LEADER, _NO_LOSS),
    r"elastickv\.cluster\.site": (_ONE_CLUSTER, _NO_LOSS),  # it starts the missing nodes first
    r"elastickv\.cluster\.(backup|undo)": (_ONE_CLUSTER, _LEADER),
    r"elastickv\.cluster\.recover": (_NO_MAJORITY,),
    r"finalize|correct-time|archive --forget|systemctl start elastickv[\w-]*-backup-": (_LEADER,),
}
"""What a command needs, by its beginning after the program. The first pattern that matches counts."""


def with_feasible_remedies(found: Iterable[Notice], reports: Sequence[Report], playbooks: Playbooks) -> list[Notice]:
    """Leave out the alternatives that would be refused now. Instead of such a command, say what it waits for."""
    facts = summary(reports)
    learners = learners_of(facts["members"])
    holds = {
        _LEADER: bool(facts["leader"]),
        _ONE_CLUSTER: len(facts["cluster_ids"]) < 2,
        _NO_LOSS: not lost_data(reports),
        _NO_MAJORITY: not facts["leader"] and len(set(facts["intact"]) - learners) < max(facts["quorum"], 1),
    }

    def lacking(command: str) -> str:
        words = command.removeprefix(f"{playbooks.program} ").removeprefix(playbooks.tool(""))
        needs = next((needs for pattern, needs in PRECONDITIONS.items() if re.match(pattern, words)), ())
        return next((need for need in needs if not holds[need]), "")

    def limited(advice: Notice) -> Notice:
        advice = replace(advice, alternatives=tuple(way for way in advice.alternatives if not lacking(way.command)))
        if need := lacking(advice.command):
            return replace(advice, remedy=f"{advice.remedy} This has to wait until {need}.".lstrip(), command="")
        return advice

    return list(map(limited, found))
