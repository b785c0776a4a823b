"""The command lines of `elastickv import` and `elastickv export`."""

from __future__ import annotations

import signal
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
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
from elastickv.files import writing
from elastickv.redis_api.migration.expiry import resume_expiry
from elastickv.redis_api.migration.rdb_file import RdbReader, RdbWriter
from elastickv.redis_api.migration.replication import Replication, ReplicationError
from elastickv.redis_api.migration.transfer import Forwarding, TransferError, export, write_keys

Show = Callable[[str], object]

OK, FAILED = 0, 1
_SECONDS_BETWEEN_REPORTS: Final = 5.0
_NOT_EXPIRING: Final = (
    "elastickv: the copied keys do not expire yet; repeat the import with --replace, or keep them as they are with "
    "`elastickv import --finish`\n"
)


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
such as redis://user:password@old.example.com:6379.

From a running server, the command first copies all data, and then every change, until you stop it. To move an
application, wait until the command says that it is up to date, and stop the application. When it says so again, stop
the command, and start the application with the address of the cluster. Until you stop the command, keys expire only
when the server deletes them. Then it gives them their real expiry times, so wait for it to end.

"""

EXPORT_USAGE = """\
Usage: elastickv export FILE [flags]

Writes all Redis keys and functions of a cluster to an RDB file, which redis-server 7.0 and newer load when they start.
Keys that change meanwhile have their old or their new value. For the data of one moment, export from a node that was
started with a restored backup (elastickv restore).

"""


def import_(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(ImportSettings)
    line = read_command_line(arguments, flags, () if "--finish" in arguments else ("SOURCE",))
    if line.wanted:
        show(IMPORT_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(ImportSettings, line.texts, environment)

    def run() -> None:
        report = _Report(show)
        with closing(_client(settings)) as client:
            if settings.finish:
                _finish(client, show)
                return
            source = line.operands[0]
            if "://" not in source:
                with open(source, "rb") as file:
                    for done in write_keys(client, RdbReader(file), replace=settings.replace):
                        report(f"{done} keys copied")
                show(f"{done} keys copied")
                return
            host, port, user, password = _server(source, settings.source_password_file)
            primary = redis.Redis(host, port, username=user or None, password=password or None, socket_timeout=60)
            replication = Replication(host, port, user, password)
            try:
                with closing(replication):
                    for done in write_keys(client, replication.rdb, replace=settings.replace, postpone_expiry=True):
                        report(f"{done} keys copied")
                    with suppress(KeyboardInterrupt):  # this is how the operator ends the following
                        show(f"{done} keys copied; now following the changes")
                        _follow(client, replication, primary, show)
                _finish(client, show)
            except BaseException:
                sys.stderr.write(_NOT_EXPIRING)
                raise

    return _run(run)


def _finish(client: redis.Redis, show: Show) -> None:
    report = _Report(show)
    for done in resume_expiry(client):
        report(f"setting the real expiry times: {done} keys examined")
    show("all keys have their real expiry times")


def _server(url: str, password_file: Path | None) -> tuple[str, int, str, str]:
    """Return the host, port, user and password of a running server."""
    parts = urlsplit(url)
    if parts.scheme != "redis" or not parts.hostname:
        raise UsageError(f'"{url}" is not the URL of a server, such as redis://old.example.com:6379')
    password = _first_line(password_file) or unquote(parts.password or "")
    return parts.hostname, parts.port or 6379, unquote(parts.username or ""), password


def _first_line(file: Path | None) -> str:
    return file.read_text(encoding="utf-8").partition("\n")[0] if file is not None else ""


def _follow(client: redis.Redis, replication: Replication, primary: redis.Redis, show: Show) -> None:
    """Copy all changes, and regularly show how much is missing."""
    ended = threading.Event()
    forwarding = Forwarding(client.connection_pool.get_connection(), replication.offset)

    def watch() -> None:
        while not ended.wait(_SECONDS_BETWEEN_REPORTS):
            try:
                behind = int(primary.info("replication")["master_repl_offset"]) - forwarding.offset
                show(f"{behind} bytes of changes are missing" if behind > 0 else "up to date")
            except redis.RedisError as error:
                show(f"it is not known whether changes are missing, because INFO failed: {error}")

    watching = threading.Thread(target=watch, name="progress", daemon=True)
    watching.start()
    try:
        forwarding.run(replication.commands())
    finally:
        ended.set()
        watching.join()
        primary.close()


class _Report:
    """Shows the progress from time to time."""

    def __init__(self, show: Show) -> None:
        self._show = show
        self._next = time.monotonic() + _SECONDS_BETWEEN_REPORTS

    def __call__(self, text: str) -> None:
        if time.monotonic() >= self._next:
            self._next = time.monotonic() + _SECONDS_BETWEEN_REPORTS
            self._show(text)


def export_(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(ClientSettings)
    line = read_command_line(arguments, flags, ("FILE",))
    if line.wanted:
        show(EXPORT_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(ClientSettings, line.texts, environment)
    path = Path(line.operands[0])

    def run() -> None:
        report = _Report(show)
        with closing(_client(settings)) as client, writing(path) as file:
            for done in export(client, RdbWriter(file.write)):
                report(f"{done} keys written")
        show(f"{done} keys written to {path}")

    return _run(run)


def _client(settings: ClientSettings) -> redis.Redis:
    # One connection, because the database is chosen for a connection.
    pool = redis.ConnectionPool(
        host=settings.address.host,
        port=settings.address.port,
        password=_first_line(settings.password_file) or None,
        max_connections=2,
        socket_timeout=60,
        connection_class=redis.SSLConnection if settings.for_redis_py else redis.Connection,
        **settings.for_redis_py,
    )
    return redis.Redis(connection_pool=pool, single_connection_client=True)


def _run(command: Callable[[], None]) -> int:
    def stop(*_: Any) -> None:
        raise KeyboardInterrupt

    signal.signal(signal.SIGTERM, stop)
    try:
        command()
    except KeyboardInterrupt:
        sys.stderr.write("elastickv: the command was interrupted before it was complete\n")
        return FAILED
    except (redis.RedisError, ReplicationError, TransferError, OSError, ValueError) as error:
        sys.stderr.write(f"elastickv: {error}\n")
        return FAILED
    return OK
