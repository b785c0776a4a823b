"""The status of a whole cluster, combined from the answers of its nodes."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from elastickv.admin.catching_up import catching_up, is_joining, snapshot_receivers
from elastickv.admin.client import AdminClient, AdminError, Member, NoAnswer, Report, no_report
from elastickv.admin.watching import Watcher
from elastickv.admin.zones import preference_of, zones_of
from elastickv.long_work import Kind
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import NO_PROBLEM, Code, Problem

POLL_SECONDS = 0.3
_COMPARE_SECONDS = 15.0
"""How long to look for a log index at which all nodes can calculate a digest."""
_LOST_DATA = (Code.AMNESIAC, Code.LOST_LOG)
_CANNOT_COMMIT = (
    *_LOST_DATA,
    Code.MOVED,
    Code.DIVERGED,
    Code.DAMAGED,
    Code.DISK_BROKEN,
    Code.DISK_STALLED,
    Code.AWAITS_SNAPSHOT,
)
"""A node with one of these problems answers, but does not help to commit entries."""


def ask(nodes: Mapping[str, str], timeout: float) -> list[Report]:
    """Query the status of all nodes (address by ID) concurrently."""

    def report(node_id: str, address: str) -> Report:
        try:
            with AdminClient(address, timeout) as client:
                return {"id": node_id, "address": address, "reachable": True, **client.report()}
        except AdminError as error:
            return no_report(node_id, address, error)

    with ThreadPoolExecutor(max(len(nodes), 1)) as pool:
        return with_lag(list(pool.map(report, nodes.keys(), nodes.values())))


def ask_members(addresses: Sequence[str], timeout: float, cluster_id: str = "") -> list[Report]:
    """Ask nodes for the members of their cluster, and query them all. Raises AdminError when none of the nodes answers.

    If one of the nodes has not joined yet, was removed, has moved or is a copy, it is among the reports, too. So is
    a node of another cluster than `cluster_id`, which by default is that of the first node that answers.
    """
    first = {report["address"]: report for report in ask({address: address for address in addresses}, timeout)}
    answers = [report for report in first.values() if report["reachable"]]
    if not answers:
        codes = {report["error_code"] for report in first.values()}
        reasons = [f"{address}: {report['error']}" for address, report in first.items()]
        if Code.UNREACHABLE in codes:
            # To a client, a node that refuses the handshake looks like one that does not run.
            reasons.append("if the nodes run, the cause may be TLS: check --tlsCaFile, --tlsCertFile and --tlsKeyFile")
        if Code.TIMED_OUT in codes:
            raise NoAnswer("; ".join(reasons), code=Code.TIMED_OUT)
        raise AdminError("; ".join(reasons), code=Code(codes.pop()) if len(codes) == 1 else Code.FAILED)
    cluster_id = cluster_id or next(filter(None, (report["cluster_id"] for report in answers)), "")
    strangers = [report for report in answers if report["cluster_id"] not in ("", cluster_id)]
    answers = [report for report in answers if report not in strangers]
    if not answers:
        raise AdminError(f"no node of cluster {cluster_id} answers, only of cluster {strangers[0]['cluster_id']}")
    newest = max(answers, key=lambda report: report["configuration_index"])
    nodes = {member["id"]: member["address"] for member in newest["members"]}
    for report in answers:
        nodes.setdefault(report["node_id"], report["address"])
    for report in strangers:
        if report["address"] not in nodes.values():
            nodes[report["address"] if report["node_id"] in nodes else report["node_id"]] = report["address"]
    others = ask({node_id: address for node_id, address in nodes.items() if address not in first}, timeout)
    known = first | {report["address"]: report for report in others}
    for report in filter(has_moved, answers):
        node_id = report["node_id"]
        is_copy = known[nodes[node_id]].get("node_id") == node_id and not has_moved(known[nodes[node_id]])
        nodes[f"{node_id}-copy" if is_copy else node_id] = report["address"]
    return with_lag([{**known[address], "id": node_id} for node_id, address in nodes.items()], cluster_id)


def _problem_code(report: Report) -> Code:
    return Code(report["problem_code"])


def has_moved(report: Report) -> bool:
    """Whether the node says that it is not at the address of the member with its ID."""
    return _problem_code(report) is Code.MOVED


def ask_expected(nodes: Mapping[str, str], timeout: float) -> list[Report]:
    """Query the expected nodes (address by ID), and the members that are not expected."""
    reports = ask(nodes, timeout)
    others = {member["id"]: member["address"] for member in summary(reports)["members"] if member["id"] not in nodes}
    return with_lag(reports + ask(others, timeout)) if others else reports


def with_lag(reports: list[Report], cluster_id: str = "") -> list[Report]:
    """Add the fields that depend on several reports: the lag, `other_cluster`, and the zones of unreachable nodes.
    `cluster_id` defaults to the first of `clusters`."""
    cluster_id = cluster_id or next(iter(clusters(reports)), "")
    for report in reports:
        report["lag"] = report["lag_seconds"] = None
        if report["reachable"]:
            report["other_cluster"] = report["cluster_id"] not in ("", cluster_id)
    answers = own_answers(reports)
    if leader := leader_of(reports):
        for report in reports:
            if (lag := leader.get("member_lags", {}).get(report["id"])) and not report.get("other_cluster"):
                report["lag"], report["lag_seconds"] = lag["entries"], lag["seconds"]
        for report in answers:
            report["lag"] = max(leader["commit_index"] - report["applied_index"], 0)
    newest = max(answers, key=lambda report: report["applied_index"], default=None)
    places = newest.get("member_zones", {}) if newest else {}
    for report in reports:
        if not report["reachable"]:
            place = places.get(report["id"], {"zone": "", "leader_zones": []})
            report["zone"], report["leader_zones"] = place["zone"], place["leader_zones"]
    return reports


def clusters(reports: Sequence[Report]) -> dict[str, list[Report]]:
    """Return the nodes that answer by the ID of their cluster, beginning with the cluster that is probably wanted.

    A former cluster still has members whose machines now work for the one that has replaced it.
    """
    found: dict[str, list[Report]] = {}
    for report in reports:
        if report["reachable"] and report["cluster_id"]:
            found.setdefault(report["cluster_id"], []).append(report)
    leading = {report["cluster_id"] for report in reports if report.get("state") == "leader"}

    def rank(cluster_id: str) -> tuple[bool, bool, int]:
        members = {member["address"] for report in found[cluster_id] for member in report["members"]}
        taken = {report["address"] for other in leading - {cluster_id} for report in found.get(other, ())}
        return bool(members & taken), cluster_id not in leading, -len(found[cluster_id])

    return {cluster_id: found[cluster_id] for cluster_id in sorted(found, key=rank)}


def own_answers(reports: Sequence[Report]) -> list[Report]:
    """Return the reports of the nodes that answer, and do not belong to another cluster."""
    return [report for report in reports if report["reachable"] and not report.get("other_cluster")]


def lost_data(reports: Sequence[Report]) -> list[str]:
    """Return the nodes that wait to be replaced."""
    return [report["id"] for report in own_answers(reports) if _problem_code(report) in _LOST_DATA]


def leader_of(reports: Sequence[Report]) -> Report | None:
    """Return the leader with the highest term. A deposed leader may still report that it is one."""
    leading = [report for report in own_answers(reports) if report["state"] == "leader"]
    return max(leading, key=lambda report: report["term"], default=None)


def stuck_members(reports: Sequence[Report]) -> dict[str, Problem]:
    """Return the reason for each member that cannot catch up with the leader."""
    leader = leader_of(reports)
    if leader is None:
        return {}
    codes = leader["cannot_catch_up_codes"]
    return {
        member: Problem(Code(codes[member]), why, member) for member, why in leader.get("cannot_catch_up", {}).items()
    }


def learners_of(members: Sequence[Member]) -> set[str]:
    return {member["id"] for member in members if member["suffrage"] != "voter"}


def quorum_of(members: Sequence[Member]) -> int:
    """Return the size of a majority of the voters."""
    return sum(member["suffrage"] == "voter" for member in members) // 2 + 1


def summary(reports: Sequence[Report]) -> dict[str, Any]:
    """Return the facts about the cluster that docs/members.md and the Ansible module `elastickv_info` explain."""
    answers = own_answers(reports)
    answering = [report["id"] for report in reports if report["reachable"]]
    leader = leader_of(reports)
    # Followers know the leader even if it does not answer.
    following = max((r for r in answers if r["leader_id"]), key=lambda r: r["term"], default=None)
    silent_leader = following["leader_id"] if following and not leader else ""
    if silent_leader in answering:
        silent_leader = ""
    source = leader or max((r for r in answers if r["members"]), key=lambda r: r["configuration_index"], default=None)
    members = source["members"] if source else []
    cluster_ids = sorted(clusters(reports))
    intact = [r["id"] for r in answers if r["members"] and _problem_code(r) not in _CANNOT_COMMIT]
    # A node that cannot catch up, waits for a snapshot or is cut off does not help to commit entries.
    stuck = stuck_members(reports).keys() | snapshot_receivers(reports)
    heard = leader.get("heard_members") if leader else None
    cut_off = [r["id"] for r in answers if heard is not None and r["id"] not in heard and not r["leader_id"]]
    intact = [node_id for node_id in intact if node_id not in stuck and node_id not in cut_off]
    working = [member for member in members if member["suffrage"] == "voter" and member["id"] in intact]
    can_lose = max(len(working) - quorum_of(members), 0)
    term = max((report["term"] for report in answers), default=0)
    message = f"{len(answering)} of {len(reports)} nodes answer"
    if strangers := len(answering) - len(answers):
        message += f", {strangers} of them for another cluster"
    if leader:
        message = f"{leader['id']} is the leader in term {term}; {message}; {can_lose} more may fail"
    elif silent_leader:
        message = f"The leader {silent_leader} does not answer; {message}"
    else:
        message = f"There is no leader, so reads and writes fail; {message}"
    return {
        "message": message,
        "leader": leader["id"] if leader else "",
        "leader_address": leader["address"] if leader else "",
        "silent_leader": silent_leader,
        "term": term,
        "cluster_id": cluster_ids[0] if len(cluster_ids) == 1 else "",
        "cluster_ids": cluster_ids,
        "members": members,
        "quorum": quorum_of(members) if members else 0,
        "can_lose": can_lose,
        "zones": zones_of(reports, members, intact, quorum_of(members)),
        "leader_preference": preference_of(leader),
        "answering": answering,
        "intact": intact,
        "silent": [report["id"] for report in reports if not report["reachable"]],
        "nodes": reports,
    }


def upgrade_of(reports: Sequence[Report]) -> Problem:
    """Say whether an upgrade can be finalized; empty when there is none, and when there is no leader, who decides."""
    leader = leader_of(reports)
    if leader is None or leader["next_format_version"] <= leader["format_version"]:
        return NO_PROBLEM
    version, obstacle = leader["next_format_version"], leader["upgrade_obstacle"]
    if obstacle:
        return Problem(Code.UPGRADE_BLOCKED, f"the upgrade to {version} cannot be finalized yet: {obstacle}")
    return Problem(Code.UPGRADE_READY, f"the upgrade to {version} can be finalized with `elastickv finalize`")


def compare_data(
    nodes: Mapping[str, str], secret: str = "", watcher: Watcher | None = None
) -> tuple[dict[str, pb.DigestResponse], list[Problem]]:
    """Let the nodes (address by ID) calculate the digest of their data at the same log index. Return the digests, and
    what is wrong. Each node may take as long as it makes progress."""
    end = time.monotonic() + _COMPARE_SECONDS
    unwanted = threading.Event()

    def digest(node_id: str, address: str) -> pb.DigestResponse | AdminError:
        try:
            with (watcher or Watcher()).client(address, Kind.DIGEST, None, secret, unwanted) as client:
                return client.call(pb.DigestRequest(index=index), pb.DigestResponse)
        except AdminError as error:
            # A node that has just written newer changes to its disk needs a newer index, and so all begin again.
            if error.code is Code.INDEX_TOO_OLD and time.monotonic() < end:
                unwanted.set()
            return error

    while True:
        leader = leader_of(ask(nodes, _COMPARE_SECONDS))
        if leader is None:
            return {}, [Problem(Code.NOT_COMPARED, "the data cannot be compared, because there is no leader")]
        index = leader["commit_index"]
        with ThreadPoolExecutor(len(nodes)) as pool:
            try:
                answers = dict(zip(nodes, pool.map(digest, nodes.keys(), nodes.values()), strict=True))
            except KeyboardInterrupt:  # the pool waits for its calls
                unwanted.set()
                raise
        if not unwanted.is_set():
            break
        unwanted.clear()
        time.sleep(POLL_SECONDS)
    failed = {node_id: answer for node_id, answer in answers.items() if isinstance(answer, AdminError)}
    digests = {node_id: answer for node_id, answer in answers.items() if not isinstance(answer, AdminError)}
    wrong = [
        Problem(Code.NOT_COMPARED, f"the data of {node_id} cannot be compared: {error}", node_id)
        for node_id, error in failed.items()
    ]
    if len({answer.digest for answer in digests.values()}) > 1:
        texts = ", ".join(f"{node_id} {answer.digest} ({answer.keys} records)" for node_id, answer in digests.items())
        wrong.append(Problem(Code.DATA_DIFFER, f"the nodes have different data at index {index}: {texts}"))
    return digests, wrong


def problems(
    reports: Sequence[Report],
    expected: Mapping[str, str] | None = None,
    *,
    absent: Collection[str] = (),
    learners: Collection[str] = (),
    commit: int = 0,
) -> list[Problem]:
    """Return why the cluster is not healthy; empty when it is.

    If nodes are `expected` (address by ID), they must be the members, and vote unless they are among the `learners`.
    The nodes in `absent` are not checked. Every other node must have applied the log up to the index `commit`.
    """
    found: list[Problem] = []
    facts = summary(reports)
    members = {member["id"]: member for member in facts["members"]}
    if len(facts["cluster_ids"]) > 1:
        found.append(Problem(Code.TWO_CLUSTERS, f"more than one cluster: {', '.join(facts['cluster_ids'])}"))
    if facts["silent_leader"]:
        found.append(Problem(Code.LEADER_SILENT, f"the leader {facts['silent_leader']} does not answer"))
    elif not facts["leader"]:
        found.append(Problem(Code.NO_LEADER, "there is no leader"))
    excused, stuck, behind = set(absent), stuck_members(reports), catching_up(reports, facts["members"])
    for report in reports:
        node_id = report["id"]
        if node_id in excused or report.get("other_cluster") or (expected is not None and node_id not in expected):
            continue
        of_node = _of_node(report, facts["leader"], stuck.get(node_id, NO_PROBLEM), commit)
        if node_id in behind and node_id not in stuck and facts["leader"]:
            # These only follow from the data that the node lacks, and their remedies would disturb it.
            follows = (Code.CATCHING_UP, Code.NOT_READY, Code.OTHER_LEADER)
            if is_joining(report, facts["members"]) or any(code in follows for code, _ in of_node):
                of_node = [(code, text) for code, text in of_node if code not in follows]
                of_node.append((Code.CATCHING_UP, f"{node_id} is catching up: {behind[node_id]}"))
        if expected is not None and members:
            of_node += _of_membership(node_id, members.get(node_id), expected[node_id], learner=node_id in learners)
        found += [Problem(code, text, node_id) for code, text in of_node]
    if expected is not None:
        for node_id in members.keys() - expected.keys() - excused:
            found.append(Problem(Code.UNEXPECTED_MEMBER, f"{node_id} is a member, but not expected", node_id))
    return found


def _of_node(report: Report, leader: str, stuck: Problem, commit: int) -> list[tuple[Code, str]]:
    node_id, address = report["id"], report["address"]
    if not report["reachable"]:
        return [(Code.NODE_SILENT, f"{node_id} at {address} does not answer: {report['error']}")]
    own = _problem_code(report), f"{node_id} reports: {report['problem']}"
    if has_moved(report):
        return [own]
    found = []
    if report["node_id"] != node_id:
        found.append((Code.UNEXPECTED_NODE, f"{address} is {report['node_id']}, not {node_id}"))
    if report["problem"]:
        found.append(own)
    # A node that is excluded does not answer the leader, and its own problem says why.
    if stuck and not (report["problem"] and stuck.code is Code.NOT_ANSWERING):
        found.append((stuck.code, f"{node_id} cannot catch up: {stuck}"))
    if not report["cluster_id"]:
        found.append((Code.NO_CLUSTER, f"{node_id} does not belong to a cluster yet"))
    if leader and report["leader_id"] != leader:
        found.append((Code.OTHER_LEADER, f"{node_id} follows {report['leader_id'] or 'no leader'}, not {leader}"))
    # The other problems of this node, and a missing leader, are among its reasons.
    if leader and not found and (reasons := report.get("not_ready")):
        found.append((Code.NOT_READY, f"{node_id} is not ready: {'; '.join(reasons)}"))
    if report["applied_index"] < commit:
        found.append((Code.CATCHING_UP, f"{node_id} has applied {report['applied_index']} of {commit} entries"))
    return found


def _of_membership(node_id: str, member: Member | None, address: str, *, learner: bool) -> list[tuple[Code, str]]:
    """Compare the member with what is expected."""
    if member is None:
        return [(Code.NOT_MEMBER, f"{node_id} is not a member")]
    if member["suffrage"] == "voter" and learner:
        return [(Code.NOT_LEARNER, f"{node_id} is a voter, not a learner")]
    if member["suffrage"] != "voter" and not learner:
        return [(Code.NOT_VOTER, f"{node_id} does not vote: it is a {member['suffrage']}")]
    if member["address"] != address:
        return [(Code.UNEXPECTED_ADDRESS, f"{node_id} is a member with the address {member['address']}, not {address}")]
    return []


def wait_until_healthy(
    look: Callable[[], list[Report]],
    expected: Mapping[str, str] | None = None,
    *,
    absent: Collection[str] = (),
    learners: Collection[str] = (),
    wait: float,
    stable: float,
) -> tuple[list[Report], list[Problem]]:
    """Call `look` for up to `wait` seconds until the cluster is healthy. Return the last reports and the problems.

    The cluster must be healthy with the same leader and term for `stable` seconds. If only nodes that are not members
    have problems, the function returns, because waiting does not make them members. `look` raises AdminError while no
    node answers.
    """
    end = time.monotonic() + wait
    healthy_since, leadership, commit = 0.0, ("", 0), 0
    while True:
        try:
            reports = look()
        except AdminError:
            if time.monotonic() >= end:
                raise
            time.sleep(POLL_SECONDS)
            continue
        facts = summary(reports)
        leader = leader_of(reports)
        if leader and not commit:
            commit = leader["commit_index"]
        wrong = problems(reports, expected, absent=absent, learners=learners, commit=commit)
        members = {member["id"] for member in facts["members"]}
        of_members = [report for report in reports if report["id"] in members or not members]
        temporary = problems(of_members, expected, absent=absent, learners=learners, commit=commit)
        now = time.monotonic()
        if temporary or (facts["leader"], facts["term"]) != leadership:
            healthy_since, leadership = now, (facts["leader"], facts["term"])
        if not temporary and now - healthy_since >= stable:
            return reports, wrong
        if now >= end:
            text = f"the leader or the term changed within the last {stable:g} s (now {facts['leader']})"
            return reports, wrong or [Problem(Code.LEADER_UNSTABLE, text)]
        time.sleep(POLL_SECONDS)


def table(facts: Mapping[str, Any]) -> list[str]:
    """Format a summary for operators, one line per node."""
    suffrages = {member["id"]: member["suffrage"] for member in facts["members"]}
    stuck, receiving = stuck_members(facts["nodes"]), catching_up(facts["nodes"], facts["members"])
    rows = [["NODE", "ADDRESS", "ROLE", "TERM", "APPLIED", "LAG", "VERSION", "REMARK"]]
    for node in facts["nodes"]:
        row = [node["id"], node["address"]]
        behind = ""
        if suffrages.get(node["id"]) == "learner" and node.get("lag_seconds") is not None:
            behind = f"{node['lag']} ({node['lag_seconds']:.1f} s)"
        if node.get("other_cluster"):
            row += [node["state"], node["term"], node["applied_index"], "-", node["version"]]
            rows.append([*map(str, row), f"of another cluster, {node['cluster_id']}"])
        elif node["reachable"]:
            suffrage = suffrages.get(node["id"], "not a member")
            lag = behind or ("-" if node["lag"] is None else node["lag"])
            row += [node["state"] if suffrage == "voter" else suffrage, node["term"], node["applied_index"], lag]
            remark = node["problem"] or ("cannot catch up" if node["id"] in stuck else "")
            remark = remark or ("catching up" if node["id"] in receiving else "")
            remark = remark or ("not ready" if node.get("not_ready") else "")
            rows.append([*map(str, row), node["version"], remark])
        else:
            rows.append([*row, "-", "-", "-", behind or "-", "-", node["error"]])
    if facts["zones"]:
        for row, zone in zip(rows, ["ZONE", *(node.get("zone") or "-" for node in facts["nodes"])], strict=True):
            row.insert(2, zone)
    return [*columns(rows), facts["message"]]


def columns(rows: Sequence[Sequence[str]]) -> list[str]:
    """Align the columns of a table."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]
