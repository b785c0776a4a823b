# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""The record of a restore or a recovery, and whether one may begin.

When the new data are complete, and before any node stops, every host gets the record as restore.json:

    request      the playbook and its variables; the same request continues an interrupted run
    cluster_id   the new cluster
    replaced     the clusters whose data were on the hosts
    former       these, the cluster whose data it has, and those whose place they had taken
    host         where the new data are; only the record of this host says whether the run has `finished`
    aside        the directory to which the former data move
    source, unix_ms, began, notes     for the report
"""

from __future__ import annotations

import json
import shlex
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import learner_ids, names, voters

Facts = Mapping[str, Any]
"""The results of elastickv_host, by host."""
Record = dict[str, Any]


def in_bucket(archive: Any) -> bool:
    """Report whether an archive is in object storage, and not in a directory."""
    return str(archive).strip().lower().startswith("s3:")


def time_text(unix_ms: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(unix_ms / 1000))


def _records(facts: Facts) -> dict[str, Record]:
    found = {}
    for host, seen in facts.items():
        try:
            record = json.loads(seen["files"]["restore"])
            found[host] = record | {"request": dict(record["request"])}
        except (KeyError, TypeError, ValueError):
            continue
    return found


def _clusters(facts: Facts) -> dict[str, str]:
    return {host: seen["data"]["cluster_id"] for host, seen in facts.items() if seen.get("data", {}).get("cluster_id")}


def _in_force(facts: Facts) -> list[Record]:
    """Leave out the records of clusters that are gone, for example because the operator has gone back."""
    clusters = _clusters(facts).values()
    return [record for record in _records(facts).values() if record["cluster_id"] in clusters]


def _rehearsed(facts: Facts) -> set[str]:
    """Return the clusters that are only copies. A rehearsal replaces no others."""
    records = [record for record in _records(facts).values() if record["request"].get("rehearsal")]
    return {cluster for record in records for cluster in (record["cluster_id"], *record["replaced"])}


def unfinished(facts: Facts) -> Record:
    """Return the record of a run that did not finish; empty when there is none."""
    clusters = _clusters(facts)
    with_container = {cluster for host, cluster in clusters.items() if facts[host]["container"]}
    for host, record in _records(facts).items():
        # Until all containers are removed, the former cluster may go on, and its data may get newer than the record's.
        untouched = clusters.get(host) != record["cluster_id"] and with_container & set(record["replaced"])
        overtaken = set(clusters.values()) - {record["cluster_id"], *record["former"]}
        if record["host"] == host and not (record["finished"] or untouched or overtaken):
            return record
    return {}


def former_clusters(facts: Facts) -> set[str]:
    """Return the clusters that give way to any other. A rehearsed copy takes the place of none."""
    real = [record for record in _in_force(facts) if not record["request"].get("rehearsal")]
    return {cluster for record in real for cluster in record["former"]} | _rehearsed(facts)


def is_rehearsal(facts: Facts) -> bool:
    """Report whether the hosts have a rehearsed copy of another cluster, whose backups they must not touch."""
    return not _rehearsed(facts).isdisjoint(_clusters(facts).values())


def inherited(facts: Facts, cluster_id: str) -> Record:
    """Return the record for a machine that joins the cluster later; empty when the cluster has none."""
    return next((record | {"finished": True} for record in _in_force(facts) if record["cluster_id"] == cluster_id), {})


def _command(request: Mapping[str, Any]) -> str:
    words = ["ansible-playbook", f"elastickv.cluster.{request['playbook']}"]
    for name, value in sorted(request.items()):
        if value and name != "playbook":
            text = "true" if value is True else f'"{value}"' if " " in value else value
            words += ["-e", f"elastickv_restore_{name}={text}"]
    return shlex.join(words)


def replaced_clusters(facts: Facts) -> list[str]:
    """Return the clusters whose data a restore has replaced on these hosts."""
    return sorted({cluster for record in _in_force(facts) for cluster in record["former"]})


def continuation(record: Mapping[str, Any], ansible: str) -> str:
    """Return the command that continues an unfinished restore. `ansible` is ansible-playbook with its options."""
    return ansible + _command(record["request"]).removeprefix("ansible-playbook")


def unfinished_lines(facts: Facts) -> list[str]:
    if not (record := unfinished(facts)):
        return []
    return [
        f"{record['host']}: a restore did not finish. It began at {time_text(record['began'] * 1000)}, and the same "
        f"command continues it: {_command(record['request'])}"
    ]


def check(
    facts: Facts,
    request: Mapping[str, Any],
    status: Mapping[str, Any],
    excluded: Sequence[str],
    chosen: Sequence[Mapping[str, Any]] = (),
) -> Record:
    """Return the `record` of the interrupted run that this one continues, and the `problems` that forbid the run.

    `chosen` are the nodes of the new cluster.
    """
    record = unfinished(facts)
    continued = record if record and _command(record["request"]) == _command(request) else {}
    problems = []
    if silent := [host for host, seen in facts.items() if not seen["reachable"]]:
        problems.append(
            f"These hosts cannot be reached: {', '.join(silent)}. If they are lost for ever, exclude them: "
            f"--limit 'elastickv:!{':!'.join(silent)}'"
        )
    if running := [node for node in excluded if node in status["answering"]]:
        problems.append(
            f"These excluded nodes still answer: {', '.join(running)}. They could continue the old cluster beside the "
            "new one. Do not exclude them, or first stop the whole cluster: ansible-playbook elastickv.cluster.stop"
        )
    if chosen and not voters(chosen):
        problems.append(
            f"The new cluster would have no voter, because {', '.join(node['host'] for node in chosen)} are learners "
            "in the inventory. Set elastickv_learner to false for them, and to true for the lost machines"
        )
    if not continued and (refusal := _refusal(facts, request, status)):
        problems += [*unfinished_lines(facts), refusal]
    return {"record": continued, "problems": problems}


def _refusal(facts: Facts, request: Mapping[str, Any], status: Mapping[str, Any]) -> str:
    clusters = _clusters(facts)
    if request["rehearsal"]:
        if used := [host for host, cluster in clusters.items() if cluster not in _rehearsed(facts)]:
            return (
                f"A rehearsal needs spare machines, but {', '.join(used)} have the data of a real cluster. Name an "
                "inventory with other machines after -i"
            )
    elif request["playbook"] == "restore":
        if (found := sorted(set(clusters.values()))) and not set(found) <= set(names(request["cluster_id"])):
            return (
                f"All data of cluster {' and '.join(found)} would be replaced. To do this, add "
                f"-e elastickv_restore_cluster_id={','.join(found)}"
            )
    elif status["leader"] or 0 < status["quorum"] <= len(set(status["intact"]) - set(learner_ids(status))):
        return (
            f"A majority of the nodes answers and has its data: {status['message']}. docs/members.md says how to "
            "replace a dead machine"
        )
    return ""


def own_cluster(facts: Facts, given: str) -> str:
    """Return which of the given clusters has taken the place of the others."""
    return next(
        (cluster for cluster in names(given) if cluster not in former_clusters(facts)), next(iter(names(given)), "")
    )


def record_of(
    made: Mapping[str, Any], facts: Facts, request: Mapping[str, Any], source: Mapping[str, Any], began: float
) -> Record:
    """`made` is the result of `elastickv restore` or `elastickv recover`."""
    replaced = sorted(set(_clusters(facts).values()))
    origin = made.get("restored_cluster_id") or source["cluster_id"]
    notes = []
    if source.get("learner"):
        notes.append(
            "This node was a learner, for which writes do not wait. Writes acknowledged after that are missing"
        )
    if made.get("entries_left_out"):
        notes.append(f"Later log entries of the archive that are left out: {made['entries_left_out']}")
    if made.get("keys_expired_since"):
        notes.append(f"Redis keys that have expired since then, and do not exist: {made['keys_expired_since']}")
    if made.get("time_ahead_ms"):
        notes.append("The data have a time in the future, which the cluster continues. See `elastickv correct-time`")
    return {
        "request": dict(request),
        "cluster_id": made["cluster_id"],
        "replaced": replaced,
        "former": sorted({*replaced, origin, *former_clusters(facts)}),
        "host": source["host"],
        "aside": time.strftime("aside-%Y%m%dT%H%M%SZ", time.gmtime(float(began))),
        "source": f"cluster {origin} from {source['text']}",
        "unix_ms": made.get("restored_unix_ms") or made.get("last_unix_ms", 0),
        "began": float(began),
        "notes": notes,
        "finished": False,
    }


def report(record: Mapping[str, Any], excluded: Sequence[str], config_path: str, own_backups: bool = True) -> list[str]:
    """Return the lines that say what a restore has done, and what remains to be done."""
    minutes, seconds = divmod(round(time.time() - record["began"]), 60)
    reached = f", as it was at {time_text(record['unix_ms'])}" if record["unix_ms"] else ""
    lines = [
        f"Cluster {record['cluster_id']} has the data of {record['source']}{reached}",
        *record["notes"],
        f"This took {minutes} min {seconds} s, from {time_text(record['began'] * 1000)} on",
    ]
    if record["request"]["rehearsal"]:
        return [
            *lines,
            "This was a rehearsal: the repository and the archive were only read. To remove its data: ansible-playbook "
            "elastickv.cluster.cleanup -e elastickv_cleanup_data=true "
            f"-e elastickv_cleanup_cluster_id={record['cluster_id']}",
        ]
    if not own_backups:
        lines.append(
            "The settings for backups that were given with -e may be those of another cluster, so new machines make no "
            "backups yet. To set them up from the inventory: ansible-playbook elastickv.cluster.site"
        )
    if excluded:
        lines += [
            f"Not in the new cluster: {', '.join(excluded)}. Keep these machines off, because with their old data they "
            "could continue the former cluster beside this one. Remove them from the inventory; or, when they return "
            f"or are replaced: ansible-playbook elastickv.cluster.scale -e elastickv_replace={','.join(excluded)}"
        ]
    if record["replaced"]:
        lines.append(f"The former data is in {record['aside']} in the data directory of each machine that had any")
    if record["replaced"] and record["request"]["playbook"] == "restore":
        lines += [
            "To go back to it, first: ansible-playbook elastickv.cluster.stop elastickv.cluster.cleanup",
            f"On each machine, replace everything else in the data directory by the content of {record['aside']}, and "
            f"delete cluster.json and restore.json in {config_path}. Then: ansible-playbook elastickv.cluster.site",
        ]
    return lines


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_in_bucket": in_bucket,
            "_elastickv_inherited_record": inherited,
            "_elastickv_is_rehearsal": is_rehearsal,
            "_elastickv_own_cluster": own_cluster,
            "_elastickv_replaced_clusters": replaced_clusters,
            "_elastickv_restore_continuation": continuation,
            "_elastickv_restore_check": check,
            "_elastickv_restore_record": record_of,
            "_elastickv_restore_report": report,
        }
