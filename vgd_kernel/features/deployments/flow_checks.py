"""Checks for shared context and dynamic link calls, which do not work across partitions."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.document.wiring import calls_by_name
from vgd_kernel.model.errors import NodeConfigError, Problem
from vgd_kernel.toolkit.distribution.placement import Placement

_IN_TEXT = re.compile(
    r"\b(flow|global)_?\s*\.\s*(?:get|set|keys)\b"  # code of function and python nodes
    r"|\$(flow|global)Context\b"  # JSONata
    r"|\{\{\{?\s*[&#^]?\s*(flow|global)[.\[]"  # templates
)
_TYPE_KEY = re.compile(r"(?:^|[a-z])t$|[tT]ype$")
"""Matches the keys that hold the type of a typed input, such as ``pt`` and ``tot``."""


def check(view: View) -> Iterator[Problem]:
    """Yield a problem for each node that behaves differently once the flow is partitioned."""
    if not any(entry.get("vgd") for entry in view.document):  # without a placement, it stays whole
        return
    from vgd_kernel.features.deployments.partitions import check_replicas, cut

    try:
        parts = cut(view.document.by_id().values(), Placement()).partitions
    except NodeConfigError as error:
        # the others are reported by the check of the placements
        yield from (problem for problem in error.problems if problem.field == "vgd.wait")
        return
    for part in parts:
        try:
            check_replicas(part.entries, part.placement.replicas)
        except NodeConfigError as error:
            yield from error.problems
    if len(parts) == 1:
        return
    subflows = {entry["id"] for entry in view.document if entry["type"] == "subflow"}
    users: dict[tuple[str, str], dict[str, Entry]] = {}
    for part in parts:
        for entry in part.entries:
            for context in sorted(contexts_of(entry)):
                tab = str(entry.get("z") or "") if context == "flow" else ""
                if tab not in subflows:  # an instance has its own flow context and is never split
                    users.setdefault((context, tab), {}).setdefault(part.name, entry)
            if calls_by_name(entry):
                yield make_problem(
                    entry,
                    "links" if entry["type"] == "link call" else "func",
                    f'A dynamic link call runs in partition "{part.name}", one of {len(parts)}',
                    "a target link in node in the same partition",
                    "Select a fixed target, or give both nodes the same placement. Targets in "
                    "other partitions cannot be called.",
                    code="cut",
                )
    for (context, _), by_part in users.items():
        if len(by_part) > 1:
            first = next(iter(by_part.values()))
            where = ", ".join(f'"{name}" (node {e["id"]})' for name, e in by_part.items())
            yield make_problem(
                first,
                "vgd.placement",
                f"The {context} context is used in partitions {where}, but partitions do not "
                "share context",
                "",
                "Send the value in messages, or give these nodes the same placement.",
                code="cut",
            )


def contexts_of(value: Any, key: str = "") -> set[str]:
    """Return the shared contexts that an entry uses, as far as its fields show."""
    if isinstance(value, str):
        if value in ("flow", "global"):
            return {value} if _TYPE_KEY.search(key) else set()
        return {next(filter(None, groups)) for groups in _IN_TEXT.findall(value)}
    if isinstance(value, Mapping):
        pairs = [(str(name), item) for name, item in value.items() if name not in ("type", "name")]
        return set().union(*(contexts_of(item, name) for name, item in pairs))
    if isinstance(value, list):
        return set().union(*(contexts_of(item, key) for item in value))
    return set()
