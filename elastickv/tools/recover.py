"""`elastickv recover`: continues a cluster that has lost its quorum for ever."""

from __future__ import annotations

from dataclasses import asdict, dataclass

from elastickv.config import BOOLEAN, UsageError, flag
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import NodeSettings

USAGE = """\
Usage: elastickv recover CLUSTER_ID [flags]

Continues a cluster that has lost its quorum for ever. The data directory must belong to a stopped node of this
cluster. The node then becomes the only member of a new cluster, with everything that it has. Start it with the same
flags as before, and add the other nodes with empty data directories (elastickv member add). The lost machines cannot
join the new cluster if they return.

What only the lost nodes had is lost: `elastickv inspect` shows which node has the newest data. There is no way back, so
copy the directory first.

"""


@dataclass(frozen=True, slots=True)
class RecoverSettings(NodeSettings):
    discard_damaged: bool = flag(
        "discardDamaged", BOOLEAN, "false", "if the state is damaged, go on without the damaged records"
    )


def _recover(call: Call[RecoverSettings]) -> None:
    from elastickv.tools.backups import directories

    settings = call.settings
    if (cluster_id := directories.cluster_of(settings.data_dir)) != call.operands[0]:
        raise UsageError(f"{settings.data_dir} belongs to cluster {cluster_id}, not to {call.operands[0]}")
    discarded = directories.discard_damaged(settings.data_dir) if settings.discard_damaged else 0
    before = directories.inspect(settings.data_dir, check=True)
    made = directories.recover(settings.data_dir, str(settings.address))
    text = f"node {made.node_id} is now cluster {made.cluster_id}, with everything up to index {before.last_index}"
    text += f"; damaged records that were discarded: {discarded}" if discarded else ""
    call.result(asdict(made) | {"discarded_records": discarded}, text)


recover = Tool("recover", USAGE, {"": Action(RecoverSettings, _recover, ("CLUSTER_ID",))}, has_drafts=True)
