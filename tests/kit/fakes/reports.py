"""What the nodes of a cluster of three tell the admin client."""

from __future__ import annotations

from typing import Any

from elastickv.admin.client import Member, Report
from elastickv.formats import SUPPORTED
from elastickv.problems import Code

NODES = {"n1": "a:1", "n2": "b:1", "n3": "c:1"}
MEMBERS: list[Member] = [{"id": i, "address": a, "suffrage": "voter"} for i, a in NODES.items()]


def report(name: str, /, **changes: Any) -> Report:
    """Each text that is a `Problem` gets its code, and all others `unknown`."""
    good: Any = {
        "id": name, "address": NODES.get(name, "x:1"), "reachable": True, "node_id": name,
        "state": "leader" if name == "n1" else "follower", "leader_id": "n1", "term": 3, "commit_index": 9,
        "applied_index": 9, "last_log_index": 9, "configuration_index": 3, "members": MEMBERS, "cluster_id": "c",
        "problem": "", "lag": 0, "version": "1.0", "format_version": SUPPORTED.newest,
        "next_format_version": SUPPORTED.newest, "upgrade_obstacle": "",
    }  # fmt: skip
    changed: Report = good | _codes(changes) | changes
    return changed


def _codes(texts: dict[str, Any]) -> dict[str, Any]:
    def code(text: str) -> str:
        return getattr(text, "code", Code.UNKNOWN).value if text else ""

    return {
        "problem_code": code(texts.get("problem", "")),
        "warning_codes": [*map(code, texts.get("warnings", ()))],
        "cannot_catch_up_codes": {member: code(why) for member, why in texts.get("cannot_catch_up", {}).items()},
    }


def silent(node_id: str) -> Report:
    return {"id": node_id, "address": NODES[node_id], "reachable": False, "error": "not reachable"}


def three(**changes: Any) -> list[Report]:
    return [changes.get(node_id) or report(node_id) for node_id in NODES]
