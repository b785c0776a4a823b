# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds the newest data of a lost cluster: on a surviving node, in the archive, or in a backup."""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_restore import former_clusters, time_text
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import names
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_codes as codes

NODE = "node"
ARCHIVE = "archive"
BACKUP = "backup"
_CLOCK_SECONDS = 5
"""How much the clock of a lost machine may have been ahead."""

Result = Mapping[str, Any]
"""What the module `command` returns."""


@dataclass(frozen=True)
class Source:
    kind: str = ""
    host: str = ""
    """Where it can be read."""
    cluster_id: str = ""
    """Backups of earlier releases do not name theirs."""
    unix_ms: int = 0
    last_term: int = 0
    last_index: int = 0
    snapshot: str = ""
    damage: str = ""
    """Why later data of an archive cannot be read."""
    learner: bool = False

    @property
    def name(self) -> str:
        return self.host if self.kind == NODE else self.kind

    @property
    def text(self) -> str:
        return {NODE: f"the node on {self.host}", ARCHIVE: "the archive"}.get(self.kind, f"the backup {self.snapshot}")

    @property
    def extent(self) -> str:
        ends = [time_text(self.unix_ms)] if self.unix_ms else []
        if self.kind != BACKUP:
            ends.append(f"log entry {self.last_index} of term {self.last_term}")
        return f"cluster {self.cluster_id or 'unknown'} up to {', '.join(ends)}{self.damage and '; ' + self.damage}"


@dataclass
class _Found:
    rows: list[Source | str] = field(default_factory=list)
    unknown: list[str] = field(default_factory=list)
    """What cannot be inspected."""
    archived: list[str] = field(default_factory=list)
    """The clusters of the archive, in the order in which their files begin."""
    in_charge: list[str] = field(default_factory=list)
    """The clusters in the order in which they took charge of the repository. This is more reliable."""
    on_nodes: dict[str, list[str]] = field(default_factory=dict)
    ids: dict[str, str] = field(default_factory=dict)
    """The ID of the node on each host."""
    voters: dict[str, set[str]] = field(default_factory=dict)
    """Those that the node on each host knew."""
    logs: list[Source] = field(default_factory=list)
    """Those of nodes whose state cannot be used."""

    def sources(self, *kinds: str) -> list[Source]:
        return [row for row in self.rows if isinstance(row, Source) and (not kinds or row.kind in kinds)]

    def add_node(self, host: str, result: Result, seen: Mapping[str, Any]) -> None:
        # `inspect` describes the log beside a damaged state, although it fails.
        if result.get("rc") != 0 and '"first_index"' not in result.get("stdout", ""):
            code, error = _read_error(result)
            if seen["data"]["state"] == "member" and not (result.get("rc") == 1 and code == codes.DAMAGED):
                self.unknown.append(host)
            self.rows.append(
                f"{host}: {'the data cannot be inspected' if host in self.unknown else 'no usable data'}: {error}"
            )
            return
        data = json.loads(result["stdout"])
        # A node that was started on an empty disk may have received the ID of the cluster, but nothing else.
        if not data["cluster_id"] or not data["last_index"]:
            self.rows.append(f"{host}: no usable data: the log is empty")
            return
        self.on_nodes.setdefault(data["cluster_id"], []).append(host)
        learners = data["learners"]
        self.ids[host] = data.get("node_id", host)
        self.voters[host] = {member.partition("=")[0] for member in data["members"]}.difference(learners)
        end = (data["last_unix_ms"], data["last_term"], data["last_index"])
        source = Source(NODE, host, data["cluster_id"], *end, learner=self.ids[host] in learners)
        self.rows.append(f"{host}: {source.extent}, but a part is lost: {data['lost']}" if data["lost"] else source)
        if data["lost"] and data.get("first_index", math.inf) <= source.last_index:
            self.logs.append(source)

    def add_archives(self, results: Mapping[str, Result]) -> None:
        """Each host may have an archive of its own."""
        ranges = [
            (span, host)
            for host, result in results.items()
            if result["rc"] == 0
            for span in json.loads(result["stdout"])["ranges"]
        ]
        if not ranges:
            self.unknown.append(ARCHIVE)
            self.rows.append(f"{ARCHIVE}: the data cannot be inspected: {_error(next(iter(results.values())))}")
        self.archived = list(dict.fromkeys(entry["cluster_id"] for entry, _host in sorted(ranges, key=_first_ms)))
        for cluster in self.archived:
            last_range, host = max((pair for pair in ranges if pair[0]["cluster_id"] == cluster), key=_last_ms)
            end = (last_range["last_ms"], last_range["last_term"], last_range["last_index"])
            self.rows.append(Source(ARCHIVE, host, cluster, *end, damage=last_range["damage"]))

    def add_backups(self, host: str, result: Result) -> None:
        if result["rc"] != 0:
            self.unknown.append(BACKUP)
            self.rows.append(f"{BACKUP}: the data cannot be inspected: {_error(result)}")
            return
        listed = json.loads(result["stdout"])
        self.in_charge = listed["clusters"]
        counting = [backup for backup in listed.get("backups", ()) if backup["counts"] and backup["cluster_id"]]
        latest = {origin(backup["cluster_id"]): backup for backup in (*counting, listed["latest"]) if backup}
        for backup in latest.values():
            self.rows.append(Source(BACKUP, host, backup["cluster_id"], backup["unix_ms"], snapshot=backup["id"][:8]))
        if not latest:
            self.rows.append(f"{BACKUP}: the repository has none")


