"""Turns the summary of a recording into entries for the read-only canvas.

Their types exist only for display (``labextension/src/features/tables/model/watched.ts``), and
cannot run. The entries hold nothing but the summary, so they may be saved wherever that may.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.model.flow import Entry

SOURCE_TYPE = "pandas source"
STEP_TYPE = "pandas step"

_TAB = "watched"
_MAX_LABEL_CHARS = 120
_MAX_LISTED_TABLES = 3

_FINDING_LABELS = {
    "multiplied": "with duplicate keys",
    "unmatched-left": "unmatched",
    "unmatched-right": "unmatched on the right",
    "empty-keys-matched": "empty keys",
    "empty-keys-dropped": "dropped",
    "made-missing": "made missing",
}

_ICONS = {
    "same": "table",
    "chosen": "filter",
    "paired": "compress",
    "grouped": "clone",
    "reshaped": "exchange",
    "appended": "compress",
    "unknown": "code",
}
"""By relation, as Font Awesome names them."""


def entries_of(summary: Mapping[str, Any], *, is_watching: bool = False) -> list[Entry]:
    """Return a tab and its nodes. The tables of one unwatched loop or call share a node."""
    steps = summary["steps"]
    node_of = {step["id"]: step.get("node") or step["id"] for step in steps}
    groups: dict[str, list[Mapping[str, Any]]] = {}
    targets: dict[str, list[str]] = {node: [] for node in node_of.values()}
    wires: list[tuple[str, str]] = []
    for step in steps:
        node = node_of[step["id"]]
        groups.setdefault(node, []).append(step)
        wires += [(node_of[source], node) for source in step["inputs"] if source in node_of]
    order = {node: number for number, node in enumerate(groups)}
    # A table that a loop passes on to its next turn gets no wire, which would close a circle.
    for sender, node in sorted(wires, key=lambda wire: order[wire[0]] > order[wire[1]]):
        is_backward = order[sender] > order[node] and _leads_to(node, sender, targets)
        if sender != node and not (is_backward and "turns" in groups[node][0]):
            targets[sender].append(node)
    wired = {target for each in targets.values() for target in each}
    tab = {
        "id": _TAB,
        "type": "tab",
        "label": "pandas",
        "locked": True,
        "watch": "watching" if is_watching else "ended",
        "fault": summary.get("fault") or "",
    }
    nodes = [
        {
            "id": node,
            "type": STEP_TYPE if node in wired else SOURCE_TYPE,
            "z": _TAB,
            **_fields(group, summary.get("cell_names", {})),
            # the canvas lays the nodes out, and takes only their order from here
            "x": 200,
            "y": 60 * number,
            "wires": [list(dict.fromkeys(targets[node]))],
        }
        for number, (node, group) in enumerate(groups.items(), 1)
    ]
    return [tab, *nodes]


def _leads_to(start: str, end: str, targets: Mapping[str, Sequence[str]]) -> bool:
    """Tell whether wires lead from one node to another."""
    reached, waiting = {start}, [start]
    while waiting:
        new = set(targets[waiting.pop()]) - reached
        reached |= new
        waiting += new
    return end in reached


def _fields(steps: Sequence[Mapping[str, Any]], cell_names: Mapping[str, str]) -> dict[str, Any]:
    first = steps[0]
    code = first["code"] or first["operation"]
    fields = {
        "name": " ".join(code.split()).replace(" .", ".")[:_MAX_LABEL_CHARS],
        "summary": _summary(steps),
        "code": code,
        "place": place_text(first, cell_names.get(first["cell"], "")),
        "relation": first["relation"],
        "columns": ", ".join(first["columns"]),
        "isStale": any(step["is_stale"] for step in steps),
        "isChecked": all(step["is_checked"] for step in steps),
        "findings": [_finding(finding) for step in steps for finding in step["findings"]],
    }
    if icon := _ICONS.get(first["relation"]):
        fields["icon"] = f"font-awesome/fa-{icon}"
    if len(steps) > 1:
        fields["outputLabels"] = [_table_text(step) for step in steps]
    elif "turns" in first:
        labels = (f"Turn {each['turn']}: {_rows_text(each['rows'])}" for each in first["turns"])
        fields["outputLabels"] = list(labels)
    return fields


def _summary(steps: Sequence[Mapping[str, Any]]) -> str:
    """Describe a node's tables."""
    if len(steps) > _MAX_LISTED_TABLES:
        return f"{len(steps):,} tables, {_rows_text(sum(step['rows'] for step in steps))}"
    return ", ".join(map(_table_text, steps))


def place_text(step: Mapping[str, Any], cell_name: str) -> str:
    """Say where a step is written, as in ``cell [3], line 2`` or ``lib.py, line 7, in clean``."""
    function = f"in {step['function']}" if step["function"] else ""
    parts = (cell_name if step["cell"] else step["file"], f"line {step['line']}", function)
    return ", ".join(filter(None, parts))


def _table_text(step: Mapping[str, Any]) -> str:
    rows = _rows_text(step["rows"])
    if (count := len({each["turn"] for each in step.get("turns", ())})) > 1:
        rows = f"{count:,} turns, {rows}"
    return f"{step['variable']}: {rows}" if step["variable"] else rows


def _rows_text(count: int) -> str:
    return "1 row" if count == 1 else f"{count:,} rows"


def _finding(finding: Mapping[str, Any]) -> dict[str, str]:
    words = _FINDING_LABELS.get(finding["kind"], finding["kind"])
    return {"label": f"{finding['count']:,} {words}", "text": finding["text"]}
