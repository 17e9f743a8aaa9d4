"""Describes in words where stored canvas changes override the code."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from vgd_kernel.model.document.step_settings import STEP_KEYS, stored_step_settings
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.registry import Registry, has_role
from vgd_kernel.model.revisions.difference import MISSING, EntryNames, FieldDifference, differences
from vgd_kernel.model.revisions.wires import Wire, wires_in
from vgd_kernel.notebook.drawn.rewiring import contracted
from vgd_kernel.toolkit.builder.signatures import signature_of
from vgd_kernel.toolkit.convert.svg import OVERRIDES_HEADING
from vgd_kernel.toolkit.security.redaction import REDACTED
from vgd_kernel.toolkit.security.secret_stripping import without_secrets

_NOT_SETTINGS = frozenset({"id", "x", "y", "w", "h", "wires", VERSION})
_MAX_LENGTH, _CONTEXT = 80, 20
"""How much of a value is shown, and how much of that precedes its first difference."""


class Override(NamedTuple):
    """One difference from the code, such as ``long rides: minutes > 45 (code: minutes > 20)``."""

    node: str
    text: str


def overrides(
    code: Mapping[str, Entry], canvas: Mapping[str, Entry], registry: Registry
) -> list[Override]:
    """Return the differences that can affect a result, without secrets."""
    changes = differences(code.values(), canvas.values())
    ids = {change.id for change in changes}
    old, new = (
        {id: _readable(e, registry) if id in ids else e for id, e in side.items()}
        for side in (code, canvas)
    )
    names = EntryNames(old | new)
    before, after = wires_in(code.values()), wires_in(canvas.values())

    def listed(ids: list[str]) -> str:
        return ", ".join(map(names.of, ids)) or "nothing"

    def describe() -> Iterator[tuple[str, str]]:
        for change in changes:
            id = change.id
            if change.kind == "removed":
                yield id, "deleted"
            elif change.kind == "added":
                sources = sorted({wire.source for wire in after if wire.target == id})
                targets = sorted({wire.target for wire in after if wire.source == id})
                where = []
                if sources:
                    where.append(f"after {listed(sources)}")
                if targets:
                    where.append(f"before {listed(targets)}")
                yield id, " ".join(["added", *where, *_settings(new[id], registry)])
            for field in (each.field for each in change.fields if each.field not in _NOT_SETTINGS):
                if field == "vgd":
                    yield from ((id, text) for text in _options(code[id], canvas[id]))
                    continue
                sides = (names.in_field(field, side[id].get(field, MISSING)) for side in (old, new))
                yield id, _field(FieldDifference(field, *sides))
        # wires that only lead through added or deleted steps need no line of their own
        lost = contracted(before, code.keys() - canvas) ^ contracted(after, canvas.keys() - code)
        for id, port in sorted({wire[:2] for wire in lost}):
            was, now = (
                listed(sorted(wire.target for wire in wires if wire[:2] == (id, port)))
                for wires in (before, after)
            )
            output = f"output {port + 1} " if len(canvas[id].get("wires", ())) > 1 else ""
            if was != now:
                yield id, f"{output}sends to {now} (code: {was})"
        for id, entry in canvas.items():
            if has_role(entry, "combines inputs") and not entry.get("order"):
                was, now = (listed(_inputs(id, before & after, side)) for side in (code, canvas))
                if was != now:
                    yield id, f"inputs from top to bottom: {now} (code: {was})"

    return [Override(id, f"{names.of(id)}: {text}") for id, text in describe()]


def listing(changes: Sequence[tuple[str, str]]) -> str:
    """Return the overrides as lines to append to a text; empty if there are none."""
    lines = "".join(f"\n  {text}" for _, text in changes)
    return lines and f"\n{OVERRIDES_HEADING}{lines}"


def _readable(entry: Entry, registry: Registry) -> Entry:
    """Return an entry without secrets, and with its rules and other rows as Python code."""
    entry = dict(without_secrets(entry, registry))
    if (cls := registry.get(entry["type"])) is None:
        return entry
    signature = signature_of(cls)
    arguments = signature.arguments(entry) or {}
    for name in arguments.keys() & signature.parameters.keys():
        key = next(iter(signature.parameters[name].keys), "")
        rows = None if key in arguments.get("raw", ()) else entry.get(key)
        if isinstance(rows, list) and any(isinstance(row, dict) for row in rows):
            pieces = signature.code({name: arguments[name]}, by_position=False)
            entry[key] = ", ".join(code.removeprefix(f"{name}=") for _, code in pieces)
    return entry


def _inputs(id: str, wires: set[Wire], flow: Mapping[str, Entry]) -> list[str]:
    sources = sorted(wire.source for wire in wires if wire.target == id)
    return sorted(sources, key=lambda each: (flow[each].get("y", 0), flow[each].get("x", 0)))


def _settings(entry: Entry, registry: Registry) -> list[str]:
    """Return the settings of an added node that are not the defaults, in parentheses."""
    cls = registry.get(entry["type"])
    defaults = cls().to_raw() if cls else {}
    settings = [
        _setting(field, value)
        for field, value in entry.items()
        if field not in {*_NOT_SETTINGS, "type", "name", "z", "vgd"}
        and value != defaults.get(field, "")
    ]
    settings += [_setting(key, value) for key, value in stored_step_settings(entry).items()]
    return [f"({_short('; '.join(settings))})"] if settings else []


def _options(before: Entry, after: Entry) -> Iterator[str]:
    """Describe the differences under ``vgd``: each step setting, and the rest in one line."""
    old, new = stored_step_settings(before), stored_step_settings(after)
    for key in STEP_KEYS:
        if old.get(key) != new.get(key):
            yield _field(FieldDifference(key, old.get(key, MISSING), new.get(key, MISSING)))
    if old == new or _other_options(before) != _other_options(after):
        yield "pinned data or options changed"


def _other_options(entry: Entry) -> Any:
    options = entry.get("vgd") or {}
    if not isinstance(options, Mapping):
        return options
    return {key: value for key, value in options.items() if key not in STEP_KEYS}


def _field(change: FieldDifference) -> str:
    before, after = change.before, change.after
    if before == after:
        return f"{change.field} changed {REDACTED}"
    if change.lines:
        before, after = ([line for sign, line in change.lines if sign == each] for each in "-+")
    was, now = _words(before), _words(after)
    common = next((at for at, letter in enumerate(was) if now[at : at + 1] != letter), len(was))
    if common > _MAX_LENGTH - _CONTEXT:
        was, now = (f"…{text[common - _CONTEXT :]}" for text in (was, now))
    return f"{_setting(change.field, _short(now))} (code: {_short(was)})"


def _setting(field: str, value: Any) -> str:
    return _words(value) if field == "expression" else f"{field} = {_words(value)}"


def _words(value: Any) -> str:
    if value is MISSING or value is None or value in ("", [], {}):
        return "not set"
    if isinstance(value, list):
        return ", ".join(map(_words, value))
    if isinstance(value, dict):
        parts = (f"{key}: {_words(v)}" for key, v in value.items() if v not in ("", [], None))
        return f"({', '.join(parts)})"
    return " ".join(str(value).split())


def _short(text: str) -> str:
    return text if len(text) <= _MAX_LENGTH else f"{text[: _MAX_LENGTH - 1]}…"
