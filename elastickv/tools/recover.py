"""`elastickv recover`: continues a cluster that has lost its quorum for ever."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from pathlib import Path

from elastickv.config import BOOLEAN, OPTIONAL_PATH, UsageError, flag
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import NodeSettings

USAGE = """\
Usage: elastickv recover CLUSTER_ID [flags]
       elastickv recover CLUSTER_ID --stateFrom DIR --logFrom DIR [flags]

Continues a cluster that has permanently lost its quorum. The data directory must belong to a stopped node of this
cluster. That node then becomes the only member of a new cluster, with all the data that it has. Start the node with the
same flags as before, and add the other nodes with empty data directories (elastickv member add). If the lost machines
return, they cannot join the new cluster.

Writes that only the lost nodes had are lost, so first use `elastickv inspect` to find the node with the newest data.
The command cannot be undone, so copy the data directory before you run it.

If the node with the newest Raft log has a damaged database file (its "state"), --stateFrom and --logFrom combine that
log with the intact database file of another node. These two directories are only read. The data directory must then be
empty, and becomes the directory of the node in --stateFrom.

"""


@dataclass(frozen=True, slots=True)
class RecoverSettings(NodeSettings):
    discard_damaged: bool = flag(
        "discardDamaged", BOOLEAN, "false", "if the database file is damaged, continue without the damaged records"
    )
    state_from: Path | None = flag(
        "stateFrom",
        OPTIONAL_PATH,
        "",
        "with --logFrom: the data directory of a stopped node with an intact database file",
    )
    log_from: Path | None = flag(
        "logFrom",
        OPTIONAL_PATH,
        "",
        "with --stateFrom: the data directory of a stopped node with a newer log, or its identity.json and log/",
    )


def _recover(call: Call[RecoverSettings]) -> None:
    from elastickv.tools.recovery import combining, directories

    settings, discarded = call.settings, 0
    path, address = settings.data_dir, str(settings.address)
    if settings.state_from and settings.log_from:
        if settings.discard_damaged:
            raise UsageError("--discardDamaged cannot be used with --stateFrom, which needs an intact state")
        _require_cluster(call, settings.state_from, combining.cluster_of(settings.state_from))
        made = combining.combine(settings.state_from, settings.log_from, path, address)
    elif settings.state_from or settings.log_from or {"stateFrom", "logFrom"} & call.given.keys():
        raise UsageError("--stateFrom and --logFrom need each other, and a directory each")
    else:
        _require_cluster(call, path, directories.cluster_of(path))
        discarded = directories.discard_damaged(path) if settings.discard_damaged else 0
        directories.inspect(path, check=True)
        made = directories.recover(path, address)
    text = f"node {made.node_id} is now cluster {made.cluster_id}, with everything up to index {made.last_index}"
    text += f"; damaged records that were discarded: {discarded}" if discarded else ""
    call.result(asdict(made) | {"discarded_records": discarded}, text)


def _require_cluster(call: Call[RecoverSettings], path: Path, cluster_id: str) -> None:
    if cluster_id != call.operands[0]:
        raise UsageError(f"{path} belongs to cluster {cluster_id}, not to {call.operands[0]}")


recover = Tool("recover", USAGE, {"": Action(RecoverSettings, _recover, ("CLUSTER_ID",))}, has_drafts=True)
