"""Draws ratios as bars, in colours that are readable on a light and on a dark page."""

from __future__ import annotations

import math
from collections.abc import Sequence
from html import escape

TEXT, BAR = "#777c85", "#3b82c4"
WIDTH, LEFT, RIGHT, TOP, LINE = 800, 290, 160, 34, 19


def chart(title: str, bars: Sequence[tuple[str, float, bool]]) -> str:
    """Return an SVG image. A bar has a label and a ratio, and says whether the client was the limit."""
    quarters = max(4, math.ceil(4 * max(ratio for _, ratio, _ in bars)))
    scale = (WIDTH - LEFT - RIGHT) * 4 / quarters
    bottom = TOP + LINE * len(bars)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" viewBox="0 0 {WIDTH} {bottom + 24}" role="img" '
        f'font-family="sans-serif" font-size="12" fill="{TEXT}">',
        f"<title>{escape(title)}</title>",
        f'<text x="{LEFT}" y="18" font-size="14" font-weight="bold">{escape(title)}</text>',
    ]
    for quarter in range(0, quarters + 1, math.ceil(quarters / 8)):
        x, opacity = round(LEFT + scale * quarter / 4), 0.9 if quarter == 4 else 0.25
        parts.append(f'<path d="M{x} {TOP - 4}V{bottom}" stroke="{TEXT}" opacity="{opacity}"/>')
        parts.append(f'<text x="{x}" y="{bottom + 16}" text-anchor="middle">{quarter / 4:g}</text>')
    for place, (label, ratio, limited) in enumerate(bars):
        y, width = TOP + LINE * place, round(scale * ratio)
        opacity, note = (0.45, ", limited by the client") if limited else (1, "")
        parts.append(f'<text x="{LEFT - 8}" y="{y + 11}" text-anchor="end">{escape(label)}</text>')
        parts.append(f'<rect x="{LEFT}" y="{y}" width="{width}" height="13" fill="{BAR}" opacity="{opacity}"/>')
        parts.append(f'<text x="{LEFT + width + 5}" y="{y + 11}">{ratio:.2f}{note}</text>')
    return "\n".join([*parts, "</svg>\n"])
