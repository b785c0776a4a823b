"""The form of a notice, and the rule that it offers only commands which can work in the present state."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from elastickv.admin.client import Report
from elastickv.admin.cluster import learners_of, lost_data, summary
from elastickv.admin.playbooks import Playbooks

PROBLEM, WARNING = "problem", "warning"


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
    """The command that fixes it. Empty if it depends on the cause, cannot work now, or nothing has to be done."""
    alternatives: tuple[Alternative, ...] = ()
    """What to do instead, if the command cannot help."""


_LEADER: Final = "there is a leader"
_ONE_CLUSTER: Final = "only one cluster is left"
_NO_LOSS: Final = "the nodes that have lost their data are replaced"
_NO_MAJORITY: Final = "no majority is left"

NEEDS: Final = {
    r"elastickv\.cluster\.scale -e '?elastickv_replace=": (_LEADER,),
    r"elastickv\.cluster\.scale": (_ONE_CLUSTER, _LEADER, _NO_LOSS),
    r"elastickv\.cluster\.site": (_ONE_CLUSTER, _NO_LOSS),  # it starts the missing nodes first
    r"elastickv\.cluster\.(backup|undo)": (_ONE_CLUSTER, _LEADER),
    r"elastickv\.cluster\.recover": (_NO_MAJORITY,),
    r"finalize|correct-time|archive --forget|systemctl start elastickv-backup-": (_LEADER,),
}
"""What a command needs, by its beginning after the program. The first pattern that matches counts."""


def workable(found: Iterable[Notice], reports: Sequence[Report], playbooks: Playbooks) -> list[Notice]:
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
        needs = next((needs for pattern, needs in NEEDS.items() if re.match(pattern, words)), ())
        return next((need for need in needs if not holds[need]), "")

    def limited(notice: Notice) -> Notice:
        notice = replace(notice, alternatives=tuple(way for way in notice.alternatives if not lacking(way.command)))
        if need := lacking(notice.command):
            return replace(notice, remedy=f"{notice.remedy} This has to wait until {need}.".lstrip(), command="")
        return notice

    return list(map(limited, found))