def origin(cluster_id: str) -> str:
    """Return what a cluster has in common with all that were restored or recovered from its data."""
    return cluster_id[16:] or cluster_id


def _superseded(in_charge: Sequence[str]) -> set[str]:
    """Return the clusters after which another one with the same origin has taken charge of the repository."""
    return set(in_charge) - set({origin(cluster): cluster for cluster in in_charge}.values())


def _unrelated(candidates: Sequence[Source], former: Collection[str]) -> list[str]:
    """Return one cluster of each origin. If there are several, only the operator knows which is meant."""
    clusters = [
        source.cluster_id for source in sorted(candidates, key=lambda source: source.unix_ms) if source.cluster_id
    ]
    return list({origin(cluster): cluster for cluster in clusters if cluster not in former}.values())


def _read_error(result: Result) -> tuple[str, str]:
    """Return its code and its text."""
    code, text = codes.read_error(str(result.get("stderr") or result.get("msg", "")))
    return code, text


def _error(result: Result) -> str:
    return _read_error(result)[1]


def _first_ms(pair: tuple[Mapping[str, Any], str]) -> int:
    return int(pair[0]["first_ms"])


def _last_ms(pair: tuple[Mapping[str, Any], str]) -> int:
    return int(pair[0]["last_ms"])


def _newest(sources: Sequence[Source], clusters: Sequence[str]) -> Source:
    """Return the newest data of the last of these clusters that has any.

    Between logs, the term of the last entry decides, and then its index, as in an election: a deposed leader may have
    later entries, and lack acknowledged ones. A backup only has a time.
    """
    present = next(
        (cluster for cluster in reversed(clusters) if any(each.cluster_id == cluster for each in sources)), None
    )
    suitable = [source for source in sources if present is None or source.cluster_id in (present, "")]
    logs = [source for source in suitable if source.kind != BACKUP]
    best = max(logs, key=lambda source: (source.last_term, source.last_index), default=Source())
    # A log of a release that gives no times may be newer than any backup.
    reached = max((source.unix_ms or 1 << 63 for source in logs), default=0)
    return next((source for source in suitable if source.kind == BACKUP and source.unix_ms > reached), best)


