"""Measures the hidden space now and then, so that a status or a scrape only reads the last figures."""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Callable
from contextlib import closing
from random import Random
from typing import Final

from elastickv.app.hidden_space import of_dynamodb, of_grpc, of_redis
from elastickv.app.hidden_space.survey import Survey, surveying
from elastickv.errors import KvError
from elastickv.observability.status import Hidden
from elastickv.process.tasks import cancel, on_thread
from elastickv.runtime.group import Group
from elastickv.storage.state.fixed_state import LmdbFixedState

_log = logging.getLogger(__name__)

Estimator = Callable[[Survey], float]

ESTIMATORS: Final[dict[Hidden, Estimator]] = {
    Hidden.GRPC_HISTORY: of_grpc.history_bytes,
    Hidden.DYNAMODB_STREAMS: of_dynamodb.stream_bytes,
    Hidden.DYNAMODB_BACKUPS: of_dynamodb.backup_bytes,
    Hidden.DYNAMODB_DELETED: of_dynamodb.dropped_bytes,
    Hidden.REDIS_DELETED: of_redis.deleted_bytes,
    Hidden.REDIS_EXPIRED: of_redis.expired_bytes,
    Hidden.SEARCH_DELETED: of_redis.deleted_document_bytes,
}
_LEAST_PAUSE_SECONDS: Final = 10.0
_LONGEST_PAUSE_SECONDS: Final = 300.0
_PAUSE_FACTOR: Final = 100
"""A pause is this many times as long as the measurement before it, which may have had to wait for the disk."""


class HiddenSpace:
    def __init__(self, group: Group) -> None:
        self._group = group
        self._replica = group.replica
        self._task: asyncio.Task[None] | None = None
        self._stop = threading.Event()
        self._rng = Random()
        self._estimates: dict[str, int] = {}
        group.executor.hooks.on_no_space_for_reads.append(self._stop.set)

    @property
    def figures(self) -> dict[str, int]:
        """The bytes for each reason that could be measured last time. Those in the log are always the present ones,
        because they change within seconds, and cost nothing."""
        return self._estimates | {reason.value: size for reason, size in self._in_log().items()}

    def start(self) -> None:
        self._task = asyncio.get_running_loop().create_task(self._run(), name="hidden space")

    async def stop(self) -> None:
        await cancel(self._task)

    async def _run(self) -> None:
        monotonic = self._replica.clock.monotonic
        while True:
            began = monotonic()
            await self.measure()
            pause = _PAUSE_FACTOR * (monotonic() - began)
            await asyncio.sleep(min(max(pause, _LEAST_PAUSE_SECONDS), _LONGEST_PAUSE_SECONDS))

    async def measure(self) -> None:
        sizes = {reason: await self._in_state(estimator) for reason, estimator in ESTIMATORS.items()}
        self._estimates = {reason.value: size for reason, size in sizes.items() if size is not None}

    async def _in_state(self, estimator: Estimator) -> int | None:
        """Each estimate has a fixed state of its own, because LMDB cannot use freed pages again while one is open."""
        replica = self._replica
        if replica.paused or replica.stopping or replica.damage or replica.awaits_snapshot:
            return None
        self._stop.clear()
        try:
            with closing(replica.engine.fixed_state()) as state:
                used_bytes = replica.engine.used_bytes()
                size = await on_thread(self._stop, self._estimate, estimator, state, replica.clock.wall_ms())
        except Exception as error:
            # The file may be replaced at any time, and other parts of the node report a bad disk.
            is_expected = isinstance(error, KvError | OSError)
            _log.log(logging.DEBUG if is_expected else logging.WARNING, "hidden space was not measured: %r", error)
            return None
        return None if size is None else min(round(size), used_bytes)

    def _estimate(self, estimator: Estimator, state: LmdbFixedState, now_ms: int) -> float | None:
        if not state.has_file_order():
            return None
        with surveying(state, now_ms, self._stop, self._rng) as survey:
            return estimator(survey)

    def _in_log(self) -> dict[Hidden, int]:
        """The entries that the slowest archive and the slowest member lack. Both may lack the same ones."""
        replica, log = self._replica, self._replica.log
        truncated = log.first_index() - 1
        archived = [first - 1 for first in replica.archives.needed(replica.data_dir.cluster_id) if first > truncated]
        acknowledged = min(self._group.truncation.positions().values(), default=truncated)
        return {
            Hidden.LOG_FOR_ARCHIVE: log.bytes_after(min(archived)) if archived else 0,
            Hidden.LOG_FOR_MEMBER: log.bytes_after(max(acknowledged, truncated)),
        }
