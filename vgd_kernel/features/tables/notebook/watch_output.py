"""The part of a watch's cell output that a notebook saves: its summary, as data and as an image."""

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.steps.table import SOURCE_COLOR, TABLE_COLOR
from vgd_kernel.features.tables.watching.entries import SOURCE_TYPE, STEP_TYPE, entries_of
from vgd_kernel.model import Node, NodeSpec, Phrase
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import Registry
from vgd_kernel.notebook.drawn.record import FLOW_MIME
from vgd_kernel.notebook.output import LIMIT_CHARACTERS, VERSION
from vgd_kernel.toolkit.convert.svg import draw

_HINT = "Saved view. Run the code again to see its tables."


class _DrawnStep(Node):
    """Only gives the image a color and a second line. No catalog has this type."""

    spec = NodeSpec(
        type=STEP_TYPE,
        category="data",
        icon="table",
        color=TABLE_COLOR,
        summary=(Phrase("{summary}"),),
    )


class _DrawnSource(Node):
    spec = replace(_DrawnStep.spec, type=SOURCE_TYPE, color=SOURCE_COLOR, inputs=0)


def saved_output(summary: Mapping[str, Any], title: str) -> dict[str, Any]:
    """Return the MIME data that is displayed without a kernel."""
    entries = entries_of(summary)
    data: dict[str, Any] = {"version": VERSION, "title": title, "isAutomatic": True, "hint": _HINT}
    if len(json.dumps(entries)) <= LIMIT_CHARACTERS:
        data["entries"] = entries
    else:
        data["omitted"] = f"{len(entries):,} steps: too large to store in a notebook."
    registry = Registry({STEP_TYPE: _DrawnStep, SOURCE_TYPE: _DrawnSource})
    picture = draw(FlowDocument(entries), registry, is_automatic=True)
    return {FLOW_MIME: data, "image/svg+xml": picture}
