"""Checks for fields that a node would ignore: unknown ones, and those of another mode."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator
from difflib import get_close_matches

from vgd_kernel.model.builder.signatures import signature_of
from vgd_kernel.model.checks.misspelled_fields import misspelled_fields
from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.document.wiring import listed_places, wires_of
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.field_modes import layout_of, other_modes, rows_of, with_implied_modes
from vgd_kernel.model.node import DOCUMENT_FIELDS, Node

EDITOR_FIELDS = frozenset({
    "credentials", "icon", "info", "inputLabels", "inputs", "outputLabels", "outputs", "_users",
})  # fmt: skip
"""Keys that an editor may store in any entry."""


def ignored_fields(cls: type[Node], entry: Entry) -> Iterator[Problem]:
    """Yield a warning for each field of an entry that has no effect.

    Node-RED's editor leaves fields of other modes and versions, so its types only get the check for
    misspellings.
    """
    if cls.follows_node_red():
        yield from misspelled_fields(cls, entry, entry["id"])
        return
    accepts_any = cls.model_config.get("extra") == "allow"
    values = with_implied_modes(layout_of(cls), cls.upgrade(entry))
    order = ("order",) if "order" in entry and orders_inputs(cls) else ()
    for path, layout, row in rows_of(layout_of(cls), values):
        others = () if path else (*DOCUMENT_FIELDS, *EDITOR_FIELDS, *cls.model_fields, *order)
        for key in () if accepts_any else row:
            if key not in layout.defaults and key not in others:
                yield _unknown(entry, path, key, layout.defaults.keys())
        for key, (mode, current, allowed) in other_modes(layout, row).items():
            if not layout.is_written(key, row.get(key)):
                continue
            yield make_problem(
                entry,
                path + key,
                f'This field has no effect while "{mode}" is {json.dumps(current)}',
                "",
                f'Set "{mode}" to {" or ".join(map(json.dumps, allowed))}, or clear the field.',
                code="config",
            )


def orders_inputs(cls: type[Node]) -> bool:
    """Return whether the order of a node's senders affects its result."""
    parameter = signature_of(cls).parameters.get("order")
    return parameter is not None and parameter.refers_to == "nodes"


def check_input_orders(view: View) -> Iterator[Problem]:
    """Yield a warning for each ``order`` that lists something else in place of an input."""
    for entry in view.running():
        id, order = entry["id"], entry.get("order")
        if not (isinstance(order, list) and id in view.configs):
            continue
        if not orders_inputs(type(view.configs[id])):
            continue
        senders = [e["id"] for e in view.document if any(to == id for _, to in wires_of(e))]
        places = listed_places(senders, view.document.by_id(), order)
        used = [order[at] for at in places.values()]
        others = [each for each in order if each not in used]
        if others and len(senders) > 1 and any(each not in places for each in senders):
            yield make_problem(
                entry,
                "order",
                f'"{others[0]}" is not an input of this node',
                f"one of {', '.join(senders)}",
                "Correct the ID. Until then, the inputs that are not listed come last.",
                code="config",
            )


def _unknown(entry: Entry, path: str, key: str, known: Collection[str]) -> Problem:
    close = get_close_matches(str(key), known, n=1, cutoff=0.7)
    return make_problem(
        entry,
        f"{path}{key}",
        "This node type has no such field",
        f'"{close[0]}"' if close else f"one of {', '.join(known)}",
        "Correct the name. Until then, the field is ignored.",
        code="config",
    )
