"""LATENCY GRAPH and LATENCY DOCTOR: draw and explain the samples of the latency monitor."""

from __future__ import annotations

from collections.abc import Sequence
from statistics import fmean
from typing import Final

from elastickv.redis_api.table.stats import LatencyMonitor

_ROWS: Final = 4
_COLUMNS: Final = 80
_SHADES: Final = " _oO#"

_CAUSES: Final = {
    "command": (
        "Commands took long. SLOWLOG GET shows them. Replace KEYS and reads of complete collections by commands that "
        "read in steps (SCAN, HSCAN, LRANGE with bounds)."
    ),
}


def _since(seconds: int) -> str:
    """A duration in short form: 5s, 3m, 2h, 9d."""
    for unit, letter in ((86400, "d"), (3600, "h"), (60, "m")):
        if seconds >= unit:
            return f"{min(seconds // unit, 99)}{letter}"
    return f"{seconds}s"


def graph(event: str, samples: Sequence[tuple[int, int]], now: int) -> str:
    """Draw one column for each sample of (Unix seconds, milliseconds). Below each column is its age."""
    shown = samples[-_COLUMNS:]
    high, low = max(sample[1] for sample in samples), min(sample[1] for sample in samples)
    spread = max(1, high - low)
    steps = [round((milliseconds - low) / spread * (_ROWS * (len(_SHADES) - 1) - 1)) + 1 for _, milliseconds in shown]
    lines = [f"{event} - high {high} ms, low {low} ms (all time high {high} ms)", "-" * _COLUMNS]
    for row in reversed(range(_ROWS)):
        floor = row * (len(_SHADES) - 1)
        lines.append("".join(_SHADES[max(0, min(len(_SHADES) - 1, step - floor))] for step in steps).rstrip())
    labels = [_since(max(0, now - seconds)) for seconds, _ in shown]
    lines.append("")
    for place in range(max(map(len, labels))):
        lines.append("".join(label[place] if place < len(label) else " " for label in labels).rstrip())
    return "\n".join(lines) + "\n"


def analysis(monitor: LatencyMonitor) -> str:
    if not monitor.threshold_ms:
        return "The latency monitor of this node is off: CONFIG SET latency-monitor-threshold <milliseconds>.\n"
    if not monitor.events:
        return f"No event took {monitor.threshold_ms} ms or longer on this node since the monitor was turned on.\n"
    parts = ["Events that took longer than the threshold on this node:"]
    for number, (event, samples) in enumerate(monitor.events.items(), start=1):
        values = [milliseconds for _, milliseconds in samples]
        period = samples[-1][0] - samples[0][0]
        parts.append(
            f"{number}. {event}: {len(values)} spikes (average {fmean(values):.0f} ms, "
            f"worst {monitor.worst[event]} ms) within {period} s. {_CAUSES.get(event, '')}".rstrip()
        )
    return "\n\n".join(parts) + "\n"
