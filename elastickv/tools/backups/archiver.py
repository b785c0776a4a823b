"""Keeps an archive up to date: chooses the nodes, makes the backups, and reports to the cluster what can be restored.

The log entries arrive continuously, so only the last second or two are missing when all machines are lost at once.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import Final

from elastickv.admin.client import AdminClient, AdminError
from elastickv.admin.cluster import ask_members
from elastickv.errors import KvError
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.tools.backups.client import STATUS_SECONDS, call_leader, candidates, receive
from elastickv.tools.backups.follower import Diverged, Follower, NewBackup, Schedule, Truncated
from elastickv.tools.backups.store import Displaced, Store, Writer

_log = logging.getLogger(__name__)

_RETRY_SECONDS: Final = 1.0
_CONNECTION_SECONDS: Final = 600.0
"""After this time another node may be a better source."""
_KEEPALIVE_SECONDS: Final = 1.5
"""A dead node is noticed after twice this time. With `_RETRY_SECONDS` and `STATUS_SECONDS`, the archive continues from
another node after 7 seconds. The goal is to lose less than 10 seconds of writes."""
_BACKUP_SECONDS: Final = 6 * 3600.0
_REPORT_SECONDS: Final = 10.0
_WAIT_SECONDS: Final = 30.0
"""While another machine archives, the nodes are asked this often to which cluster they belong."""


class Archiver:
    def __init__(
        self, store: Store, addresses: Sequence[str], schedule: Schedule, credentials: Callable[[], tuple[str, str]]
    ) -> None:
        """`credentials` reads the certificates again, and returns the ID and the secret of the cluster, which a restore
        changes. Without an ID, it is the cluster of the first node that answers."""
        self._store = store
        self._addresses = list(addresses)
        self._schedule = schedule
        self._credentials = credentials
        self._secret = ""
        self._follower: Follower | None = None
        self._problem = ""

    def run(self) -> None:
        """Archive the cluster for ever. A store that refuses this at the beginning is an error; all later ones are
        logged, and everything is repeated.

        Several machines may do this with the same store: one of them has the lock, and releases it when it fails.
        """
        name = ""
        while not name:
            try:
                name = self._store.prepare()
            except ConnectionError as error:
                self._warn(error)
                time.sleep(self._store.poll_seconds)
        threading.Thread(target=self._report_for_ever, args=(name,), name="reports", daemon=True).start()
        while True:
            self.take_turn()
            time.sleep(_RETRY_SECONDS)

    def take_turn(self) -> None:
        """Wait some time for the lock, and archive until there is an error."""
        try:
            cluster_id, _ = self._sources()
            end = time.monotonic() + _WAIT_SECONDS
            while (writer := self._store.lock(cluster_id)) is None:
                if time.monotonic() > end or self._credentials()[0] not in ("", cluster_id):
                    return
                time.sleep(self._store.poll_seconds)
            with closing(writer):
                self._archive_until_error(writer)
        except (AdminError, KvError, OSError) as error:
            self._warn(error)
        finally:
            self._follower = None  # another process may continue the files

    def _archive_until_error(self, writer: Writer) -> None:
        self._follower = follower = Follower(writer, self._schedule)
        if not self._problem:
            _log.info("this process archives cluster %s", writer.timeline.cluster_id)
        while True:
            try:
                follower.settle_backup()
                cluster_id, sources = self._sources()
                if cluster_id != writer.timeline.cluster_id:
                    return
                self._archive(follower, sources)
            except (AdminError, KvError, OSError) as error:
                if follower.backup is None or isinstance(error, Displaced):
                    raise
                self._warn(error)
                time.sleep(_RETRY_SECONDS)

    def _warn(self, error: Exception) -> None:
        if str(error) != self._problem:
            self._problem = str(error)
            _log.warning("the archive is not up to date: %s", error)

    def _sources(self) -> tuple[str, list[str]]:
        """Return the ID of the cluster, and the addresses from which it can be archived, the best first."""
        cluster_id, self._secret = self._credentials()
        nodes = [
            one for one in candidates(ask_members(self._addresses, STATUS_SECONDS, cluster_id)) if one["cluster_id"]
        ]
        sources = [one["address"] for one in nodes]
        if not sources:
            raise AdminError("no node can be archived: there is no leader, or no node answers")
        # The members may all be replaced while this runs.
        self._addresses += [address for address in sources if address not in self._addresses]
        return nodes[0]["cluster_id"], sources

    def _archive(self, follower: Follower, sources: Sequence[str]) -> None:
        """Archive from one node for some time."""
        for source in sources:
            try:
                return self.follow(follower, source)
            except Truncated as error:
                reason = f"{error} on any node that answers"
            except Diverged as error:
                reason = str(error)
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
                        arguments = (backup, follower.writer.timeline.cluster_id)
                        threading.Thread(target=self._back_up, args=arguments, name="backup", daemon=True).start()
                    if self._problem:
                        self._problem = ""
                        _log.info("the archive is up to date again")
                    if time.monotonic() > end:
                        return
        finally:
            follower.disconnect()

    def _back_up(self, backup: NewBackup, cluster_id: str) -> None:
        try:
            with backup.draft.writing() as target:
                _, reader = receive(
                    self._addresses, target, timeout=_BACKUP_SECONDS, secret=self._secret, cluster_id=cluster_id
                )
            backup.header = reader.header
        except (AdminError, KvError, OSError) as error:
            _log.warning("there is no new backup: %s", error)
        finally:
            backup.ended = True

    def _report_for_ever(self, name: str) -> None:
        """The first report, and the first with something to restore, are sent at once."""
        sent, sent_at, problem = None, 0.0, ""
        while True:
            time.sleep(0.2)
            if (follower := self._follower) is None:
                continue
            now = (follower.writer.timeline.cluster_id, follower.restorable_ms, follower.needs_from)
            news = sent is None or list(map(bool, now)) != list(map(bool, sent)) or now[1] - sent[1] > 60_000
            if now == sent or (not news and time.monotonic() < sent_at + _REPORT_SECONDS):
                continue
            try:
                request = pb.RecordArchiveRequest(id=name, cluster_id=now[0], unix_ms=now[1], needs_from=now[2])
                call_leader(self._addresses, request, pb.RecordArchiveResponse, self._secret, now[0])
                sent, sent_at, problem = now, time.monotonic(), ""
            except AdminError as error:
                if str(error) != problem:
                    problem = str(error)
                    _log.warning("the cluster does not learn how far the archive is: %s", error)
                time.sleep(_RETRY_SECONDS)
