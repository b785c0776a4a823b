"""What the loss of each zone would mean. `status`, `doctor` and the console all show this."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, TypedDict

from elastickv.admin.client import Member, Report


class Zone(TypedDict):
    name: str
    voters: list[str]
    learners: list[str]
    survives_loss: bool
    """Whether the voters that work now in the other zones are a majority."""
    survives_loss_when_healthy: bool
    """Like `survives_loss`, assuming that all voters work."""
    message: str


def zones_of(reports: Sequence[Report], members: Sequence[Member], working: Collection[str], quorum: int) -> list[Zone]:
    """Return the zones of the members, if any. A voter without a zone might be in any zone, so it never counts as a
    survivor."""
    zone_of = {report["id"]: report.get("zone", "") for report in reports}
    voters = [member["id"] for member in members if member["suffrage"] == "voter"]
    zones: list[Zone] = []
    for name in sorted({zone_of.get(member["id"], "") for member in members} - {""}):
        inside = [member["id"] for member in members if zone_of.get(member["id"]) == name]
        others = [voter for voter in voters if zone_of.get(voter) not in (name, "", None)]
        left = sum(voter in working for voter in others)
        message = "the cluster survives its loss"
        if left < quorum <= left + sum(voter in working and not zone_of.get(voter) for voter in voters):
            message = "its loss may stop the cluster, because some voters have no zone"
        elif left < quorum:
            when = "now " if len(others) >= quorum else ""
            message = f"its loss would {when}stop the cluster: {left} of {len(voters)} voters would be left"
        zones.append(
            {
                "name": name,
                "voters": [node_id for node_id in inside if node_id in voters],
                "learners": [node_id for node_id in inside if node_id not in voters],
                "survives_loss": left >= quorum,
                "survives_loss_when_healthy": len(others) >= quorum,
                "message": message,
            }
        )
    return zones


def preference_of(leader: Report | None) -> str:
    """Say which zones should lead, and why the leader is not in a better one; empty without a preference."""
    if not leader or not (zones := leader.get("leader_zones")):
        return ""
    text = f"leader zones: {', '.join(zones)}"
    if leader["zone"] != zones[0]:
        text += f"; the leader {leader['id']} " + (f"is in {leader['zone']}" if leader["zone"] else "has no zone")
    return text + (f": {leader['leader_zone_obstacle']}" if leader.get("leader_zone_obstacle") else "")


def zone_lines(facts: Mapping[str, Any]) -> Iterator[str]:
    """Format the zones and the leader preference of a summary."""
    for zone in facts["zones"]:
        yield f"zone {zone['name']} ({', '.join(zone['voters'] + zone['learners'])}): {zone['message']}"
    if facts["leader_preference"]:
        yield facts["leader_preference"]
