"""Per-node canvas edits, and their three-way merge with the flow that the code builds.

It also redacts an edit's secrets for storage, and restores them.

An `Edit` holds only the changed fields, both as the code built them and as they are on the canvas.
That gives the three revisions for `vgd_kernel.model.revisions.three_way`: the base, the canvas
(ours) and the current code (theirs).
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from vgd_kernel.model.flow import Change, Entry
from vgd_kernel.model.registry import Registry, has_role
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.model.revisions.three_way import Merged, merge
from vgd_kernel.notebook.drawn.identity import renamed, state_of
from vgd_kernel.toolkit.security.secret_stripping import with_secrets, without_secrets

_PLACES = ("x", "y", "w", "h")
_REFERENCES = frozenset({"wires", "links", "scope", "nodes"})


@dataclass(frozen=True, slots=True)
class Edit:
    """The canvas changes to one node.

    Attributes:
        code: The changed fields as the code built them, or all fields of a deleted node. None if
            the code builds no such node. Fields that did not exist are absent.
        canvas: The same fields on the canvas, or all fields of an added node. None if deleted.
        passed: The node's intermediate states in earlier cells (`identity.state_of`). A rerun
            passes through them again, which does not count as a change.
    """

    code: Entry | None
    canvas: Entry | None
    passed: frozenset[str] = frozenset()


Edits = dict[str, Edit]


def redrawn(
    before: Edit | None,
    code: Mapping[str, Any] | None,
    canvas: Mapping[str, Any] | None,
    *,
    fields: Iterable[str],
    undecided: Collection[str] = (),
) -> Edit | None:
    """Return a node's edit after a canvas change, or None if the node matches the code.

    Args:
        before: The previous edit.
        code: The node as the code builds it now.
        canvas: The node as it is on the canvas now.
        fields: The changed fields. Other fields keep their edits.
        undecided: The conflicting fields, which stay in conflict.
    """
    if code is None:
        return None if canvas is None else Edit(None, dict(canvas))
    if canvas is None:
        return Edit(dict(code), None)
    base: Entry = {}
    drawn: Entry = {}
    if before is not None and before.code is not None and before.canvas is not None:
        base, drawn = dict(before.code), dict(before.canvas)
    for field in fields:
        origin = base.pop(field, MISSING) if field in undecided else code.get(field, MISSING)
        drawn.pop(field, None)
        base.pop(field, None)
        value = canvas.get(field, MISSING)
        if same(value, code.get(field, MISSING)):
            continue
        if origin is not MISSING:
            base[field] = origin
        if value is not MISSING:
            drawn[field] = value
    return Edit(base, drawn) if base or drawn else None


def merged(code: Mapping[str, Entry], edits: Mapping[str, Edit]) -> Merged:
    """Return the flow that the code builds, with the edits in it."""
    base, ours = dict(code), dict(code)
    for id, edit in edits.items():
        now = code.get(id)
        if edit.code is None:
            base.pop(id, None)
            ours[id] = dict(edit.canvas or {})
        elif now is None:
            continue
        elif edit.canvas is None:
            base[id] = {**edit.code, **{key: now[key] for key in _PLACES if key in now}}
            del ours[id]
        else:
            changed = edit.code.keys() | edit.canvas.keys()
            rest = {key: value for key, value in now.items() if key not in changed}
            base[id], ours[id] = rest | edit.code, rest | edit.canvas
        if now is not None and id in base and "order" in now and has_role(now, "lists inputs"):
            base[id] = {"order": now["order"], **base[id]}  # it comes with the code's wires
        if edit.passed and now is not None and state_of(now) in edit.passed:
            wires = {key: value for key, value in base[id].items() if key in _REFERENCES}
            base[id] = {**now, **wires}
    for target in _targets(edits.values()):
        if target not in ours:  # a later cell builds it: until then no wire leads there
            base.setdefault(target, {"id": target, "type": ""})
    return merge(base.values(), ours.values(), code.values(), check_wires=False)


def is_in_code(edit: Edit, code: Mapping[str, Any]) -> bool:
    """Return whether the code already includes an edit, and no later cell can undo that."""
    if edit.code is None or edit.canvas is None or edit.passed:
        return False
    fields = edit.code.keys() | edit.canvas.keys()
    return not fields & _REFERENCES and all(
        same(code.get(field, MISSING), edit.canvas.get(field, MISSING)) for field in fields
    )


def built(code: Mapping[str, Any], change: Change) -> Entry:
    """Return the code's version of an entry after the code changed the merged flow.

    That flow includes wires from the canvas, so only the wires that changed count as the code's.
    """
    fields = {*change.before, *change.after}
    entry = {key: value for key, value in code.items() if key not in fields}
    entry |= change.after
    for key in _REFERENCES & fields & code.keys():
        sides = [{"id": "", "type": "", key: side.get(key, [])}
                 for side in (change.before, code, change.after)]  # fmt: skip
        entry[key] = merge(*([side] for side in sides), check_wires=False).entries[0][key]
    return entry


def moved(edits: Edits, ids: Mapping[str, str], configs: Mapping[str, str]) -> Edits:
    """Return edits with their node IDs remapped."""

    def side(entry: Entry | None) -> Entry | None:
        return None if entry is None else renamed(entry, ids, configs)

    return {
        ids.get(id, id): replace(edit, code=side(edit.code), canvas=side(edit.canvas))
        for id, edit in edits.items()
    }


def placed(edit: Edit | None, code: Mapping[str, Any] | None, x: float, y: float) -> Edit | None:
    """Return an edit that also moves its node."""
    if edit is not None and edit.code is None:
        return replace(edit, canvas={**(edit.canvas or {}), "x": x, "y": y})
    result = redrawn(edit, code, {"x": x, "y": y}, fields=("x", "y"))
    return result and replace(result, passed=edit.passed if edit else frozenset())


def rebased(edit: Edit, field: str, code: Mapping[str, Any]) -> Edit | None:
    if edit.canvas is None:
        return Edit(dict(code), None)
    base = {key: value for key, value in (edit.code or {}).items() if key != field}
    return Edit(base | ({field: code[field]} if field in code else {}), edit.canvas)


def without(edit: Edit, field: str, _code: Mapping[str, Any]) -> Edit | None:
    if edit.canvas is None:
        return None
    code, canvas = ({k: v for k, v in (side or {}).items() if k != field}
                    for side in (edit.code, edit.canvas))  # fmt: skip
    return Edit(code, canvas) if code or canvas else None


def redacted(edit: Edit, type: str, registry: Registry) -> Edit | None:
    """Return an edit without secrets, for storage, or None if nothing else was edited."""

    def side(entry: Entry | None) -> Entry | None:
        return None if entry is None else without_secrets(entry, registry, type=type)

    plain = replace(edit, code=side(edit.code), canvas=side(edit.canvas))
    return None if (plain.code, plain.canvas) == ({}, {}) else plain


def unredacted(edit: Edit, code: Mapping[str, Any], registry: Registry) -> Edit:
    """Return a stored edit with the secrets restored from the code's version of its node."""
    plain = without_secrets(code, registry)
    secret = {key for key, value in code.items() if not same(plain.get(key, MISSING), value)}
    if edit.code is None or not secret:
        return edit
    if edit.canvas is None:  # deleted: the file has all fields, without those that are secret
        missing = {key: code[key] for key in secret if key not in plain}
        return Edit(_with_secrets(edit.code, plain, code) | missing, None, edit.passed)
    before, drawn = (_with_secrets(side, plain, code) for side in (edit.code, edit.canvas))
    replaced = {key: code[key] for key in secret if key in drawn and key not in plain}
    return Edit(before | replaced, drawn, edit.passed)


def _with_secrets(side: Entry, plain: Entry, code: Mapping[str, Any]) -> Entry:
    return {
        key: with_secrets(value, plain[key], code[key]) if key in plain else value
        for key, value in side.items()
    }


def _targets(edits: Iterable[Edit]) -> set[str]:
    wires = [edit.canvas.get("wires") for edit in edits if edit.canvas]
    ports = [port for each in wires if isinstance(each, list) for port in each]
    return {id for port in ports if isinstance(port, list) for id in port if isinstance(id, str)}


def count(edits: Mapping[str, Edit]) -> int:
    """Return the number of edited nodes, ignoring wires that were removed with a deleted node."""
    deleted = {id for id, edit in edits.items() if edit.canvas is None}
    return sum(not _only_lost_wires(edit, deleted) for edit in edits.values())


def _only_lost_wires(edit: Edit, deleted: Collection[str]) -> bool:
    if not deleted or not edit.code or edit.canvas is None:
        return False
    if edit.code.keys() | edit.canvas.keys() != {"wires"}:
        return False
    before, after = edit.code.get("wires") or [], edit.canvas.get("wires") or []
    left = [[id for id in port if id not in deleted] for port in before]
    return same(left, after)
