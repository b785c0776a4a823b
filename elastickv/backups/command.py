"""The command lines of `elastickv backup`, `restore`, `inspect` and `recover`.

Exit codes: 0 success, 1 failure, 2 usage error. A failed command leaves no incomplete files.
"""

from __future__ import annotations

import json
import re
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, BinaryIO

from elastickv.admin.command import (
    FAILED,
    OK,
    ProtectedSettings,
    SecretSettings,
    Show,
    use_credentials,
)
from elastickv.config import (
    ADVERTISED_ADDRESS,
    BOOLEAN,
    NODE_ID,
    SINGLE_NODE_ID,
    Address,
    UsageError,
    duration,
    flag,
    flag_lines,
    flags_of,
    read_command_line,
    settings_of,
)
from elastickv.config.kinds import OPTIONAL_PATH, OPTIONAL_TIME, PATH, STRING
from elastickv.files import writing

# ---- backup ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class BackupSettings(SecretSettings):
    """Flags of `elastickv backup`"""

    timeout: float = flag("timeout", duration(least=1), "1h", "how long the backup may take")


BACKUP_USAGE = """\
Usage: elastickv backup FILE [flags]

Writes all data of a running cluster to a file, or to standard output if FILE is "-". The backup contains every write
that was acknowledged before the command. It comes from a follower if possible, and clients can go on reading and
writing. A program such as restic can encrypt the backup and store it elsewhere:

  elastickv backup - | restic backup --stdin --stdin-filename elastickv.backup

"""


