"""Applies the migrations of nodes to stored canvas edits."""

from collections.abc import Mapping
from dataclasses import replace

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import VERSION, migrated
from vgd_kernel.model.registry import has_role, stamped
from vgd_kernel.notebook.drawn.edits import Edit, Edits


def migrated_edits(edits: Edits, types: Mapping[str, str], versions: Mapping[str, int]) -> Edits:
    """Return edits as today's canvas would have made them.

    Args:
        types: The types of the code's nodes, by ID.
        versions: The versions that the edits of these nodes were made on, by ID.
    """
    sides = {id: (edit.code, edit.canvas) for id, edit in edits.items()}
    whole = (code or canvas or {} for code, canvas in sides.values() if None in (code, canvas))
    typed = [each for each in whole if "type" in each]
    nodes = {each["id"]: each for each in migrated(typed)}
    # The code's senders are missing here, and a list of the drawn ones would put those first.
    nodes |= {each["id"]: migrated([each])[0] for each in typed if has_role(each, "lists inputs")}
    result = {}
    for id, edit in edits.items():
        if id in nodes:
            # A deleted node must equal the one that the code builds, or that counts as a conflict.
            is_added = edit.code is None
            edit = Edit(None, nodes[id]) if is_added else replace(edit, code=stamped(nodes[id]))
        elif edit.code is not None and edit.canvas is not None and id in types:
            node = {"id": id, "type": types[id], VERSION: versions[id]}
            fields = {*edit.code, *edit.canvas}
            code, canvas = (_of_fields(node, side, fields) for side in (edit.code, edit.canvas))
            edit = replace(edit, code=code, canvas=canvas)
        result[id] = edit
    return result


def _of_fields(node: Entry, side: Entry, fields: set[str]) -> Entry:
    """Migrate one side of an edit. The code decides the fields that were not edited."""
    (entry,) = migrated([node | side])
    return {key: value for key, value in entry.items() if key in fields}
