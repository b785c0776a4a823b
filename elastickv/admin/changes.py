"""Changes the members, the leader, the format version and the time of a cluster.

Every function first queries the cluster and does nothing when it is already in the wanted state. With `dry_run` it only
returns what it would do. All raise AdminError.
"""

from __future__ import annotations

import math
import time
from collections.abc import Collection, Sequence
from typing import Any, Literal, NotRequired, TypedDict

from elastickv.admin.catching_up import snapshot_receivers, transfers
from elastickv.admin.client import AdminClient, AdminError, Member, NoAnswer, Report
from elastickv.admin.cluster import (
    POLL_SECONDS,
    ask,
    ask_members,
    has_moved,
    leader_of,
    quorum_of,
    stuck_members,
    summary,
    upgrade_of,
)
from elastickv.admin.watching import ANSWER_SECONDS, Watcher
from elastickv.long_work import Progress
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code

TargetSuffrage = Literal["voter", "learner", "absent"]

QUERY_SECONDS = 5.0
"""How long a node may take to answer a query."""
ELECTION_SECONDS = 15.0
"""How long to wait for a leader before a change fails."""
MAX_LAG = 1000
"""For programs that pass a `max_lag`. Without one, the leader judges who is fit to lead."""
CHANGE_SECONDS = 300.0
"""The default timeout of a change for which no data is copied."""
_MAX_LEADERS = 10
"""How many leaders are asked, one after the other, to add the same voter."""
_LOSES_VOTE = ("RemoveServer", "DemoteVoter")


class MemberChange(TypedDict):
    changed: bool
    before: Member | None
    after: Member | None
    warning: NotRequired[str]


class UpgradeChange(TypedDict):
    changed: bool
    previous: int
    """The format version before the change."""
    format_version: int


class TimeChange(TypedDict):
    changed: bool
    previous_unix_ms: int
    unix_ms: int


class LeaderChange(TypedDict):
    changed: bool
    previous: str
    leader: str


def change_member(
    addresses: Sequence[str],
    member_id: str,
    wanted: TargetSuffrage,
    address: str = "",
    *,
    timeout: float | None,
    secret: str = "",
    dry_run: bool = False,
    move_keeps_role: bool = False,
    watcher: Watcher | None = None,
) -> MemberChange:
    """Bring one member to the wanted state. Without an address, it keeps the one that it has.

    Without a timeout, a new voter may take as long as it makes progress. With `move_keeps_role`, a learner that gets
    another address stays a learner."""
    deadline = math.inf if timeout is None else time.monotonic() + timeout
    facts = with_leader(addresses, deadline)
    before: Member | None = next((member for member in facts["members"] if member["id"] == member_id), None)
    address = address or (before["address"] if before else "")
    if wanted != "absent" and not address:
        known = ", ".join(member["id"] for member in facts["members"])
        raise AdminError(f"{member_id} is not a member; the members are {known}")
    if before and before["address"] != address:
        _refuse_copy(member_id, before["address"], address)
        if move_keeps_role and before["suffrage"] == "learner":
            wanted = "learner"
    steps = plan(before, wanted, address)
    working = set(facts["answering"]) - stuck_members(facts["nodes"]).keys() - snapshot_receivers(facts["nodes"])
    refusal = refusal_reason(member_id, steps, facts["members"], working)
    if refusal:
        raise AdminError(f"the change is refused, because the cluster would lose its quorum: {refusal}")
    after: Member | None = None
    if wanted != "absent":
        after = {"id": member_id, "address": address, "suffrage": wanted}
    done: MemberChange = {"changed": bool(steps), "before": before, "after": after}
    for step in steps if not dry_run else ():
        if step in _LOSES_VOTE and member_id == facts["leader"]:
            seconds = min(timeout or QUERY_SECONDS, QUERY_SECONDS)
            try:
                transfer_leadership(addresses, away_from=member_id, timeout=seconds, secret=secret)
            except AdminError as error:  # then it steps down after the change
                done["warning"] = f"clients may have waited for an election, because {error}"
        if step == "AddVoter":
            _add_voter(addresses, member_id, address, deadline, secret, watcher or Watcher())
            continue
        request = getattr(pb, f"{step}Request")(
            id=member_id, **({"address": address} if step.startswith("Add") else {})
        )
        at = with_leader(addresses, deadline)["leader_address"]
        with AdminClient(at, _seconds_until(deadline) or CHANGE_SECONDS, secret) as client:
            client.change(request)
    return done


