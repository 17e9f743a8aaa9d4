"""The parts of `vgd_kernel.model.migrations` that parse formulas, and a workbook's notes."""

import re
from collections.abc import Mapping
from typing import Any

from vgd_kernel.model.document.wiring import inputs_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.migrations.steps import Fields


def present_order(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """List the inputs of *append tables*, which were read from the top down."""

    def placed(node: Fields) -> Fields:
        """Give a subflow's instance the position of the inner node that sends."""
        match flow.get(node["type"].removeprefix("subflow:")):
            case {"type": "subflow", "out": [{"wires": [{"id": str(id)}, *_]}, *_]} if id in flow:
                return {**node, "x": flow[id].get("x"), "y": flow[id].get("y")}
        return node

    order = inputs_of(entry["id"], {id: placed(node) for id, node in flow.items()})
    return {"order": order} if len(order) > 1 else {}


def dates_with_times(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Write ``datetime(x)`` for ``date(x)``, which kept the time of day."""

    def value_of(key: str, value: Any) -> Any:
        if isinstance(value, list):
            return [dates_with_times(row, flow) if isinstance(row, dict) else row for row in value]
        is_formula = isinstance(value, str) and key.lower().endswith("expression")
        return _with_times(value) if is_formula and "date" in value.lower() else value

    return {key: value_of(key, value) for key, value in entry.items()}


def _with_times(formula: str) -> str:
    from vgd_kernel.features.tables.formulas.parser import parse  # it imports pandas

    try:
        calls = [call for call in parse(formula).find("call") if call.value == "date"]
    except FlowError:  # the step reports it
        return formula
    starts = [
        call.span[0]
        for call in calls
        if call.span and len(call.parts) == 1
        if call.parts[0].form != "constant" or not re.fullmatch(r"[\d-]+", str(call.parts[0].value))
    ]
    for start in sorted(starts, reverse=True):
        # Without parentheses, it is SQL's literal.
        rest = re.sub(
            r"(?i)date(\s*\()?",
            lambda name: "datetime(" if name[1] else "timestamp",
            formula[start:],
            count=1,
        )
        formula = formula[:start] + rest
    return formula


def extent_fields(stored: list[Any]) -> list[int]:
    """Return a template's extent. The earlier release listed a replaced total after the samples."""
    return [each[0] if isinstance(each, list) else each for each in stored]
