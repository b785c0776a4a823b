"""Tells the leader what this node's files with access keys and tokens contain (`metadata.revocations`).

The relay carries the announcements, because it never lets an earlier one overtake a later one.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable
from typing import Final

import orjson
from google.protobuf.wrappers_pb2 import BoolValue, BytesValue

from elastickv.errors import KvError
from elastickv.formats import Since
from elastickv.grpc_api.forwarding import Method
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.kv.ports import NodeControl, Store
from elastickv.kv.views.view import View
from elastickv.metadata import revocations
from elastickv.metadata.revocations import Announcement
from elastickv.process.tasks import cancel

log = logging.getLogger(__name__)

KEYS: Final = "keys"
TOKENS: Final = "tokens"
RETRY_SECONDS: Final = 0.2

_FLAGS: Final = {KEYS: "--dynamoCredentialsFile", TOKENS: "--grpcTokensFile"}
_ANNOUNCE: Final = Method("/elastickv.nodes/AnnounceFile", BoolValue, write=True, request=BytesValue)

Identity = Callable[[], tuple[str, str, str]]
"""Returns the IDs of the cluster, the node and its data directory."""


class Announcements:
    def __init__(self, store: Store, control: NodeControl, calls: LeaderCalls, request_timeout: float) -> None:
        self._store = store
        self._control = control
        self._request_timeout = request_timeout
        self._send = calls.add_own(_ANNOUNCE, self._apply)
        self._marks: dict[str, set[str]] = {}
        """What each kind of file contains."""
        self._pending: dict[str, set[str]] = {}
        """The files that the leader does not know yet, each with the marks that it has lost meanwhile."""
        self._task: asyncio.Task[None] | None = None

    def announce(self, identity: Identity, kind: str, marks: Iterable[str]) -> None:
        """Send the marks of a file that this node has read, and retry until the leader has them."""
        before, self._marks[kind] = self._marks.get(kind, set()), set(marks)
        self._pending[kind] = (self._pending.get(kind, set()) | before) - self._marks[kind]
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._send_pending(identity), name="announce access keys and tokens")

    async def stop(self) -> None:
        await cancel(self._task)

    async def _send_pending(self, identity: Identity) -> None:
        while self._store.view.format_version < Since.REVOCATIONS:  # noqa: ASYNC110
            await asyncio.sleep(RETRY_SECONDS)
        loop = asyncio.get_running_loop()
        report_at = loop.time() + self._request_timeout
        while self._pending:
            kind, dropped = next(iter(self._pending.items()))
            announcement = Announcement(*identity(), kind, sorted(self._marks[kind]), sorted(dropped))
            try:
                is_outdated: BoolValue = await self._send(BytesValue(value=orjson.dumps(announcement)))
            except KvError as error:
                if loop.time() > report_at:
                    report_at = float("inf")
                    log.warning(
                        "a change of %s has no effect on other nodes yet: it cannot be sent to the leader (%s)",
                        _FLAGS[kind],
                        error,
                    )
                await asyncio.sleep(RETRY_SECONDS)
                continue
            if self._pending[kind] is not dropped:  # the file was read again meanwhile
                continue
            del self._pending[kind]
            if is_outdated.value:
                log.warning(
                    "an entry of %s is revoked, because it was removed or changed in the file of another node; update "
                    "the file. To make the entry valid again, replace it with any other one, send SIGHUP, put it back, "
                    "and send SIGHUP",
                    _FLAGS[kind],
                )

    def _apply(self, view: View, request: BytesValue) -> BoolValue:
        """Runs on the leader."""
        members = {member.id for member in self._control.raft_status().members}
        return BoolValue(value=revocations.apply(view, Announcement(**orjson.loads(request.value)), members))
