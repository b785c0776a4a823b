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
from elastickv.tools.archives.compression import compressing
from elastickv.tools.archives.store import Displaced, Store, Writer, is_unexpected
from elastickv.tools.archiving.follower import Diverged, Follower, NewBackup, Schedule, Truncated
from elastickv.tools.archiving.reporting import Cluster, Reporter
from elastickv.tools.backups.client import STATUS_SECONDS, candidates, receive

_log = logging.getLogger(__name__)

_RETRY_SECONDS: Final = 1.0
_CONNECTION_SECONDS: Final = 600.0
"""After this time another node may be a better source."""
_KEEPALIVE_SECONDS: Final = 1.5
"""A dead node is noticed after twice this time. With `_RETRY_SECONDS` and `STATUS_SECONDS`, the archive continues from
another node after 7 seconds. The goal is to lose less than 10 seconds of writes."""
_LOOK_SECONDS: Final = 2.0
"""While another machine archives, the nodes are asked this often for their cluster, and whether it still reports."""
_AFTER_ERROR_SECONDS: Final = 30.0
_PROTECT_SECONDS: Final = 3 * 3600.0
"""An eighth of the shortest retention period that Object Lock can have."""
_PROTECT_RETRY_SECONDS: Final = 600.0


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
        self._cluster: Cluster | None = None
        self._reporter = Reporter()
        self._problem = ""

    def run(self) -> None:
        """Archive the cluster for ever. A store that refuses this at the beginning is an error; all later ones are
        logged, and everything is repeated.

        Several machines may do this with the same store: one of them has the lock, and releases it when it fails.
        """
        while not self._reporter.archive_id:
            try:
                self._reporter.archive_id = self._store.prepare()
            except ConnectionError as error:
                self._warn(error)
                time.sleep(self._store.poll_seconds)
        threading.Thread(target=self._report_for_ever, name="reports", daemon=True).start()
        threading.Thread(target=self._protect_for_ever, name="locks", daemon=True).start()
        self._problem = ""
        while True:
            self.take_turn()
            time.sleep(_RETRY_SECONDS)

    def take_turn(self) -> None:
        """Wait some time for the lock, and archive until there is an error."""
        try:
            cluster = self._look()
            if (writer := self._wait_for_lock(cluster)) is not None:
                with closing(writer):
                    self._archive_until_error(writer, cluster)
        except (AdminError, KvError, OSError) as error:
            self._warn(error)
        finally:
            self._follower = None  # another process may continue the files

    def _wait_for_lock(self, cluster: Cluster) -> Writer | None:
        end = time.monotonic() + _LOOK_SECONDS
        in_use = self._reporter.another_archives(cluster)
        while (writer := self._store.lock(cluster.id, in_use=in_use)) is None:
            self._problem = ""
            time.sleep(self._store.poll_seconds)
            if time.monotonic() > end or self._credentials()[0] not in ("", cluster.id):
                return None
        return writer

    def _archive_until_error(self, writer: Writer, locked: Cluster) -> None:
        self._follower = follower = Follower(writer, self._schedule)
        if not self._problem:
            _log.info("this process archives cluster %s", writer.timeline.cluster_id)
        while True:
            try:
                follower.settle_backup()
                cluster = self._look()
                if cluster.id != locked.id:
                    return
                self._archive(follower, cluster.sources)
            except (AdminError, KvError, OSError) as error:
                if follower.backup is None or isinstance(error, Displaced):
                    raise
                self._warn(error)
                time.sleep(_RETRY_SECONDS)

    def _warn(self, error: Exception) -> None:
        if str(error) != self._problem:
            self._problem = str(error)
            _log.warning("the archive is not up to date: %s", error)

    def _look(self) -> Cluster:
        cluster_id, self._secret = self._credentials()
        nodes = [
            node for node in candidates(ask_members(self._addresses, STATUS_SECONDS, cluster_id)) if node["cluster_id"]
        ]
        sources = [node["address"] for node in nodes]
        if not sources:
            raise AdminError("no node can be archived: there is no leader, or no node answers")
        # The members may all be replaced while this runs.
        self._addresses += [address for address in sources if address not in self._addresses]
        newest = max(nodes, key=lambda node: node["applied_index"])
        self._cluster = Cluster(newest["cluster_id"], sources, newest["archivers"])
        return self._cluster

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
            with backup.draft.writing() as file, compressing(file) as target:
                _, reader = receive(self._addresses, target, timeout=None, secret=self._secret, cluster_id=cluster_id)
            backup.header = reader.header
        except Exception as error:
            _log.warning("there is no new backup: %s", error, exc_info=is_unexpected(error))
        finally:
            backup.ended = True

    def _protect_for_ever(self) -> None:
        """Renew Object Lock regularly. While the cluster is down, no archiver has the writer's lock, so all renew."""
        while True:
            if self._follower is None and not self._problem:
                time.sleep(_RETRY_SECONDS)
                continue
            try:
                reason, pause = self._store.protect(), _PROTECT_SECONDS
            except Exception as error:  # if this lasts, the archive is behind, which has its own warning
                text = "the locks of the archive's objects were not checked: %s"
                _log.warning(text, error, exc_info=is_unexpected(error))
                reason, pause = self._reporter.unprotected, _PROTECT_RETRY_SECONDS
            if reason and reason != self._reporter.unprotected:
                _log.warning("Object Lock does not protect the archive: %s", reason)
            self._reporter.unprotected = reason
            time.sleep(_PROTECT_RETRY_SECONDS if reason else pause)

    def _report_for_ever(self) -> None:
        while True:
            time.sleep(0.2)
            try:
                if (cluster := self._cluster) is not None:
                    self._reporter.report(self._addresses, self._secret, cluster, self._follower, self._problem)
            except Exception as error:
                text = "the cluster does not learn how far the archive is: %s"
                _log.warning(text, error, exc_info=is_unexpected(error))
                time.sleep(_AFTER_ERROR_SECONDS)
