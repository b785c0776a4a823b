"""`elastickv defrag`: returns the space of deleted data to the file system (docs/sizing.md#give-space-back)."""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.config import BOOLEAN, NODE_IDS, flag, integer
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.progress_bar import showing
from elastickv.tools.settings import TOTAL_TIME, ChangeSettings


@dataclass(frozen=True, slots=True)
class DefragSettings(ChangeSettings):
    """Flags of `elastickv defrag`"""

    nodes: tuple[str, ...] = flag("only", NODE_IDS, "", "defragment only these nodes")
    min_percent: int = flag(
        "minPercent",
        integer(least=0, most=100),
        "10",
        "skip nodes that would return less than this percentage of their database file, or less than 1 MiB",
    )
    force: bool = flag(
        "force", BOOLEAN, "false", "run even if the cluster is not healthy, and do not transfer the leadership first"
    )
    timeout: float | None = flag(
        "timeout", TOTAL_TIME, "", "how long each node may take; by default, as long as it makes progress"
    )
    rewrite: bool = flag(
        "rewrite",
        BOOLEAN,
        "false",
        "write all records anew, compressed and in full pages, and begin a new log, so that no file of the node keeps "
        "a deleted value. This takes longer, and skips no node",
    )


USAGE = """\
Usage: elastickv defrag [flags]

Returns the space of deleted data to the file system, on one node after the other, while clients use the cluster. The
leader comes last, and first transfers its leadership. Each node needs free disk space for a copy of its data.

"""


def _defrag(call: Call[DefragSettings]) -> None:
    from elastickv.admin.defragmentation import defragment
    from elastickv.admin.watching import Watcher

    settings = call.settings
    nodes, lines = [], []
    watcher = Watcher()
    results = defragment(
        settings.address_texts,
        settings.nodes,
        min_percent=settings.min_percent,
        timeout=settings.timeout,
        secret=call.use_credentials(),
        force=settings.force,
        dry_run=settings.dry_run,
        watcher=watcher,
        rewrite=settings.rewrite,
    )
    while True:
        with showing(watcher.progress):
            node = next(results, None)
        if node is None:
            break
        before, after = (f"{size / 2**20:,.1f} MiB" for size in (node["bytes_before"], node["bytes_after"]))
        done, planned = f"has shrunk from {before} to {after}", f"would shrink from {before} to about {after}"
        if settings.rewrite:
            done = f"was rewritten from {before} to {after}"
            planned = f"would be rewritten from {before} to at most about {after}"
        what = settings.tense(node["changed"], f"has {before}, and too little of it is free", done, planned)
        nodes.append(node)
        lines.append(f"the state of {node['id']} {what}")
        if not settings.as_json:
            call.show(lines[-1])
    returned = sum(max(node["bytes_before"] - node["bytes_after"], 0) for node in nodes)
    facts = {"changed": any(node["changed"] for node in nodes), "returned_bytes": returned, "nodes": nodes}
    total = f"{returned / 2**20:,.1f} MiB {'would be' if settings.dry_run else 'were'} returned"
    call.result(facts | {"lines": [*lines, total]}, total)


defrag = Tool("defrag", USAGE, {"": Action(DefragSettings, _defrag)})
