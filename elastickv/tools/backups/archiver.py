"""Keeps an archive up to date: chooses the nodes, makes the backups, and reports to the cluster what can be restored.

The log entries arrive continuously, so only the last second is missing when all machines are lost at once.
"""

from __future__ import annotations

import fcntl
import logging
import secrets
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

from elastickv.admin.client import AdminClient, AdminError
from elastickv.admin.cluster import ask_members, summary
from elastickv.errors import KvError
from elastickv.files import writing
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.storage.durable import write_file
from elastickv.tools.backups.archive import ID, LOCK
from elastickv.tools.backups.client import STATUS_SECONDS, call_leader, candidates, receive
from elastickv.tools.backups.follower import Diverged, Follower, NewBackup, Schedule, Truncated

_log = logging.getLogger(__name__)

_RETRY_SECONDS: Final = 1.0
_CONNECTION_SECONDS: Final = 600.0
"""After this time another node may be a better source."""
_KEEPALIVE_SECONDS: Final = 1.5
"""A dead node is noticed after twice this time. With `_RETRY_SECONDS` and `STATUS_SECONDS`, the archive continues from
another node after 7 seconds. The goal is to lose less than 10 seconds of writes."""
_BACKUP_SECONDS: Final = 6 * 3600.0
_REPORT_SECONDS: Final = 10.0


class Archiver:
    def __init__(
        self, directory: Path, addresses: Sequence[str], schedule: Schedule, credentials: Callable[[], str]
    ) -> None:
        """`credentials` reads the certificates again and returns the secret of the cluster, which a restore changes."""
        self._directory = directory
        self._addresses = list(addresses)
        self._schedule = schedule
        self._credentials = credentials
        self._secret = ""
        self._follower: Follower | None = None
        self._problem = ""

    def run(self) -> None:
        """Archive the cluster for ever. Errors are logged, and everything is repeated.

        Several machines may do this with the same directory: one of them has the lock, and releases it when it fails.
        """
        self._directory.mkdir(parents=True, exist_ok=True)
        (self._directory / LOCK).open("w").close()  # so that a directory that cannot be used is an error
        threading.Thread(target=self._report_for_ever, name="reports", daemon=True).start()
        while True:
            try:
                with (self._directory / LOCK).open("w") as lock:
                    fcntl.flock(lock, fcntl.LOCK_EX)
                    self._archive_until_error()
            except OSError as error:
                _log.warning("the archive cannot be locked: %s", error)
            self._follower = None  # another process may continue the files
            time.sleep(_RETRY_SECONDS)

    def _archive_until_error(self) -> None:
        while True:
            try:
                self._archive()
            except (AdminError, KvError, OSError) as error:
                if str(error) != self._problem:
                    self._problem = str(error)
                    _log.warning("the archive is not up to date: %s", error)
                if self._follower is None or self._follower.backup is None:
                    return
                time.sleep(_RETRY_SECONDS)

    def _archive(self) -> None:
        """Archive from one node for some time."""
        if self._follower is not None:
            self._follower.settle_backup()
        self._secret = self._credentials()
        reports = ask_members(self._addresses, STATUS_SECONDS)
        cluster_id, sources = summary(reports)["cluster_id"], candidates(reports)
        if not cluster_id or not sources:
            raise AdminError("no node can be archived: there is no leader, or no node answers")
        # The members may all be replaced while this runs.
        self._addresses += [one["address"] for one in sources if one["address"] not in self._addresses]
        if not (self._directory / ID).exists():
            write_file(self._directory / ID, f"{secrets.token_hex(8)}\n".encode())
        if self._follower is None or self._follower.archive.cluster_id != cluster_id:
            self._follower = Follower(self._directory / cluster_id, self._schedule)
        follower = self._follower
        for source in sources:
            try:
                return self.follow(follower, source["address"])
            except Truncated as error:
                reason = f"{error} on any node that answers"
            except Diverged as error:
                reason = f"{error}; were the nodes set back to an older copy of their disks?"
                break
        return follower.begin_timeline(reason)

    def follow(self, follower: Follower, address: str) -> None:
        """Archive the entries of this node for some time, or until the connection ends. Raises AdminError."""
        end = time.monotonic() + _CONNECTION_SECONDS
        try:
            request = pb.EntriesRequest(after=follower.connect())
            with AdminClient(address, 2 * _CONNECTION_SECONDS, self._secret, _KEEPALIVE_SECONDS) as client:
                for part in client.stream(request, pb.EntriesResponse):
                    if part.data:
                        follower.receive(part.data)
                        continue
                    if backup := follower.caught_up(part.unix_ms):
                        end = time.monotonic() + _CONNECTION_SECONDS  # the backup needs this connection
                        threading.Thread(target=self._back_up, args=(backup,), name="backup", daemon=True).start()
                    if self._problem:
                        self._problem = ""
                        _log.info("the archive is up to date again")
                    if time.monotonic() > end:
                        return
        finally:
            follower.disconnect()

    def _back_up(self, backup: NewBackup) -> None:
        try:
            with writing(backup.path) as target:
                _, reader = receive(self._addresses, target, timeout=_BACKUP_SECONDS, secret=self._secret)
            backup.header = reader.header
        except (AdminError, KvError, OSError) as error:
            _log.warning("there is no new backup: %s", error)
        finally:
            backup.ended = True

    def _report_for_ever(self) -> None:
        """The first report, and the first with something to restore, are sent at once."""
        sent, sent_at, problem = None, 0.0, ""
        while True:
            time.sleep(0.2)
            if (follower := self._follower) is None:
                continue
            now = (follower.archive.cluster_id, follower.restorable_ms, follower.needs_from)
            news = sent is None or list(map(bool, now)) != list(map(bool, sent)) or now[1] - sent[1] > 60_000
            if now == sent or (not news and time.monotonic() < sent_at + _REPORT_SECONDS):
                continue
            try:
                name = (self._directory / ID).read_text(errors="replace").strip()
                request = pb.RecordArchiveRequest(id=name, cluster_id=now[0], unix_ms=now[1], needs_from=now[2])
                call_leader(self._addresses, request, pb.RecordArchiveResponse, self._secret)
                sent, sent_at, problem = now, time.monotonic(), ""
            except (AdminError, OSError) as error:
                if str(error) != problem:
                    problem = str(error)
                    _log.warning("the cluster does not learn how far the archive is: %s", error)
                time.sleep(_RETRY_SECONDS)
