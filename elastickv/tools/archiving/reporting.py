"""What an archiver tells the cluster, and what it learns there about the other archivers."""

from __future__ import annotations

import logging
import secrets
import socket
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from elastickv.admin.client import AdminClient, AdminError
from elastickv.observability.status import ArchiverReport
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.tools.archiving.follower import Follower
from elastickv.tools.backups.client import STATUS_SECONDS, leader_address

_log = logging.getLogger(__name__)

_REPORT_SECONDS: Final = 5.0
_SILENT_SECONDS: Final = 7.0
"""After this time without a report, the other archivers begin to watch the lock in the bucket."""
_PROBLEM_SECONDS: Final = 30.0
"""A lasting problem is reported again after this time."""
_RETRY_SECONDS: Final = 1.0


@dataclass(frozen=True, slots=True)
class Cluster:
    """The cluster, as its nodes have described it."""

    id: str
    sources: Sequence[str]
    """The addresses of the nodes that the archiver can read from, the best first."""
    archivers: Mapping[str, ArchiverReport]


class Reporter:
    def __init__(self) -> None:
        self.archive_id = ""
        self.unprotected = ""
        """Why Object Lock does not protect the archive; empty if it does, or if the store has no such lock."""
        self._process = secrets.token_hex(8)
        self._leader = ("", "")
        """The ID of the cluster, and the address that has accepted the last report. A search for the leader waits for
        nodes that are down."""
        self._sent = pb.RecordArchiveRequest()
        self._sent_at = 0.0
        self._failure = ""

    def another_archives(self, cluster: Cluster) -> bool:
        last = cluster.archivers.get(self.archive_id)
        if last is None:
            return False
        return last["process"] != self._process and not last["problem"] and last["age_seconds"] < _SILENT_SECONDS

    def report(
        self, addresses: Sequence[str], secret: str, cluster: Cluster, follower: Follower | None, problem: str
    ) -> None:
        """Say how far the archive is, or why this process cannot write it, if a report is due."""
        request = pb.RecordArchiveRequest(id=self.archive_id, machine=socket.gethostname(), process=self._process)
        request.unprotected = self.unprotected
        if problem and (follower is not None or not self.another_archives(cluster)):
            request.cluster_id, request.problem = cluster.id, problem
        elif follower is not None:
            request.cluster_id = follower.writer.timeline.cluster_id
            request.unix_ms, request.needs_from = follower.restorable_ms, follower.needs_from
        if request.cluster_id and self._is_due(request) and self._send(request, addresses, secret):
            self._sent, self._sent_at = request, time.monotonic()
            if follower is not None and not request.problem:
                follower.writer.reported()

    def _is_due(self, request: pb.RecordArchiveRequest) -> bool:
        """Return whether to report now. The first report, and the first with something to restore, do not wait."""
        sent, waited = self._sent, time.monotonic() - self._sent_at
        if request.problem:
            return waited > (_PROBLEM_SECONDS if sent.problem else _REPORT_SECONDS)
        has_begun = (bool(request.unix_ms), bool(request.needs_from)) != (bool(sent.unix_ms), bool(sent.needs_from))
        if has_begun or request.cluster_id != sent.cluster_id or request.unix_ms - sent.unix_ms > 90_000:
            return True
        return waited > _REPORT_SECONDS

    def _send(self, request: pb.RecordArchiveRequest, addresses: Sequence[str], secret: str) -> bool:
        is_known = self._leader[0] == request.cluster_id
        try:
            if not is_known:
                self._leader = request.cluster_id, leader_address(addresses, request.cluster_id)
            with AdminClient(self._leader[1], STATUS_SECONDS, secret) as client:
                client.call(request, pb.RecordArchiveResponse)
        except AdminError as error:
            self._leader = "", ""
            if not is_known:
                if str(error) != self._failure:
                    self._failure = str(error)
                    _log.warning("the cluster does not learn how far the archive is: %s", error)
                time.sleep(_RETRY_SECONDS)
            return False
        self._failure = ""
        return True
