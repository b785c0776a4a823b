"""Merges the layers of a view and the pairs of the engine into one ordered sequence, for `View.scan`.

Keys are merged in windows: the next keys of each source are put into one dict, the oldest source first, so that newer
values replace older ones. This costs less for each key than to compare the sources key by key. The window grows during
a scan, because most scans read few pairs and the others many.

A deleted key stays in its layer until it is flushed, so the reads at the head of a queue would walk over the same
deleted keys again and again. Therefore the ranges between the values of a window that has few are noted as gaps
(`Layer.gaps`), and later scans jump over them.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import Protocol

from elastickv.kv.views.layers import Layer, Puts
from elastickv.thresholds import THRESHOLDS

Pair = tuple[bytes, bytes]


class Scan(Protocol):
    def __call__(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[Pair]: ...


def merged(  # noqa: C901
    layers: Sequence[Layer],
    flushed: Iterator[Pair],
    start: bytes,
    end: bytes,
    on_layer: Callable[[int], None],
    *,
    reverse: bool,
    scan_flushed: Scan | None = None,
    speculative: int = 0,
    pause: Callable[[], None] | None = None,
) -> Iterator[Pair]:
    """Yield the pairs with start <= key < end (end b"": no upper bound), in descending order if `reverse`.

    `layers` begins with the newest layer. `flushed` has the pairs of the engine, which are older than all layers, in
    the order of the scan. `on_layer` is called with the index of each layer that had keys in a window.

    With `scan_flushed`, which begins `flushed` again at another key, the scan uses and extends the gaps of the newest
    committed layer. That is the one after the first `speculative` layers. `pause` is called after each large window,
    because that may have no pairs to yield.
    """
    oldest_first = [
        (index, layers[index])
        for index in reversed(range(len(layers)))
        if layers[index].puts or layers[index].ranges or index == speculative
    ]
    flushed_pairs: list[Pair] = []
    low, high = start, end
    size = THRESHOLDS.first_window
    # Most scans end in their first window, which therefore ignores the gaps.
    with_gaps = -1
    while True:
        room = THRESHOLDS.window_bytes
        for pair in islice(flushed, size - len(flushed_pairs)):
            flushed_pairs.append(pair)
            room -= len(pair[1])
            if room <= 0:
                break
        runs = [_run(layer.keys(low, high), low, high, size, reverse) for _, layer in oldest_first]
        # The window ends at the first of the sources' last keys. A source with fewer than `size` keys has no more.
        reached = [run[0] if reverse else run[-1] for run in runs if len(run) == size]
        if len(flushed_pairs) >= size or room <= 0:
            reached.append(flushed_pairs[-1][0])
        if not reached:
            stop = None
            pairs, flushed_pairs = flushed_pairs, []
        else:
            stop = max(reached) if reverse else min(reached)
            at = _count_until(flushed_pairs, stop, reverse)
            pairs, flushed_pairs = flushed_pairs[:at], flushed_pairs[at:]
        found: Puts = dict(pairs)
        sources = 1 if found else 0
        for (index, layer), run in zip(oldest_first, runs, strict=True):
            if found and layer.ranges:
                for key in [key for key in found if layer.masks(key)]:
                    found[key] = None
            if run and stop is not None:
                run = run[bisect_left(run, stop) :] if reverse else run[: bisect_right(run, stop)]
            if run:
                on_layer(index)
                sources += 1
                found.update(zip(run, map(layer.puts.__getitem__, run), strict=True))
            if index == with_gaps and len(found) >= THRESHOLDS.keys_per_jump:
                live = [key for key, value in found.items() if value is not None]
                if len(live) * THRESHOLDS.keys_per_jump <= len(found):
                    if reverse:
                        _note_gaps(layer, min(found) if stop is None else stop, live, high)
                    else:
                        _note_gaps(layer, low, live, (max(found) if stop is None else stop) + b"\0")
                    found = {key: found[key] for key in live}
        for key in sorted(found, reverse=reverse) if sources > 1 or reverse else found:
            value = found[key]
            if value is not None:
                yield key, value
        if stop is None:
            return
        if reverse:
            high = stop
        else:
            low = stop + b"\0"
        if (size >= THRESHOLDS.largest_window or room <= 0) and pause is not None:
            pause()
        if size < THRESHOLDS.largest_window:
            size *= 2
        if scan_flushed is None:
            continue
        with_gaps = speculative
        gaps = layers[speculative].gaps
        at = bisect_left(gaps, high) if reverse else bisect_right(gaps, low)
        if not at % 2:
            continue
        while at % 2:
            if reverse:
                gap_start, gap_end = max(gaps[at - 1], low), high
                high = gap_start
            else:
                gap_start, gap_end = low, min(gaps[at], high) if high else gaps[at]
                low = gap_end
            beyond = gaps[at + 1] if not reverse and at + 1 < len(gaps) else b""
            if any(layer.puts for layer in layers[:speculative]):
                yield from merged(layers[:speculative], iter(()), gap_start, gap_end, on_layer, reverse=reverse)
            if low == high:
                return
            if beyond != low + b"\0":
                break
            # Only one key lies before the next gap, and a look-up costs less than a window.
            value = _value_of(low, layers, scan_flushed, on_layer)
            if value is not None:
                yield low, value
            low = beyond
            at = bisect_right(gaps, low)
        flushed, flushed_pairs, size = scan_flushed(low, high, reverse=reverse), [], THRESHOLDS.first_window


def _value_of(key: bytes, layers: Sequence[Layer], scan_flushed: Scan, on_layer: Callable[[int], None]) -> bytes | None:
    for index, layer in enumerate(layers):
        if key in layer.puts:
            on_layer(index)
            return layer.puts[key]
        if layer.ranges and layer.masks(key):
            return None
    for _, value in scan_flushed(key, key + b"\0"):
        return value
    return None


def _note_gaps(layer: Layer, start: bytes, live: list[bytes], end: bytes) -> None:
    """Note that from `start` up to `end`, only the `live` keys have values."""
    for key in [*sorted(live), end]:
        if start < key:
            layer.note_gap(start, key)
        start = key + b"\0"


def _run(keys: list[bytes], low: bytes, high: bytes, size: int, reverse: bool) -> list[bytes]:
    """Return the first `size` keys with low <= key < high, or the last ones if `reverse`, in ascending order."""
    first = bisect_left(keys, low)
    if reverse:
        last = bisect_left(keys, high) if high else len(keys)
        return keys[max(first, last - size) : last]
    run = keys[first : first + size]
    if high and run and run[-1] >= high:
        del run[bisect_left(run, high) :]
    return run


def _count_until(pairs: list[Pair], stop: bytes, reverse: bool) -> int:
    """Count the pairs up to the key `stop`, which is included."""
    if reverse:
        return bisect_right(pairs, -1, key=lambda pair: -1 if pair[0] >= stop else 0)
    return bisect_right(pairs, stop, key=lambda pair: pair[0])
