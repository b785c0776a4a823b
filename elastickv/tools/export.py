"""`elastickv export`: writes the Redis keys of a cluster to an RDB file."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from elastickv.config import OPTIONAL_PATH, UsageError, flag
from elastickv.config.kinds import choice
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import RedisClientSettings


@dataclass(frozen=True, slots=True)
class ExportSettings(RedisClientSettings):
    """Flags of `elastickv export`"""

    dialect: str = flag(
        "rdbDialect",
        choice("auto", "valkey", "redis"),
        "auto",
        "which server must be able to load the file if hash fields have a TTL; auto uses the cluster's setting "
        "rdb-dialect",
    )
    scratch: Path | None = flag(
        "scratch",
        OPTIONAL_PATH,
        "",
        "existing directory for temporary copies of large values; by default the directory in TMPDIR",
    )


USAGE = """\
Usage: elastickv export FILE [flags]

Writes all Redis keys and functions of a cluster to an RDB file, as they are at one moment, while clients keep writing.
Valkey and Redis 7.0 and newer load the file when they start. If hash fields have a TTL, the file needs Valkey 9, or
Redis 7.4 with --rdbDialect redis. The command compares the file with the cluster, and fails if they differ. Search
indexes are not in the file, so the command prints the FT.CREATE command for each index.

"""


def _export(call: Call[ExportSettings]) -> None:
    from elastickv.tools.migration.session import session
    from elastickv.tools.migration.to_file import export
    from elastickv.tools.scratch import temporary_files_in

    if call.operands[0] == "-":
        raise UsageError("export writes only to a file; `redis-cli --rdb -` writes the same to standard output")
    with temporary_files_in(call.settings.scratch), session(call) as (cluster, _):
        export(cluster, Path(call.operands[0]), call.show, call.settings.dialect)


export_ = Tool("export", USAGE, {"": Action(ExportSettings, _export, ("FILE",))})