def _seconds_until(deadline: float) -> float | None:
    return None if deadline == math.inf else max(deadline - time.monotonic(), QUERY_SECONDS)


def _add_voter(
    addresses: Sequence[str], member_id: str, address: str, deadline: float, secret: str, watcher: Watcher
) -> None:
    """Wait until the member has caught up and votes. This may take hours, so it continues with the next leader."""
    facts = with_leader(addresses, deadline)

    def look() -> Progress | None:
        nodes = {facts["leader"]: facts["leader_address"], member_id: address}
        return transfers(ask(nodes, ANSWER_SECONDS)).get(member_id)

    for leaders_left in reversed(range(_MAX_LEADERS)):
        try:
            with AdminClient(facts["leader_address"], _seconds_until(deadline), secret) as client:
                with watcher.following(look):
                    client.change(pb.AddVoterRequest(id=member_id, address=address))
                return
        except AdminError as error:
            if not leaders_left or time.monotonic() + QUERY_SECONDS > deadline:
                raise
            term = facts["term"]
            try:
                facts = with_leader([member["address"] for member in facts["members"]], deadline)
            except AdminError:
                raise error from None
            is_member = any((member["id"], member["address"]) == (member_id, address) for member in facts["members"])
            if facts["term"] == term or not is_member:
                raise


def _refuse_copy(member_id: str, former: str, address: str) -> None:
    """Raise AdminError if the member has not moved to the address, but still runs beside a copy of it there."""
    old, new = ask({"old": former, "new": address}, QUERY_SECONDS)
    if has_moved(new) and old.get("instance") == new["instance"] and not has_moved(old):
        raise AdminError(f"{member_id} still runs at {former}, so the node at {address} is a copy; stop one of them")


def plan(member: Member | None, wanted: TargetSuffrage, address: str) -> list[str]:
    """Return the RaftAdmin operations that bring the member to the wanted state, in order."""
    if wanted == "absent":
        return ["RemoveServer"] if member else []
    add = "AddVoter" if wanted == "voter" else "AddNonvoter"
    if member is None:
        return [add]
    if member["address"] != address:
        return ["RemoveServer", add]
    if member["suffrage"] == wanted:
        return []
    return ["AddVoter"] if wanted == "voter" else ["DemoteVoter"]


def refusal_reason(member_id: str, steps: Sequence[str], members: Sequence[Member], answering: Collection[str]) -> str:
    """Return why the change must be refused; empty when it is safe."""
    if not steps or steps[0] not in _LOSES_VOTE:
        return ""
    left = [member for member in members if member["suffrage"] == "voter" and member["id"] != member_id]
    if not left:
        return f"{member_id} is the only voter"
    alive = [voter for voter in left if voter["id"] in answering]
    needed = quorum_of(left)
    if len(alive) < needed:
        return f"without {member_id}, {len(left)} voters remain, of which {len(alive)} answer; {needed} are needed"
    return ""


