"""`elastickv export`: writes the Redis keys of a cluster to an RDB file."""

from __future__ import annotations

from pathlib import Path

from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import RedisClientSettings

USAGE = """\
Usage: elastickv export FILE [flags]

Writes all Redis keys and functions of a cluster to an RDB file, which redis-server 7.0 and newer load when they start.
Keys that change meanwhile have their old or their new value. For the data of one moment, export from a node that was
started with a restored backup (elastickv restore). The command compares the file with the cluster, and fails if they
differ.

"""


def _export(call: Call[RedisClientSettings]) -> None:
    from elastickv.tools.migration.session import session
    from elastickv.tools.migration.to_file import export

    with session(call) as (cluster, _):
        export(cluster, Path(call.operands[0]), call.show)


export_ = Tool("export", USAGE, {"": Action(RedisClientSettings, _export, ("FILE",))})