def backup(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(BackupSettings)
    line = read_command_line(arguments, flags, ("FILE",))
    if line.wanted:
        show(BACKUP_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(BackupSettings, line.texts, environment)
    secret = use_credentials(settings, "raftDataDir" in line.texts)
    file = line.operands[0]

    def run() -> None:
        from elastickv.backups.client import receive

        with _target(file) as target:
            node, reader = receive(settings.address_texts, target, timeout=settings.timeout, secret=secret)
        header, end = reader.header, reader.end
        assert end is not None
        facts = {"node": node, **asdict(header), **asdict(end)}
        at = datetime.fromtimestamp(header.unix_ms / 1000, UTC).isoformat(timespec="seconds")
        text = (
            f"{end.keys} keys of cluster {header.cluster_id} at index {header.index}, {at}, from {node}: {end.digest}"
        )
        # Standard output may be the backup.
        _show_result(facts, text, settings.as_json, show if file != "-" else _to_stderr)

    return _run(run)


def _to_stderr(text: str) -> None:
    sys.stderr.write(f"{text}\n")


@contextmanager
def _target(file: str) -> Iterator[BinaryIO]:
    if file != "-":
        with writing(Path(file)) as target:
            yield target
        return
    yield sys.stdout.buffer
    sys.stdout.buffer.flush()


# ---- archive --------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class ArchiveSettings(SecretSettings):
    """Flags of `elastickv archive`"""

    every: float = flag("every", duration(least=1), "24h", "time between two complete backups")
    keep: float = flag("keep", duration(least=1), "168h", "how far back the cluster can be restored to any second")
    forget: bool = flag(
        "forget", BOOLEAN, "false", "instead, tell the cluster that it has no archive any more; needs no DIRECTORY"
    )


ARCHIVE_USAGE = """Usage: elastickv archive DIRECTORY [flags]

Archives a running cluster continuously, until it is stopped: complete backups, and between them every change within a
second. `elastickv restore DIRECTORY --until TIME` restores the data of any second. The directory must not fail
together with the nodes. If nodes fail, it uses others, and after a restart it goes on where it was. If several
machines run it with the same directory, one of them archives, and another one continues when that one fails.

The cluster keeps the log entries that the archive still needs, and warns when the archive is behind.

"""


def archive(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(ArchiveSettings)
    forget = any(re.fullmatch("--?forget(=.*)?", word) for word in arguments)
    line = read_command_line(arguments, flags, () if forget else ("DIRECTORY",))
    if line.wanted:
        show(ARCHIVE_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(ArchiveSettings, line.texts, environment)
    secret = use_credentials(settings, "raftDataDir" in line.texts)  # reports wrong flags at once
    if forget and not settings.forget:
        raise UsageError("DIRECTORY is needed without --forget")

    def run() -> None:
        from elastickv.backups.archiver import Archiver
        from elastickv.backups.client import call_leader
        from elastickv.backups.follower import Schedule
        from elastickv.observability.logs import Logging
        from elastickv.pb import raftadmin_pb2 as pb

        if settings.forget:
            call_leader(settings.address_texts, pb.RecordArchiveRequest(forget=True), pb.RecordArchiveResponse, secret)
            show("the cluster has no archive now, unless `elastickv archive` still runs somewhere")
            return
        with Logging("auto", "info"), suppress(KeyboardInterrupt):
            schedule, directory = Schedule(settings.every, settings.keep), Path(line.operands[0])
            Archiver(directory, settings.address_texts, schedule, lambda: use_credentials(settings, False)).run()

    return _run(run)


# ---- restore --------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class DirectorySettings:
    """Flags of subcommands that use the data directory of a node that does not run"""

    data_dir: Path = flag("raftDataDir", PATH, "data/", "data directory of the node")
    as_json: bool = flag("json", BOOLEAN, "false", "write the result as one JSON object")


@dataclass(frozen=True, slots=True)
class RecoverSettings(DirectorySettings):
    """Flags of `elastickv recover`"""

    address: Address = flag(
        "address", ADVERTISED_ADDRESS, "localhost:50051", "gRPC address of the node, at which the other nodes reach it"
    )


@dataclass(frozen=True, slots=True)
class RestoreSettings(RecoverSettings):
    """Flags of `elastickv restore`"""

    node_id: str = flag("raftId", NODE_ID, SINGLE_NODE_ID, "ID of the node")
    until: datetime | None = flag(
        "until",
        OPTIONAL_TIME,
        "",
        "restore the data of this time, such as 2026-12-17 14:05:00 (UTC), 2026-12-17 15:05 +01:00 or 10 minutes ago; "
        "FILE must be an archive",
    )
    cluster_id: str = flag(
        "cluster",
        STRING,
        "",
        "if the archive has several clusters: use this one, or one that had ended before it began",
    )
    only_list: bool = flag(
        "list", BOOLEAN, "false", "restore nothing: show the times that FILE has, and requests such as FLUSHALL"
    )


RESTORE_USAGE = """\
Usage: elastickv restore FILE [flags]

Creates a data directory from a backup, or from standard input if FILE is "-". FILE can also be a directory that
`elastickv archive` has written. Then --until restores the data of any time, otherwise the newest.
--list shows which times it has, and when FLUSHALL, FLUSHDB, SWAPDB and DeleteTable were executed.

The data directory must be empty. Afterwards, start the node with the same flags: it is the only member of a new
cluster. Add the other nodes with empty data directories (elastickv member add). Members of the old cluster cannot join.

"""


def restore(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(RestoreSettings)
    line = read_command_line(arguments, flags, ("FILE",))
    if line.wanted:
        show(RESTORE_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(RestoreSettings, line.texts, environment)
    file = line.operands[0]
    if "until" in line.texts and settings.until is None:
        raise UsageError("--until is empty; to restore the newest data, omit it")
    if settings.only_list and (settings.until or settings.cluster_id):
        raise UsageError("--list shows all times of all clusters; omit --until and --cluster")
    if (settings.until or settings.only_list or settings.cluster_id) and not Path(file).is_dir():
        wanted = "--list" if settings.only_list else "--until" if settings.until else "--cluster"
        raise UsageError(f"{wanted} needs a directory that `elastickv archive` has written, and {file} is not one")

    def run() -> None:
        from elastickv.backups import restoring

        if settings.only_list:
            facts, text = restoring.overview(Path(file))
        else:
            facts, text = restoring.restore(
                file, settings.until, settings.data_dir, settings.node_id, str(settings.address), settings.cluster_id
            )
        _show_result(facts, text, settings.as_json, show)

    return _run(run)


# ---- verify ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class VerifySettings(ProtectedSettings):
    """Flags of `elastickv verify`"""

    scratch: Path | None = flag(
        "scratch",
        OPTIONAL_PATH,
        "",
        "existing directory for the restored data, which is deleted; by default that of TMPDIR",
    )


VERIFY_USAGE = """\
Usage: elastickv verify FILE [flags]

Proves that a backup can be used: restores it to a temporary directory, compares the data, starts a node with it on this
machine's loopback address, and reads keys of every type. FILE can be "-" for standard input, or an archive.

With --address, the time of the backup is recorded in that cluster. All its nodes show it as the metric
elastickv_backup_verified_timestamp_seconds, so that an old one can raise an alert.

"""


def verify(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(VerifySettings)
    line = read_command_line(arguments, flags, ("FILE",))
    if line.wanted:
        show(VERIFY_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(VerifySettings, line.texts, environment)
    secret = use_credentials(settings, "raftDataDir" in line.texts)

    def run() -> None:
        from elastickv.backups.client import record
        from elastickv.backups.restore_points import Source
        from elastickv.backups.restoring import with_source
        from elastickv.backups.verify import Verified, verify

        def attempt(source: Source) -> tuple[Source, Verified]:
            with tempfile.TemporaryDirectory(prefix="elastickv-verify-", dir=settings.scratch) as scratch:
                return source, verify(source.reader, Path(scratch), source.later or ())

        source, found = with_source(line.operands[0], None, attempt)
        reader = source.reader
        if "address" in line.texts:
            record(settings.address_texts, reader.header.unix_ms, secret)
        read = ", ".join(f"{count} of type {kind}" for kind, count in found.redis_keys.items()) or "none"
        text = f"the backup can be used; keys that were read: {read}; DynamoDB tables: {found.dynamodb_tables}"
        _show_result({**asdict(reader.header), **asdict(found)}, text, settings.as_json, show)

    return _run(run)


# ---- inspect and recover --------------------------------------------------------------------------------------------

INSPECT_USAGE = """\
Usage: elastickv inspect [flags]

Shows what the data directory of a stopped node contains. When a cluster has lost its quorum, the node with the highest
last term has the newest data, and among those with the same term, the one with the highest last index.

"""


def inspect(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(DirectorySettings)
    line = read_command_line(arguments, flags)
    if line.wanted:
        show(INSPECT_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(DirectorySettings, line.texts, environment)

    def run() -> None:
        from elastickv.backups import directories

        facts = asdict(directories.inspect(settings.data_dir))
        width = max(map(len, facts))
        lines = [f"{name:{width}}  {', '.join(it) if isinstance(it, tuple) else it}" for name, it in facts.items()]
        _show_result(facts, "\n".join(lines), settings.as_json, show)

    return _run(run)


RECOVER_USAGE = """\
Usage: elastickv recover CLUSTER_ID [flags]

Continues a cluster that has lost its quorum for ever. The data directory must belong to a stopped node of this
cluster. The node then becomes the only member of a new cluster, with everything that it has. Start it with the same
flags as before, and add the other nodes with empty data directories (elastickv member add). The lost machines cannot
join the new cluster if they return.

What only the lost nodes had is lost: `elastickv inspect` shows which node has the newest data. There is no way back, so
copy the directory first.

"""


def recover(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    flags = flags_of(RecoverSettings)
    line = read_command_line(arguments, flags, ("CLUSTER_ID",))
    if line.wanted:
        show(RECOVER_USAGE + flag_lines(flags))
        return OK
    settings = settings_of(RecoverSettings, line.texts, environment)

    def run() -> None:
        from elastickv.backups import directories

        before = directories.inspect(settings.data_dir)
        if before.cluster_id != line.operands[0]:
            raise UsageError(f"{settings.data_dir} belongs to cluster {before.cluster_id}, not to {line.operands[0]}")
        made = directories.recover(settings.data_dir, str(settings.address))
        text = f"node {made.node_id} is now cluster {made.cluster_id}, with everything up to index {before.last_index}"
        _show_result(asdict(made), text, settings.as_json, show)

    return _run(run)


# ---- all ------------------------------------------------------------------------------------------------------------


def _show_result(facts: Mapping[str, Any], text: str, as_json: bool, show: Show) -> None:
    show(json.dumps(facts, indent=2) if as_json else text)


def _run(command: Callable[[], None]) -> int:
    """Run a command, and write its error to stderr."""
    from elastickv.admin.client import AdminError
    from elastickv.errors import KvError
    from elastickv.storage.data_dir import DataDirectoryError

    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that temporary files are deleted
    try:
        command()
        return OK
    except KeyboardInterrupt:
        return FAILED
    except (AdminError, DataDirectoryError, KvError, OSError) as error:
        _to_stderr(f"elastickv: {error}")
        return FAILED
