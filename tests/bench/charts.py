"""Bar charts of VGD's ratios to its peers, as SVG that is readable on light and dark pages."""

from __future__ import annotations

import math
from collections.abc import Sequence
from html import escape

WIDTH, ROW, LABELS, MARGIN = 900, 24, 400, 120
"""In pixels: the chart, a row, the column of labels, and the room for a bar's text."""

WIN, LOSS, TEXT = "#2e8b57", "#d9622b", "#7d8590"


def bar_chart(rows: Sequence[tuple[str, float, str]]) -> str:
    """Return a chart on a logarithmic scale; each row has a label, VGD's gain and its text."""
    logs = [math.log(gain) for _, gain, _ in rows]
    low, high = min(0.0, *logs), max(0.0, *logs)
    left = LABELS + (MARGIN if low else 0)
    scale = (WIDTH - MARGIN - left) / (high - low or 1)
    axis, height = left - low * scale, ROW * len(rows)
    shapes = [f'<path d="M{axis:.0f} 0V{height}" stroke="{TEXT}"/>']
    for number, ((label, _, text), log) in enumerate(zip(rows, logs, strict=True)):
        top, end = number * ROW, axis + log * scale
        color, anchor, gap = (WIN, "start", 6) if log >= 0 else (LOSS, "end", -6)
        shapes += [
            f'<text x="{LABELS - 10}" y="{top + 16}" text-anchor="end">{escape(label)}</text>',
            f'<path d="M{axis:.0f} {top + 12}H{end:.0f}" stroke="{color}" stroke-width="16"/>',
            f'<text x="{end + gap:.0f}" y="{top + 16}" text-anchor="{anchor}">{text}</text>',
        ]
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
            f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="13" '
            f'fill="{TEXT}">',
            *shapes,
            "</svg>\n",
        ]
    )