def transfer_leadership(
    addresses: Sequence[str],
    *,
    to: str = "",
    away_from: str = "",
    max_lag: int | None = None,
    timeout: float,
    secret: str = "",
    dry_run: bool = False,
) -> LeaderChange:
    """Transfer the leadership to a node, or away from a node, and wait until there is a new leader. With neither, only
    return the leader."""
    deadline = time.monotonic() + timeout
    facts = with_leader(addresses, deadline)
    before, members = facts["leader"], {member["id"]: member["address"] for member in facts["members"]}
    if to and to not in members:
        raise AdminError(f"{to} is not a member; the members are {', '.join(members)}")
    if before == to or (not to and before != away_from):
        return {"changed": False, "previous": before, "leader": before}
    target = to or choose_transferee(facts["nodes"], away_from)
    if not target:
        raise AdminError(f"{away_from} is the leader, and no other voter answers")
    if dry_run:
        return {"changed": True, "previous": before, "leader": target}
    request = pb.RaftAdminTransferLeadershipRequest(gated=max_lag is not None, max_lag=max_lag)
    if to:  # otherwise the leader chooses, as when it stops
        request.target_id, request.target_address = to, members[to]
    try:
        with AdminClient(facts["leader_address"], max(deadline - time.monotonic(), QUERY_SECONDS), secret) as client:
            client.call(request, pb.RaftAdminTransferLeadershipResponse)
    except AdminError as error:
        raise AdminError(
            f"{before} did not transfer the leadership{to and f' to {to}'}: {error}", code=error.code
        ) from None
    wanted = {to} if to else members.keys() - {before}
    while (leader := summary(ask(members, QUERY_SECONDS))["leader"]) not in wanted:
        if time.monotonic() > deadline:
            raise AdminError(f"{target} did not become the leader within {timeout:g} s after {before}")
        time.sleep(POLL_SECONDS)
    return {"changed": True, "previous": before, "leader": leader}


def choose_transferee(reports: Sequence[Report], away_from: str) -> str:
    """Return a voter that answers, other than `away_from`: the one that the leader proposes, or else the most
    up-to-date one. Empty when there is none."""
    leader = leader_of(reports)
    proposed = leader.get("successor") if leader else ""
    voters = {member["id"] for member in summary(reports)["members"] if member["suffrage"] == "voter"}
    candidates = [
        report for report in reports if report["reachable"] and report["id"] in voters and report["id"] != away_from
    ]
    candidates = [report for report in candidates if report["id"] == proposed] or candidates
    return max(candidates, key=lambda report: (report["last_log_index"], report["id"]), default={"id": ""})["id"]


def finalize_upgrade(
    addresses: Sequence[str], *, timeout: float, secret: str = "", dry_run: bool = False
) -> UpgradeChange:
    """Let the cluster use the newest format version of its nodes."""
    deadline = time.monotonic() + timeout
    facts = with_leader(addresses, deadline)
    leader: Report = next(report for report in facts["nodes"] if report["id"] == facts["leader"])
    previous, version = leader["format_version"], leader["next_format_version"]
    if not version:
        raise AdminError(f"the leader {leader['id']} runs release {leader['version']}, which is too old: upgrade it")
    if leader["upgrade_obstacle"]:
        raise AdminError(upgrade_of(facts["nodes"]), code=Code.UPGRADE_BLOCKED)
    if version != previous and not dry_run:
        with AdminClient(leader["address"], max(deadline - time.monotonic(), QUERY_SECONDS), secret) as client:
            version = client.call(pb.FinalizeUpgradeRequest(), pb.FinalizeUpgradeResponse).format_version
    return {"changed": version != previous, "previous": previous, "format_version": version}


def correct_time(addresses: Sequence[str], *, timeout: float, secret: str = "", dry_run: bool = False) -> TimeChange:
    """Set the cluster time to the clocks of a majority of the voters."""
    deadline = time.monotonic() + timeout
    at = with_leader(addresses, deadline)["leader_address"]
    with AdminClient(at, max(deadline - time.monotonic(), QUERY_SECONDS), secret) as client:
        done = client.call(pb.CorrectTimeRequest(dry_run=dry_run), pb.CorrectTimeResponse)
    before, after = done.previous_unix_ms, done.unix_ms
    return {"changed": before != after, "previous_unix_ms": before, "unix_ms": after}


def with_leader(addresses: Sequence[str], deadline: float) -> dict[str, Any]:
    """Return the summary of the cluster as soon as it has a leader."""
    deadline = min(deadline, time.monotonic() + ELECTION_SECONDS)
    while True:
        try:
            facts = summary(ask_members(addresses, QUERY_SECONDS))
        except NoAnswer:
            if time.monotonic() > deadline:
                raise
            time.sleep(POLL_SECONDS)
            continue
        if facts["leader"]:
            return facts
        if time.monotonic() > deadline:
            silent = ", ".join(facts["silent"]) or "none"
            raise AdminError(f"there is no leader; nodes that do not answer: {silent}", code=Code.NO_LEADER)
        time.sleep(POLL_SECONDS)
