"""`elastickv import`: copies the data of Redis or Valkey into a cluster."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import unquote, urlsplit

from elastickv.config import BOOLEAN, OPTIONAL_PATH, UsageError, flag
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import RedisClientSettings, passwords_in

if TYPE_CHECKING:
    from elastickv.tools.migration.source import Server


@dataclass(frozen=True, slots=True)
class ImportSettings(RedisClientSettings):
    """Flags of `elastickv import`"""

    replace: bool = flag("replace", BOOLEAN, "false", "replace keys and functions that exist in the cluster")
    finish: bool = flag(
        "finish", BOOLEAN, "false", "copy nothing, and give the keys of an interrupted import their real expiry times"
    )
    source_password_file: Path | None = flag(
        "sourcePassFile",
        OPTIONAL_PATH,
        "",
        "file with the password of the running server, so that the password is not in the command line",
    )


USAGE = """\
Usage: elastickv import SOURCE [flags]
       elastickv import --finish [flags]

Copies all keys and functions of Redis or Valkey into a cluster. SOURCE is an RDB file, or the URL of a running server,
such as redis://user:password@old.example.com:6379. With any node of a Redis Cluster, all shards are copied.

From a running server, the command first copies all data, and then every change, until you stop it. To move an
application, wait until the command says that it is up to date, and stop the application. Then press Ctrl-C once: the
command catches up with the server, compares the cluster with it, and gives the keys their real expiry times. Until
then, keys expire only when the server deletes them. When the command has ended with exit code 0, start the application
with the address of the cluster.

"""


def _import(call: Call[ImportSettings]) -> None:
    from elastickv.tools.migration.expiry import resume_expiry
    from elastickv.tools.migration.from_file import import_file
    from elastickv.tools.migration.from_server import import_server
    from elastickv.tools.migration.session import session

    settings, show = call.settings, call.show
    if settings.finish:
        call.warn_unused("with --finish", "replace", "sourcePassFile")
    elif "://" not in call.operands[0]:
        call.warn_unused("when SOURCE is a file", "sourcePassFile")
    with session(call) as (cluster, signals):
        if settings.finish:
            resume_expiry(cluster, show)
        elif "://" in call.operands[0]:
            server = _server(call.operands[0], settings.source_password_file)
            import_server(cluster, server, show, signals.expect_request, replace=settings.replace)
        else:
            import_file(cluster, Path(call.operands[0]), show, replace=settings.replace)


def _server(url: str, password_file: Path | None) -> Server:
    from elastickv.tools.migration.session import accepted
    from elastickv.tools.migration.source import Server

    parts = urlsplit(url)
    if parts.scheme != "redis" or not parts.hostname:
        raise UsageError(f'"{url}" is not the URL of a server, such as redis://old.example.com:6379')
    server = partial(Server, parts.hostname, parts.port or 6379, unquote(parts.username or ""))
    passwords = passwords_in(password_file, "sourcePassFile") or [unquote(parts.password or "")]
    return server(accepted(passwords, lambda password: server(password).client))


import_ = Tool("import", USAGE, {"": Action(ImportSettings, _import, ("SOURCE",), instead="finish")})
