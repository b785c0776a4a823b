# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Reads the codes (docs/problems.md) in what the program elastickv has written."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

AMNESIAC, LOST_LOG, DAMAGED, NOT_LEADER, FAILED = "amnesiac", "lost_log", "damaged", "not_leader", "failed"


def read_error(stderr: str) -> tuple[str, str]:
    """Return the code and the text of the error of a subcommand that has run with --json."""
    stderr = stderr.strip()
    text, _newline, last_line = stderr.rpartition("\n")
    with suppress(ValueError, KeyError, TypeError):
        return json.loads(last_line)["code"], text
    return FAILED, stderr


def nodes_of_problems(status: Mapping[str, Any]) -> list[str]:
    """Return, for each problem of a status, the ID of the node that it is about; "" if it is not about one node."""
    if "notices" not in status:  # no node runs, or start.yml waits for a cluster of an earlier release
        return ["" for _ in status["problems"]]
    return [notice.get("node", "") for notice in status["notices"] if notice["level"] == "problem"]
