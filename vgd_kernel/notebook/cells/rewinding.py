"""Undoes and redoes what a cell did to a flow, keeping the changes that others made since."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.flow import Change, Entry, FlowDocument, strings_in
from vgd_kernel.notebook.drawn.edits import built

Entries = Mapping[str, Entry]


_ID_LISTS = ("links", "scope", "nodes", "tools")


@dataclass(frozen=True, slots=True)
class Effect:
    """A flow's entries by ID, without and with the changes of one execution."""

    before: Entries
    after: Entries

    @property
    def added(self) -> list[str]:
        """The IDs of the entries that the execution added, in order."""
        return [id for id in self.after if id not in self.before]


def undo(document: FlowDocument, changes: Sequence[Change]) -> Effect:
    """Revert the changes of an execution. Tabs stay, because later nodes are on them."""
    after = document.by_id()
    first = {change.id: change.kind for change in reversed(changes)}
    added = {id for id, kind in first.items() if kind == "add"}
    for change in reversed(changes):
        if change.id in added:
            continue
        if change.kind == "update":
            _update(document, change.inverse())
        elif (change.id in document) == (change.kind == "add"):
            document.apply(change.inverse())
    for id in added:
        if id in document and document.entry(id)["type"] != "tab":
            document.remove(id)
    tabs = {id for id in added if id in document}
    return Effect({id: e for id, e in document.by_id().items() if id not in tabs}, after)


def redo(
    document: FlowDocument, effect: Effect, unusable: Collection[str] = ()
) -> tuple[list[Change], list[str]]:
    """Repeat an execution's effect, as far as the nodes that it uses still exist.

    Args:
        document: The flow, which may differ from ``effect.before``.
        effect: What `undo` returned.
        unusable: IDs that now belong to other nodes than the execution meant.

    Returns:
        The changes that were made, and the IDs of the nodes that were needed but not there.
    """
    before, after = effect.before, effect.after
    tabs = [id for id in effect.added if after[id]["type"] == "tab"]
    lost = {id for id in before if id not in document or id in unusable}
    lost |= {
        id for id in before if id not in lost and before[id]["type"] != document.entry(id)["type"]
    }
    lost |= {id for id in effect.added if id in document and id not in tabs}
    missing: list[str] = []
    changes = [Change("add", id, {}, after[id]) for id in tabs if id in document]
    unobserve = document.observe(changes.append)
    for id in before.keys() - after.keys():
        if id in lost:
            missing.append(id)
        else:
            document.remove(id)
    for id, entry in after.items():
        old = before.get(id, {})
        fields = {key for key in (*old, *entry) if old.get(key, ...) != entry.get(key, ...)}
        if not fields or (id in tabs and id in document):
            continue
        if id in lost:
            missing.append(id)
            continue
        was, now = ({key: side[key] for key in side if key in fields} for side in (old, entry))
        missing += sorted(lost & (_references(now, before) - _references(was, before)))
        was, now = _without(was, lost), _without(now, lost)
        if not old:
            document.insert(now)
        elif not _update(document, Change("update", id, was, now)):
            missing.append(id)
    unobserve()
    return changes, missing


def _references(fields: Mapping[str, Any], entries: Entries) -> set[str]:
    """Return the IDs in some fields: of nodes in wires and lists, and of config nodes anywhere."""
    listed = [value for key, value in fields.items() if key in ("wires", "g", *_ID_LISTS)]
    others = [value for key, value in fields.items() if key not in ("id", "type", "name")]
    configs = (text for text in strings_in(others) if "x" not in entries.get(text, {"x": 0}))
    return {*strings_in(listed), *configs}


def _without(fields: Entry, ids: Collection[str]) -> Entry:
    def rest(value: Any) -> Any:
        if not isinstance(value, list):
            return value
        return [rest(item) for item in value if not (isinstance(item, str) and item in ids)]

    return {k: rest(v) if k in ("wires", *_ID_LISTS) else v for k, v in fields.items()}


def _update(document: FlowDocument, change: Change) -> bool:
    """Apply an update, merging wires. Return False if its node or one of its outputs is gone."""
    if change.id not in document:
        return False
    current = document.entry(change.id)
    entry, is_complete = built(current, change), True
    old, new = change.before.get("wires"), change.after.get("wires")
    if old is not None and new is not None and current.get("wires") == old:
        entry["wires"] = new
    elif old is not None and new is not None:
        ports = list(current.get("wires") or ())
        count = len(ports) if len(old) == len(new) else len(new)
        is_complete = new[count:] == old[count:] or len(old) != len(new)
        entry["wires"] = [
            [id for id in own if id in now or id not in was]
            + [id for id in now if id not in was and id not in own]
            for own, was, now in zip(
                *(_padded(side, count) for side in (ports, old, new)), strict=True
            )
        ]
    document.update(change.id, entry, remove=current.keys() - entry.keys())
    return is_complete


def _padded(wires: Sequence[list[str]], count: int) -> list[list[str]]:
    return [*wires, *[[]] * count][:count]
