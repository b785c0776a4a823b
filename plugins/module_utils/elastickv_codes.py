# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Reads the codes (docs/problems.md) in what the program elastickv has written.

The programs of releases 0.1.0 to 0.3.0 write none. Their codes are derived from their sentences, here and nowhere else.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

AMNESIAC, LOST_LOG, DAMAGED, NOT_LEADER, FAILED = "amnesiac", "lost_log", "damaged", "not_leader", "failed"

_OLD_ERRORS = {
    NOT_LEADER: "is not the leader|the leadership is being transferred|because the leader changed",
    DAMAGED: "damaged",
}


def read_error(stderr: str) -> tuple[str, str]:
    """Return the code and the text of the error of a subcommand that has run with --json."""
    stderr = stderr.strip()
    text, _newline, last_line = stderr.rpartition("\n")
    with suppress(ValueError, KeyError, TypeError):
        return json.loads(last_line)["code"], text
    return next((code for code, pattern in _OLD_ERRORS.items() if re.search(pattern, stderr)), FAILED), stderr


def problem_code(node: Mapping[str, Any]) -> str:
    """Return the code of the problem of one of the `nodes` of a status.

    From an older program, only the codes with which its sentences begin are known, such as AMNESIAC."""
    return str(node.get("problem_code") or node.get("problem", "").partition(": ")[0])


def nodes_of_problems(status: Mapping[str, Any]) -> list[str]:
    """Return, for each problem of a status, the ID of the node that it is about; "" if it is not about one node."""
    notices = status.get("notices", ())
    if any("code" in notice for notice in notices):
        return [notice["node"] for notice in notices if notice["level"] == "problem"]
    known = {node["id"] for node in status["nodes"]}
    subjects = (text.partition(" ")[0] for text in status["problems"])
    return [subject if subject in known else "" for subject in subjects]
