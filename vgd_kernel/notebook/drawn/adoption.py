"""Recognizes nodes that were added on the canvas once the code builds them too.

That happens when a user pastes the result of ``flow.edits.code()``, which has other IDs. Without
this, each such step would run twice.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from vgd_kernel.model.builder.signatures import signature_of
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.revisions.wires import wires_in
from vgd_kernel.model.security.secret_stripping import without_secrets
from vgd_kernel.notebook.drawn.edits import Edit, Edits, moved, redrawn, without
from vgd_kernel.notebook.drawn.identity import fingerprint


def adopted(
    edits: Edits, code: Mapping[str, Entry], new: Collection[str], registry: Registry
) -> Edits:
    """Return the edits without the added nodes that are among the code's ``new`` nodes."""
    added = [id for id, edit in edits.items() if edit.code is None and id not in code]
    if not (added and new):
        return edits
    free = {id: _settings(entry, registry) for id, entry in code.items() if id in new}
    wires, twins = wires_in(code.values()), list[str]()

    def find_twin() -> tuple[str, str] | None:
        drawn = wires_in({**(edit.canvas or {}), "id": id} for id, edit in edits.items())
        known = {
            id: [w for w in drawn if id in w[::2] and any(end in code for end in w[::2])]
            for id in added
        }
        for id in sorted(added, key=lambda id: not known[id]):  # wires tell equal nodes apart
            entry = edits[id].canvas or {}
            settings = _settings(entry, registry)
            for twin in (each for each in free if free[each] == settings):
                own = {tuple(twin if part == id else part for part in wire) for wire in known[id]}
                is_named_so = entry.get("name", "") in ("", code[twin].get("name"))
                if is_named_so and (own & wires or not own):
                    return id, twin
        return None

    while pair := find_twin():
        id, twin = pair
        added.remove(id)
        del free[twin]
        twins.append(twin)
        edits = moved(edits, {id: twin}, {} if "wires" in code[twin] else {id: twin})
    if not twins:
        return edits
    result: dict[str, Edit | None] = dict(edits)
    for id, edit in edits.items():
        targets = {wire.target for wire in wires_in([{**(edit.canvas or {}), "id": id}])}
        fields = ("x", "y", "wires") if targets.intersection(added) else ("x", "y")
        if id in twins:
            result[id] = redrawn(None, code[id], edit.canvas, fields=fields)
        elif edit.code is not None and targets.intersection(twins) and "wires" not in fields:
            result[id] = without(edit, "wires", {})  # the code has these wires now
    return {id: edit for id, edit in result.items() if edit is not None}


def _settings(entry: Entry, registry: Registry) -> tuple[str, str]:
    """Return what two nodes that do the same have in common."""
    cls = registry.get(entry["type"])
    plain = without_secrets(signature_of(cls).simplified(entry, {}) if cls else entry, registry)
    mark = fingerprint({k: v for k, v in plain.items() if k not in ("g", "vgd", "credentials")})
    return mark.type, mark.settings
