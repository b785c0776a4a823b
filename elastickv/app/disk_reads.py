"""How much a node reads from its disk and waits for that, for the metrics, the console and `doctor`."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from elastickv.kv.cold.detection import ColdReads
from elastickv.observability import metrics as m

_SAMPLE_SECONDS: Final = 2.0
_RECENT_SAMPLES: Final = 5
_SAMPLES_PER_MINUTE: Final = 30
_MINUTES: Final = 10


class _Totals(NamedTuple):
    seconds: float
    reads: int
    waited_seconds: float


class _Sample(NamedTuple):
    reads_per_second: float
    waiting_share: float
    """The sum of all waits, as a share of the time. It is at most 1, so that a burst of many clients counts only for
    as long as it lasts."""


class DiskReads:
    def __init__(self, cold: ColdReads, monotonic: Callable[[], float], group_id: int) -> None:
        self._cold = cold
        self._monotonic = monotonic
        self._group_id = group_id
        self._before = self._totals()
        self._samples: deque[_Sample] = deque(maxlen=_MINUTES * _SAMPLES_PER_MINUTE)

    def _totals(self) -> _Totals:
        fetcher = self._cold.fetcher
        if fetcher is None:
            return _Totals(self._monotonic(), 0, 0.0)
        return _Totals(self._monotonic(), fetcher.loaders.reads + self._cold.blocking_reads, fetcher.waits.ns / 1e9)

    def sample(self) -> None:
        """Call this at least once a second."""
        before, now = self._before, self._totals()
        if (seconds := now.seconds - before.seconds) >= _SAMPLE_SECONDS:
            share = min(1.0, (now.waited_seconds - before.waited_seconds) / seconds)
            self._samples.append(_Sample((now.reads - before.reads) / seconds, share))
            self._before = now

    def figures(self) -> dict[str, float]:
        """The first two figures are about the last ten seconds. The lasting share is that of the best of the last ten
        minutes, and 0 until the node has run for so long."""
        samples, fetcher = list(self._samples), self._cold.fetcher
        recent = samples[-_RECENT_SAMPLES:] or [_Sample(0.0, 0.0)]
        minutes = [samples[at : at + _SAMPLES_PER_MINUTE] for at in range(0, len(samples), _SAMPLES_PER_MINUTE)]
        is_complete = len(samples) == self._samples.maxlen
        return {
            "disk_reads_per_second": sum(sample.reads_per_second for sample in recent) / len(recent),
            "disk_wait_share": _share(recent),
            "lasting_disk_wait_share": min(map(_share, minutes)) if is_complete else 0.0,
            "disk_read_bytes": 0 if fetcher is None else fetcher.loaders.read_bytes,
        }

    def points(self) -> Iterator[m.Point]:
        cold, group_id = self._cold, self._group_id
        yield m.STORAGE_COLD(int(cold.is_active), group_id)
        yield m.STORAGE_BLOCKING_READS(cold.blocking_reads, group_id)
        if (fetcher := cold.fetcher) is not None:
            yield m.STORAGE_READS(fetcher.loaders.reads, group_id)
            yield m.STORAGE_READ_BYTES(fetcher.loaders.read_bytes, group_id)
            yield m.STORAGE_READS_IN_PROGRESS(fetcher.loaders.busy, group_id)
            yield m.STORAGE_READ_WAIT(fetcher.waits, group_id)
            yield m.STORAGE_READ_WAITERS(fetcher.waiting, group_id)


def _share(samples: list[_Sample]) -> float:
    return sum(sample.waiting_share for sample in samples) / len(samples)
