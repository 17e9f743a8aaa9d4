"""Forms of the plot and report nodes."""

from __future__ import annotations

from vgd_kernel.model.form import Form, hint

_KINDS = {
    "line": "Line", "scatter": "Scatter", "bar": "Bar", "histogram": "Histogram", "box": "Box",
    "area": "Area", "heatmap": "Heat map", "map": "Map",
}  # fmt: skip
_SUMMARIES = {
    "": "Automatic", "sum": "Sum", "mean": "Mean", "median": "Median", "min": "Minimum",
    "max": "Maximum", "count": "Number of rows",
}  # fmt: skip
_MAP = {"kind": ["map"]}
_COLOURED = {"kind": ["map", "heatmap"]}


def _unless(*kinds: str) -> dict[str, list[str]]:
    return {"kind": [kind for kind in _KINDS if kind not in kinds]}


PLOT: Form = {
    "kind": hint(labels=_KINDS, half=True),
    "title": hint(half=True),
    "xColumn": hint("", "", widget="column", empty="the row number", when=_unless("map")),
    "yColumns": hint("", "", widget="columns", empty="all numbers", when=_unless("map")),
    "latitude": hint(widget="column", types=["number"], empty="by its name", when=_MAP, half=True),
    "longitude": hint(widget="column", types=["number"], empty="by its name", when=_MAP, half=True),
    "region": hint(widget="column", types=["text"], empty="by its name", when=_MAP),
    "value": hint(widget="column", types=["number"], empty="automatic", when=_COLOURED),
    "summary": hint(labels=_SUMMARIES, when=_unless("histogram", "box")),
    "color": hint("", "", widget="column", empty="none", when=_unless("heatmap"), half=True),
    "facet": hint("", "", widget="column", empty="none", half=True),
    "stacked": hint(when={"kind": ["bar", "histogram"]}),
    "property": hint(section="Messages", half=True),
    "window": hint(section="Messages", half=True),
}  # fmt: skip

REPORT: Form = {
    "title": hint(),
    "text": hint(),
    "columns": hint(half=True),
    "rows": hint(half=True),
    "decimal": hint(labels={".": "1,234.5", ",": "1.234,5"}),
    "pdf": hint(),
    "path": hint(),
    "wait": hint(section="Messages"),
}

__all__ = ("PLOT", "REPORT")
