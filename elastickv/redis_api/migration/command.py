"""The command lines of `elastickv import` and `elastickv export`."""

from __future__ import annotations

import signal
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote, urlsplit

import redis

from elastickv.config import (
    ADVERTISED_ADDRESS,
    BOOLEAN,
    OPTIONAL_PATH,
    Address,
    TlsClientSettings,
    UsageError,
    flag,
    flag_lines,
    flags_of,
    read_command_line,
    settings_of,
)
from elastickv.redis_api.migration.errors import TransferError
from elastickv.redis_api.migration.expiry import resume_expiry
from elastickv.redis_api.migration.from_file import import_file
from elastickv.redis_api.migration.from_server import import_server
from elastickv.redis_api.migration.progress import Show
from elastickv.redis_api.migration.source import Server
from elastickv.redis_api.migration.to_file import export

OK, FAILED = 0, 1
_SAME_SIGNAL_SECONDS: Final = 1.0
"""Programs such as `timeout` send one signal to both the process and its group, so that it arrives twice."""


@dataclass(frozen=True, slots=True)
class _AddressSettings:
    address: Address = flag(
        "redisAddress", ADVERTISED_ADDRESS, "localhost:6379", "Redis address of any node of the cluster"
    )
    password_file: Path | None = flag(
        "redisPassFile", OPTIONAL_PATH, "", "file with the password of the cluster in its first line"
    )


@dataclass(frozen=True, slots=True)
class ClientSettings(TlsClientSettings, _AddressSettings):
    """Flags of both subcommands"""


@dataclass(frozen=True, slots=True)
class ImportSettings(ClientSettings):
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


IMPORT_USAGE = """\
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

EXPORT_USAGE = """\
Usage: elastickv export FILE [flags]

Writes all Redis keys and functions of a cluster to an RDB file, which redis-server 7.0 and newer load when they start.
Keys that change meanwhile have their old or their new value. For the data of one moment, export from a node that was
started with a restored backup (elastickv restore). The command compares the file with the cluster, and fails if they
differ.

"""


def import_(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(ImportSettings)
    line = read_command_line(arguments, flags, () if "--finish" in arguments else ("SOURCE",))
    if line.wanted:
        show(IMPORT_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(ImportSettings, line.texts, environment)

    def run(signals: _Signals) -> None:
        with _client(settings) as cluster:
            if settings.finish:
                resume_expiry(cluster, show)
            elif "://" in line.operands[0]:
                server = _server(line.operands[0], settings.source_password_file)
                import_server(cluster, server, show, signals.expect_request, replace=settings.replace)
            else:
                import_file(cluster, Path(line.operands[0]), show, replace=settings.replace)

    return _run(run)


def _server(url: str, password_file: Path | None) -> Server:
    parts = urlsplit(url)
    if parts.scheme != "redis" or not parts.hostname:
        raise UsageError(f'"{url}" is not the URL of a server, such as redis://old.example.com:6379')
    password = _first_line(password_file) or unquote(parts.password or "")
    return Server(parts.hostname, parts.port or 6379, unquote(parts.username or ""), password)


def _first_line(file: Path | None) -> str:
    return file.read_text(encoding="utf-8").partition("\n")[0] if file is not None else ""


def export_(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(ClientSettings)
    line = read_command_line(arguments, flags, ("FILE",))
    if line.wanted:
        show(EXPORT_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(ClientSettings, line.texts, environment)
    path = Path(line.operands[0])

    def run(_: _Signals) -> None:
        with _client(settings) as cluster:
            export(cluster, path, show)

    return _run(run)


def _client(settings: ClientSettings) -> redis.Redis:
    pool = redis.ConnectionPool(
        host=settings.address.host,
        port=settings.address.port,
        password=_first_line(settings.password_file) or None,
        max_connections=1 << 16,  # two for each shard of a Redis Cluster
        protocol=2,
        socket_timeout=60,
        connection_class=redis.SSLConnection if settings.for_redis_py else redis.Connection,
        **settings.for_redis_py,
    )
    return redis.Redis.from_pool(pool)


class _Signals:
    """SIGINT and SIGTERM raise KeyboardInterrupt, except the first one after `expect_request`."""

    def __init__(self) -> None:
        self._expected = False
        self._requested_at: float | None = None
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, self._handle)

    def _handle(self, *_: Any) -> None:
        if self._requested_at is None and self._expected:
            self._requested_at = time.monotonic()
        elif self._requested_at is None or time.monotonic() - self._requested_at > _SAME_SIGNAL_SECONDS:
            raise KeyboardInterrupt

    def expect_request(self) -> Callable[[], bool]:
        """Return a function that reports whether the signal has come."""
        self._expected = True
        return lambda: self._requested_at is not None


def _run(command: Callable[[_Signals], None]) -> int:
    try:
        command(_Signals())
    except KeyboardInterrupt:
        sys.stderr.write("elastickv: the command was interrupted before it was complete\n")
        return FAILED
    except (redis.RedisError, TransferError, OSError, ValueError) as error:
        sys.stderr.write(f"elastickv: {error}\n")
        return FAILED
    return OK
