"""Finds the codes for the sentences of releases 0.1.0 to 0.3.0, whose nodes send none.

No other module may decide by the text of a message from a node. The patterns describe what was released, so they do not
follow the present texts, and a new code needs none. The Ansible plugins cannot import this package, and have their own
adapter for older programs: plugins/module_utils/elastickv_codes.py.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from elastickv.problems import Code

_REFUSALS: Final = (
    Code.AMNESIAC, Code.LOST_LOG, Code.MOVED, Code.DIVERGED, Code.REMOVED, Code.WRONG_CLUSTER, Code.WRONG_VERSION,
    Code.WRONG_NODE, Code.NEW_DISK, Code.UNPROVEN,
)  # fmt: skip
_PROBLEMS: Final = {
    **{code: f"{code}: " for code in _REFUSALS},
    Code.DAMAGED: "damaged: ",
    Code.DISK_BROKEN: "disk broken: ",
    Code.DISK_FULL: "disk full|the disk refused ",
    Code.SPACE_UNKNOWN: "the free space of the data directory cannot be determined",
    Code.DISK_STALLED: "disk stalled: ",
    Code.AWAITS_SNAPSHOT: "this node has deleted its old state",
    Code.STOPPING: "shutting down",
    Code.FATAL: "the (log|state) cannot be written|installing a snapshot failed|the cluster cannot be created"
    "|this node must stop",
    Code.AWAITS_MAJORITY: "waiting for a majority of the ",
    Code.AWAITS_FOUNDER: r"waiting for \S+, which has begun",
    Code.AWAITS_CONSENT: "waiting for the consent of ",
    Code.WRONG_INITIAL_MEMBER: r"\S+ answers as node ",
    Code.CLUSTER_EXISTS: r"node \S+ already belongs to cluster ",
    Code.NO_COMMON_FORMAT: r"node \S+ runs release ",
}
_LINK_FAULT: Final = r"(\S+) cannot reach (\S+): "
_NOT_READY: Final = {
    **_PROBLEMS,
    Code.STOPPING: "this node (is stopping|has shut down)",
    Code.NO_CLUSTER: "this node does not belong to a cluster yet",
    Code.NOT_MEMBER: "this node is not a member",
    Code.NO_MAJORITY: "no leader is known|this node is the leader, but hears no majority",
    Code.NO_LINK_TO_LEADER: "this node (has no working link|cannot forward requests|has not received a message)"
    "|the last message from the leader ",
    Code.FOLLOWERS_APART: "messages that are published here do not reach ",
    Code.APPLYING_LOG: r"this node is the leader, but does not execute|\d+ committed entries are not applied",
    Code.MESSAGES_BLOCKED: r"Redis messages of |the leader \S+ has not confirmed the subscriptions",
    Code.LINK_FAULT: _LINK_FAULT,
}
_CANNOT_CATCH_UP: Final = {
    Code.LEADER_LACKS_SPACE: r"the leader \S+ has no space",
    Code.SNAPSHOT_NOT_CREATED: r"the leader \S+ cannot create a snapshot",
    Code.MEMBER_LACKS_SPACE: "it has no space for the snapshot",
    Code.NOT_ACKNOWLEDGING: "it has acknowledged no entry",
    Code.NOT_ANSWERING: "it has not answered",
}
_WARNINGS: Final = {
    Code.WRONG_CLOCK: "clock: ",
    Code.NO_TLS: "passwords and data are sent without encryption, ",
    Code.OPEN_API: "clients need credentials for ",
    Code.PUBLIC_SECRET: "the cluster secret can be calculated ",
    Code.MEMBER_ELSEWHERE: r"node \S+ runs at \S+, but the cluster knows it at ",
    Code.OLD_LEADER_UNREACHABLE: "Redis messages do not reach the leader ",
}
_ERRORS: Final = {
    Code.NOT_LEADER: ".*(is not the leader|the leadership is being transferred|because the leader changed)",
    Code.INDEX_TOO_OLD: ".*repeat the request with a newer index",
    Code.SECRET_NEEDED: r"\w+ is refused to strangers: ",
    Code.DROPPED: "the request or its reply was dropped, because clients have used up the memory of a node$",
    Code.OVER_OUTPUT_LIMIT: "the reply exceeds client-output-buffer-limit$",
}


def _find(patterns: Mapping[Code, str], text: str, otherwise: Code = Code.UNKNOWN) -> Code:
    return next((code for code, pattern in patterns.items() if re.match(pattern, text)), otherwise)


def error_code(sent: str, message: str) -> Code:
    """Return the code of an error from gRPC or the relay: the one that was `sent`, or else that of its message."""
    return Code(sent) if sent else _find(_ERRORS, message, Code.FAILED)


def codes_of(report: Mapping[str, Any]) -> dict[str, Any]:
    """Return the keys of `admin.client.Report` that have codes, for the report of an older node."""
    problem, not_ready = report.get("problem"), report.get("not_ready") or ()
    links = {found.groups() for reason in not_ready if (found := re.match(_LINK_FAULT, reason))}
    return {
        "problem_code": _find(_PROBLEMS, problem) if problem else Code.NONE,
        "warning_codes": [_find(_WARNINGS, text, Code.DOUBTFUL_SETTING) for text in report.get("warnings", ())],
        "cannot_catch_up_codes": {
            member: _find(_CANNOT_CATCH_UP, reason, Code.SNAPSHOT_NOT_DELIVERED)
            for member, reason in report.get("cannot_catch_up", {}).items()
        },
        "not_ready_codes": [_find(_NOT_READY, reason) for reason in not_ready],
        "not_ready_faults": [
            fault for fault in report.get("link_faults") or () if (fault["source"], fault["target"]) in links
        ],
    }