def _is_newer(log: Source, best: Source) -> bool:
    if best.kind == BACKUP:
        return best.cluster_id in ("", log.cluster_id) and log.unix_ms > best.unix_ms
    return best.cluster_id == log.cluster_id and (log.last_term, log.last_index) > (best.last_term, best.last_index)


def _refusal(found: _Found, best: Source, former: Collection[str], named: str, unrelated: Sequence[str]) -> str:
    intact = [source for source in found.sources(NODE) if source.cluster_id == best.cluster_id]
    voters = found.voters[_newest(intact, ()).host] if intact else set()
    if len(voters & {found.ids[source.host] for source in intact}) > len(voters) // 2 > 0:
        return "Most nodes have their data, so nothing is lost. Start them: ansible-playbook elastickv.cluster.start"
    on_hosts = [cluster for cluster in found.on_nodes if cluster not in former]
    if len(unrelated) > 1 and (named or len(on_hosts) < 2):
        return (
            f"There are data of {len(unrelated)} clusters, and none is known to be made from the data of another. An "
            "empty cluster may have taken over the backups of the real one, so compare their log entries and times "
            f"above. Then add {' or '.join(f'-e elastickv_restore_source={cluster}' for cluster in unrelated)}"
        )
    if named:
        usable = ", ".join(dict.fromkeys(source.name for source in found.sources())) or "none"
        return "" if best.kind else f"elastickv_restore_source is {named}, but the usable sources are: {usable}"
    choose = "To choose the data yourself, add -e elastickv_restore_source=<a host, archive, backup or a cluster ID>"
    if any(source.damage and source.cluster_id == best.cluster_id for source in found.sources(ARCHIVE)):
        return f"The end of the archive is damaged, and it may have had the newest data. {choose}"
    if newer := [source for source in found.logs if best.kind and _is_newer(source, best)]:
        return (
            f"The state of {_newest(newer, ()).text} cannot be used, but its log is newer than {best.text}, and may "
            "have acknowledged writes. To keep them, combine it with an intact state by hand (docs/disasters.md): "
            f"elastickv recover {newer[0].cluster_id} --stateFrom DIR --logFrom DIR. To give them up, add "
            f"-e elastickv_restore_source={best.name}"
        )
    if found.unknown:
        hosts = [place for place in found.unknown if place not in (ARCHIVE, BACKUP)]
        places = ", ".join(place if place in hosts else f"the {place}" for place in found.unknown)
        limit = (
            f"; or stop these nodes, and exclude them with --limit: 'elastickv:!{':!'.join(hosts)}'" if hosts else ""
        )
        return (
            f"The data {'on' if hosts else 'in'} {places} cannot be inspected, and it may be the newest. Correct the "
            f"error above, and run the same command again. {choose}{limit}"
        )
    if len(on_hosts) > 1:
        where = "; ".join(f"{cluster} on {', '.join(found.on_nodes[cluster])}" for cluster in on_hosts)
        return f"The hosts have data of more than one cluster: {where}. {choose}"
    others = [source for source in found.sources() if source.cluster_id not in ("", best.cluster_id, *former)]
    if later := [source.cluster_id for source in others if source.unix_ms > best.unix_ms]:
        return f"Cluster {later[0]} has later data than {best.cluster_id}, which seems to be the present one. {choose}"
    return "" if best.kind else "No host has usable data, and there is no archive and no backup (docs/disasters.md)"


def _ran(hosts: Sequence[str], hostvars: Mapping[str, Any], name: str) -> dict[str, Result]:
    results = {host: hostvars[host].get(name, {}) for host in hosts}
    return {host: result for host, result in results.items() if "rc" in result}


