"""Rereads the files of one table where they disagree about a column's notation or type."""

from dataclasses import replace
from typing import Any

import pyarrow as pa

from vgd_kernel.features.tables.formats.cells import Column
from vgd_kernel.features.tables.formats.column_readers import type_column
from vgd_kernel.features.tables.formats.columns import (
    borrowed_order,
    merge_remark,
)
from vgd_kernel.features.tables.formats.options import (
    Options,
    quoted,
)
from vgd_kernel.features.tables.formats.parts import (
    NOTATIONS,
    Part,
    column_labels,
    files_of,
    folded,
    mixed_units,
    places,
    read_source,
)
from vgd_kernel.features.tables.pandas_helpers.strings import is_strings
from vgd_kernel.features.tables.steps.table import kind_of


def reconcile(parts: list[Part], options: Options) -> list[Part]:
    """Reread the files whose column types disagree with the other files."""
    settled = _settled_notation(parts)
    options_of = _reread_ambiguous(parts, options, settled)
    mixed = _mixed_kinds(parts)
    labels = column_labels(parts)
    conflicts = _merged_spellings(parts, replace(options, types={}, **settled))
    declared = _declared_texts(parts)
    for name, files in (mixed_units(parts, options) | mixed).items():
        reason = "its cells are text, and do not all convert to one type"
        conflicts[name] = reason if name in declared else f"it is {places(files)}"
    reconciled = list[Part]()
    for at, (source, part) in enumerate(parts):
        names = [name for name in part.frame.columns if folded(name) in conflicts]
        if all(is_strings(part.frame[name]) for name in names):
            reconciled.append((source, part))
        else:
            types: dict[str, Any] = {**options.types, **dict.fromkeys(names, "text")}
            as_text = replace(options_of.get(at, options), types=types)
            own = files_of((source, part))
            reconciled += [(each, read_source(each, as_text)) for each, _ in own]
    for name, reason in conflicts.items():
        label = quoted(labels.get(name, name))
        reconciled[0][1].notes.append(f"Column {label} was read as text: {reason}.")
    return reconciled


def _settled_notation(parts: list[Part]) -> dict[str, Any]:
    """Return the decimal separator and the date order, where all files that show one agree."""
    settled: dict[str, Any] = {}
    for key, name in (("decimal", "decimal"), ("dateOrder", "date_order")):
        if len(guesses := {part.guesses.get(key) for _, part in parts} - {None}) == 1:
            settled[name] = guesses.pop()
    return settled


def _reread_ambiguous(
    parts: list[Part], options: Options, settled: dict[str, Any]
) -> dict[int, Options]:
    """Reread ambiguous parts in the `settled` notation; return their new options by position."""
    options_of = {}
    separators = {part.guesses.get("separator") for _, part in parts}
    examples = [rule for _, part in parts for rule in part.rules.values()]
    for at, (source, part) in enumerate(parts):
        if not settled or not any(rule.doubt for rule in part.rules.values()):
            continue
        options_of[at] = replace(options, **settled)
        again = read_source(source, options_of[at])
        parts[at] = source, again
        for name, rule in again.rules.items():
            if name not in part.rules or not part.rules[name].doubt or rule.doubt:
                continue
            if caveat := borrowed_order(rule, examples):
                again.warnings.append(f"Column {quoted(name)} {caveat}.")
            elif notation := NOTATIONS.get(rule.decimal or rule.order):
                # Files with different separators may also differ in their notation.
                remarks = again.warnings if len(separators) > 1 else again.notes
                remarks.append(
                    f"Column {quoted(name)} is ambiguous, and was read with {notation}, like "
                    'other tables. If that is wrong, set "Decimal separator" or "Date order".'
                )
    return options_of


def _mixed_kinds(parts: list[Part]) -> dict[str, dict[str, str]]:
    """Return the columns whose kind differs between files, with a file for each kind."""
    kinds: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for label, column in part.frame.items():
            if column.count():
                kind: str = kind_of(column)
                if hasattr(column.dtype, "tz"):
                    kind += " with a time zone"
                kinds.setdefault(folded(label), {}).setdefault(kind, source.label)
    return {name: files for name, files in kinds.items() if len(files) > 1}


def _merged_spellings(parts: list[Part], guessing: Options) -> dict[str, str]:
    """Return a remark for each column in which different strings would become the same value."""
    spellings: dict[str, list[Any]] = {}
    for _, part in parts:
        for name, texts in part.spellings.items():
            spellings.setdefault(folded(name), []).append(texts)
    conflicts = {}
    for name, own in spellings.items():
        strings = Column(name, pa.chunked_array(own))
        if len(own) > 1 and (remark := merge_remark(strings, type_column(strings, guessing))):
            conflicts[name] = remark
    return conflicts


def _declared_texts(parts: list[Part]) -> set[str]:
    """Return the `folded` columns whose values are text in every file, converted or not."""
    converted = {folded(name) for _, part in parts for name in part.spellings}
    return converted - {
        folded(name)
        for _, part in parts
        for name, column in part.frame.items()
        if folded(name) in converted and column.count() and name not in part.spellings
        if not is_strings(column) or getattr(part.rules.get(str(name)), "has_own_values", False)
    }
