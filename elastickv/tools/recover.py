"""`elastickv recover`: continues a cluster that has lost its quorum for ever."""

from __future__ import annotations

from dataclasses import asdict

from elastickv.config import UsageError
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


def _recover(call: Call[NodeSettings]) -> None:
    from elastickv.tools.backups import directories

    settings = call.settings
    before = directories.inspect(settings.data_dir, check=True)
    if before.cluster_id != call.operands[0]:
        raise UsageError(f"{settings.data_dir} belongs to cluster {before.cluster_id}, not to {call.operands[0]}")
    made = directories.recover(settings.data_dir, str(settings.address))
    text = f"node {made.node_id} is now cluster {made.cluster_id}, with everything up to index {before.last_index}"
    call.result(asdict(made), text)


recover = Tool("recover", USAGE, {"": Action(NodeSettings, _recover, ("CLUSTER_ID",))}, has_drafts=True)