def sources(
    hosts: Sequence[str],
    hostvars: Mapping[str, Any],
    inspected: str,
    checked: str,
    archived: str = "",
    listed: str = "",
    request: Mapping[str, Any] | None = None,
    began: float = math.inf,
) -> dict[str, Any]:
    """Choose the newest data, or say in `refusal` why the cluster must not be recovered. `table` shows all data.

    The four names are those of the variables with the results of `elastickv inspect --json`, `elastickv_host`,
    `elastickv restore --list --json` and `elastickv-backup list`. With a `request`, it also has to confirm the choice.
    `began` is when the playbook began.
    """
    facts, found = {host: hostvars[host][checked] for host in hosts}, _Found()
    for host, result in _ran(hosts, hostvars, inspected).items():
        found.add_node(host, result, facts[host])
    if archives := _ran(hosts, hostvars, archived):
        found.add_archives(archives)
    for host, result in _ran(hosts, hostvars, listed).items():
        found.add_backups(host, result)
    former = former_clusters(facts) | _superseded(found.in_charge)
    present = [cluster for cluster in found.on_nodes if cluster not in former]
    named = (request or {}).get("source", "")
    candidates = [source for source in found.sources() if named in ("", source.name, source.cluster_id)]
    unrelated = _unrelated(candidates, former)
    # Releases before 0.4.0 gave a restored cluster an unrelated ID, so the operator must name the cluster.
    confirmed = {origin(cluster) for cluster in names((request or {}).get("cluster_id", ""))} & set(
        map(origin, unrelated)
    )
    if len(unrelated) > 1 and len(confirmed) == 1:
        candidates, unrelated = [source for source in candidates if origin(source.cluster_id) in confirmed], []
    best = _newest(candidates, [*found.on_nodes, *found.archived, *found.in_charge, *present])
    refusal = _refusal(found, best, former, named, unrelated)
    if refusal:
        best = Source()
    elif request and not request["rehearsal"]:
        refusal = _still_alive(found, best, float(began)) or _unconfirmed(best, facts, request)

    def line(source: Source) -> str:
        remark = " (a former cluster)" if source.cluster_id in former else " (a learner)" if source.learner else ""
        remark += "" if source is not best else " (chosen)" if named else " (the newest data)"
        return f"{source.name}{source.snapshot and ' ' + source.snapshot}: {source.extent}{remark}"

    table = [line(row) if isinstance(row, Source) else row for row in found.rows]
    return asdict(best) | {"text": best.text, "refusal": refusal, "table": table}


def _still_alive(found: _Found, best: Source, began: float) -> str:
    """A cluster without a quorum adds nothing to its archive."""
    began_ms = (began + _CLOCK_SECONDS) * 1000
    if not any(source.cluster_id == best.cluster_id and source.unix_ms > began_ms for source in found.sources(ARCHIVE)):
        return ""
    return (
        f"Cluster {best.cluster_id} still runs somewhere, because its archive has grown since this playbook began; or "
        "the clock of the controller is slow. Stop it first. To rehearse on these machines, add "
        "-e elastickv_restore_rehearsal=true"
    )


def _unconfirmed(best: Source, facts: Mapping[str, Any], request: Mapping[str, Any]) -> str:
    needed = sorted({best.cluster_id, *(seen["data"].get("cluster_id", "") for seen in facts.values())} - {""})
    if set(needed) <= set(names(request["cluster_id"])) and (needed or request["source"]):
        return ""
    option = f"cluster_id={','.join(needed)}" if needed else f"source={best.name}"
    return (
        "First try to repair the missing machines: nothing is lost if a majority of the members returns. If they are "
        f"lost for ever, a new cluster can begin with {best.text}, which has {best.extent}; later writes are lost. "
        f"To do this, run the same command again and add -e elastickv_restore_{option}"
    )


def snapshot(listed: Mapping[str, Any], wanted: str) -> str:
    """Return the ID of a backup in the result of `elastickv-backup list`. It gets a new ID when it is verified."""
    if wanted == "latest":
        return str((listed["latest"] or {}).get("id", ""))
    renamed = (backup["id"] for backup in listed["backups"] if backup["original"].startswith(wanted))
    return str(next(renamed, wanted))


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_snapshot": snapshot, "_elastickv_sources": sources}
