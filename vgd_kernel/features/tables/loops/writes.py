"""Refuses a loop before its first item, if its items would overwrite each other's files."""

import os
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any

from vgd_kernel.features.tables.loops.items import Items
from vgd_kernel.features.tables.nodes.write_table import WriteTable
from vgd_kernel.model import Node
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.path_templates import VARIABLE, expand_path

Variable = Callable[[str, str], Any]
"""Returns the value that a variable has for a step, apart from the items."""

_AFTER_COLLECT = "or write the table after collect()."


def check_writes(
    steps: Mapping[str, Node], items: Items, variable: Variable, now_s: float, *, at_once: int
) -> set[str]:
    """Return the IDs of the steps whose items write their own partitions of one folder.

    Raises:
        FlowError: Two items would replace the same thing, or change one file at the same time.
    """
    owners: dict[tuple[str, ...], int] = {}
    shared_writers = set()
    for id, step in steps.items():
        for path, part in step.written_targets():
            files = list(expanded_targets(items, path, part, partial(variable, id), now_s))
            is_shared = len({file for file, _ in files}) < len(files)
            if is_shared and isinstance(step, WriteTable):
                if step.partition_by and not step.key_columns:
                    shared_writers.add(id)
                    _check_partitions(step, items, files, at_once)
                    continue
                if at_once > 1 and (step.keeps_rows or len(set(files)) == len(files)):
                    raise FlowError(
                        f"With at_once={at_once}, several items would change {path} at the same "
                        f"time. Give each item its own file, {_AFTER_COLLECT}"
                    )
            if isinstance(step, WriteTable) and step.keeps_rows:
                continue
            for at, target in enumerate(files):
                if (first := owners.setdefault(target, at)) != at:
                    raise FlowError(
                        f"The items {items.labels[first]} and {items.labels[at]} would both "
                        f"replace {' '.join(filter(None, target))}. Put a value that tells them "
                        f"apart into the name, such as ${{{_differing(items, first, at)}}}, "
                        + _AFTER_COLLECT
                    )
    return shared_writers


def expanded_targets(
    items: Items, path: str, part: str, variable: Callable[[str], Any], now_s: float
) -> Iterator[tuple[str, str]]:
    """Yield the file and the sheet or table of each item."""
    for at in range(len(items.values)):
        parameters = items.parameters(at)

        def look_up(name: str, own: Mapping[str, Any] = parameters) -> Any:
            return own[name] if name in own else variable(name)

        file = expand_path(path, look_up, now_s)
        filled = VARIABLE.sub(lambda match: str(look_up(match["name"])), part)
        yield (os.path.normpath(file) if file and "://" not in file else file), filled


def _check_partitions(
    step: WriteTable, items: Items, files: list[tuple[str, str]], at_once: int
) -> None:
    if step.remove_partitions:
        raise FlowError(
            f"Each item would remove the partitions of the others from {step.path}. Remove "
            f"remove_partitions, {_AFTER_COLLECT}"
        )
    if step.append and at_once == 1:
        return
    owners: dict[str, int] = {}
    for at, values in enumerate(items.values):
        key = repr([files[at], *(values.get(column) for column in step.partition_by)])
        if (first := owners.setdefault(key, at)) != at:
            raise FlowError(
                f"The items {items.labels[first]} and {items.labels[at]} could write the same "
                f'partitions of {step.path}. Add "{_differing(items, first, at)}" to partition_by, '
                + _AFTER_COLLECT
            )


def _differing(items: Items, one: int, other: int) -> str:
    """Return the name of the last value that two items do not share, such as a file's stem."""
    first, second = items.variables(one), items.variables(other)
    return next((name for name in reversed(first) if first[name] != second[name]), "name")
