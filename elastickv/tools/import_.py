"""`elastickv import`: copies the data of Redis or Valkey into a cluster."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

from elastickv.config import BOOLEAN, OPTIONAL_PATH, UsageError, flag
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.losses import ACCEPT_LOSS, Losses, loss_kinds
from elastickv.tools.settings import RedisClientSettings

_LOSSES = (
    "keys",
    "functions",
    "writes",
    "numbers",
    "indexes",
    "index-details",
    "dictionaries",
    "modules",
    "trailing-bytes",
)


@dataclass(frozen=True, slots=True)
class ImportSettings(RedisClientSettings):
    """Flags of `elastickv import`"""

    replace: bool = flag("replace", BOOLEAN, "false", "replace keys, functions and indexes that exist in the cluster")
    indexes: bool = flag("indexes", BOOLEAN, "true", "create the search indexes that the running server has")
    finish: bool = flag(
        "finish", BOOLEAN, "false", "copy nothing, and let the cluster remove expired keys again after a killed import"
    )
    source_password_file: Path | None = flag(
        "sourcePassFile",
        OPTIONAL_PATH,
        "",
        "file with the password of the running server, so that the password is not in the command line",
    )
    source_ca_file: Path | None = flag(
        "sourceTlsCaFile",
        OPTIONAL_PATH,
        "",
        "CA certificates for a rediss:// server, if the system does not trust its CA",
    )
    source_cert_file: Path | None = flag(
        "sourceTlsCertFile", OPTIONAL_PATH, "", "certificate to show to a rediss:// server that asks for one"
    )
    source_key_file: Path | None = flag(
        "sourceTlsKeyFile", OPTIONAL_PATH, "", "private key of --sourceTlsCertFile, unless that file has it"
    )
    scratch: Path | None = flag(
        "scratch",
        OPTIONAL_PATH,
        "",
        "existing directory for data that the cluster has not accepted yet; by default the directory in TMPDIR",
    )
    dry_run: bool = flag("dryRun", BOOLEAN, "false", "write nothing: read the source, and list what would not fit")
    accept_loss: tuple[str, ...] = flag("acceptLoss", loss_kinds(*_LOSSES), "", ACCEPT_LOSS)


_TLS_FLAGS = ("sourceTlsCaFile", "sourceTlsCertFile", "sourceTlsKeyFile")


USAGE = """\
Usage: elastickv import SOURCE [flags]
       elastickv import --finish [flags]

Copies all keys and functions of Redis or Valkey into a cluster. SOURCE is an RDB file, "-" for an RDB file on standard
input, or the URL of a running server, such as redis://user@old.example.com:6379, or rediss://… for TLS. If the
URL names any node of a Redis Cluster, all shards are copied. Search indexes are copied only from a running server.

From a running server, the command first copies all data, and then every change, until you stop it. To move an
application, wait until the command says that it is up to date, and stop the application. Then press Ctrl-C once: the
command catches up with the server, and compares the cluster with it. When the command has ended with exit code 0, start
the application with the address of the cluster.

What cannot be copied is named at the end, and gives exit code 1 unless --acceptLoss has its kind.

"""


def _import(call: Call[ImportSettings]) -> None:
    from elastickv.tools.migration.dry_run import dry_run, dry_run_of_server
    from elastickv.tools.migration.errors import concluding
    from elastickv.tools.migration.expiry import CLIENT_NAME, resume_expiry
    from elastickv.tools.migration.from_file import import_file, items_of_file
    from elastickv.tools.migration.from_server import import_server
    from elastickv.tools.migration.session import SOURCE, reach, session
    from elastickv.tools.migration.source import Tls
    from elastickv.tools.other_server import server_at
    from elastickv.tools.scratch import temporary_files_in

    settings, show = call.settings, call.show
    source = "" if settings.finish else call.operands[0]
    if settings.finish and settings.dry_run:
        raise UsageError("--dryRun cannot be used with --finish")
    if settings.finish:
        call.warn_unused("with --finish", "replace", "indexes", "scratch", "acceptLoss", "sourcePassFile", *_TLS_FLAGS)
    elif "://" not in source:
        call.warn_unused("when SOURCE is a file", "indexes", "sourcePassFile", *_TLS_FLAGS)
    if re.fullmatch(r"[^/]+:[0-9]+", source) and not Path(source).exists():
        raise UsageError("SOURCE is no file; the URL of a running server begins with redis:// or rediss://")
    tls = Tls(settings.source_ca_file, settings.source_cert_file, settings.source_key_file)
    server = server_at(source, "source", settings.source_password_file, tls) if "://" in source else None
    losses = Losses([*settings.accept_loss, *(["indexes"] if server and not settings.indexes else [])])
    replace, indexes = settings.replace, settings.indexes
    with (
        temporary_files_in(settings.scratch),
        session(call, name=CLIENT_NAME if server else None) as (cluster, signals),
        concluding(losses, show),
    ):
        if server:
            reach(server.client, SOURCE)
        if settings.finish:
            resume_expiry(cluster, show)
        elif server and settings.dry_run:
            dry_run_of_server(cluster, server, show, losses, replace=replace, with_indexes=indexes)
        elif settings.dry_run:
            dry_run(cluster, items_of_file(Path(source), losses, show), show, losses, replace=replace)
        elif server:
            import_server(cluster, server, show, losses, signals.expect_request, replace=replace, with_indexes=indexes)
        else:
            import_file(cluster, Path(source), show, losses, replace=replace)


import_ = Tool("import", USAGE, {"": Action(ImportSettings, _import, ("SOURCE",), instead="finish")})
