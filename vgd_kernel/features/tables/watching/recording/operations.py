"""Describes what an expression has asked for, from its site and the values of its operands."""

import re
from dataclasses import replace
from typing import Any

import numpy as np

from vgd_kernel.features.tables.watching.recording.rewrite import Site
from vgd_kernel.features.tables.watching.recording.values import OfPandas, Pending, steps_in
from vgd_kernel.features.tables.watching.steps import (
    Call,
    Column,
    Conversion,
    Opaque,
    Operation,
    Place,
    Step,
    Table,
)

CONVERSIONS = ("astype", "cut", "map", "qcut", "to_datetime", "to_numeric", "to_timedelta")
_BEFORE_LINK = re.compile(r"(?:[\s)\\]|#.*)*")


def operation_of(site: Site, operands: dict[Site, Any]) -> Operation | None:
    """Return the operation of a site; None if it only looks a value up."""
    if site.kind == "value":
        return None
    receiver = _take(site.receiver, operands)
    args, kwargs = _arguments(site, operands)
    if site.kind in ("loop", "operator"):
        return Operation(site.kind, site.name, args)
    pending: tuple[Call, ...] = ()
    if isinstance(receiver, Pending):
        pending = receiver.calls
        receiver = receiver.receiver
    if isinstance(receiver, Step | Column):
        if site.name == "pipe" and not pending and args and isinstance(args[0], OfPandas):
            return Operation("function", args[0].name, (receiver, *args[1:]), kwargs)
        kind: Any = "call" if site.name == "pipe" else site.kind
        return Operation(kind, site.name, args, kwargs, receiver, pending)
    if site.kind not in ("method", "call"):
        return None
    name = site.name or (receiver.name if isinstance(receiver, Opaque) else "")
    return Operation("function" if isinstance(receiver, OfPandas) else "call", name, args, kwargs)


def part_of(items: Any, turn: int) -> Operation | None:
    """Return the operation that gives a loop its table, if it is one over groups or chunks."""
    if isinstance(items, OfPandas) and items.name == "TextFileReader":
        return Operation("function", "read_chunk")
    if not isinstance(items, Pending) or items.calls[0].name != "groupby":
        return None
    if any(call.kind == "method" for call in items.calls[1:]):  # such as a window
        return None
    # The rows that are in no group are reported once, so only the first part has the keys.
    pending = items.calls if turn == 1 else (Call("method", "groupby"),)
    return Operation("method", "get_group", receiver=items.receiver, pending=pending)


def assignment_of(target: Site, operands: dict[Site, Any]) -> tuple[Step | None, Call]:
    """Return the step whose table a target belongs to, and the assignment."""
    receiver = _take(target.receiver, operands)
    name = target.name
    if isinstance(receiver, Pending):
        name = receiver.calls[-1].name + name
        receiver = receiver.receiver
    call = Call("assignment", name, _arguments(target, operands)[0])
    return receiver if isinstance(receiver, Step) else None, call


def _take(site: Site | None, operands: dict[Site, Any]) -> Any:
    return None if site is None else operands.pop(site, site.constant)


def _arguments(site: Site, operands: dict[Site, Any]) -> tuple[tuple[Any, ...], dict[str, Any]]:
    args: list[Any] = []
    kwargs: dict[str, Any] = {}
    for keyword, argument in site.args:
        value = _take(argument, operands)
        if keyword == "*" and isinstance(value, list | tuple):
            args.extend(value)
        elif keyword == "**" and isinstance(value, dict):
            kwargs.update(value)
        elif keyword:
            kwargs[keyword] = value  # under "*" or "**" if it could not be unpacked
        else:
            args.append(value)
    return tuple(args), kwargs


def conversion_of(site: Site, operation: Operation, result: Table) -> Conversion | None:
    """Find the values that a conversion has lost. Doing so later would need two more copies."""
    first = next(iter((*operation.args, operation.kwargs.get("arg"))))
    name = operation.name
    if name == "apply" and isinstance(first, OfPandas):
        name = first.name
    source = first if operation.kind == "function" else operation.receiver
    if name not in CONVERSIONS or operation.pending or not isinstance(source, Step | Column):
        return None
    before = source.table if isinstance(source, Step) else source.values
    if before is None or before.shape != result.shape:
        return None
    is_lost = result.isna().to_numpy()
    if is_lost.any():
        is_lost = is_lost & before.notna().to_numpy()
    positions = np.flatnonzero(is_lost if is_lost.ndim == 1 else is_lost.any(axis=1))
    if not len(positions):
        return None
    return Conversion(name, site.code, site.place, next(steps_in(source), None), positions)


def label_of(site: Site, inputs: tuple[Step, ...]) -> tuple[Place, str]:
    """Return a step's own place and code, without the earlier links of its chain."""
    start = site.place
    ends = {_end_of(each.place) for each in inputs[:1]}
    link = None if site.kind == "loop" else site.receiver
    while link is not None and _end_of(link.place) not in ends:
        link = link.receiver
    if link is None or link.kind == "value":
        return start, site.code
    lines = site.code.split("\n")[link.place.end_line - start.line :]
    first_column = start.column if link.place.end_line == start.line else site.indent
    rest = "\n".join(lines)[link.place.end_column - first_column :]
    gap = _BEFORE_LINK.match(rest).group()  # type: ignore[union-attr]  # it always matches
    line = link.place.end_line + gap.count("\n")
    column = len(gap.rpartition("\n")[2]) + (site.indent if "\n" in gap else link.place.end_column)
    return replace(start, line=line, column=column), rest[len(gap) :]


def _end_of(place: Place) -> tuple[str, str, int, int]:
    return place.cell, place.file, place.end_line, place.end_column
