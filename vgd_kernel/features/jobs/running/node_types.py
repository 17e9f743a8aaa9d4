"""Prepares a flow for a worker by adding the package to node types that override built-in ones.

A worker that lacks the package then reports an error instead of running the built-in type.
"""

from collections.abc import Callable
from pathlib import Path

from vgd_kernel.features.jobs.running.flow_parameters import read_flow
from vgd_kernel.features.jobs.running.targets import kind_of
from vgd_kernel.model.catalog.type_names import BUILTIN_PREFIX
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import installed


def text_for_worker(target: Path, give: Callable[[list[Entry]], list[Entry]] = list) -> bytes:
    """Return a target's content, with qualified names for types that override built-in ones.

    Args:
        target: A notebook or a flow.
        give: Adds the secrets of a flow, which another machine does not have.
    """
    entries = read_flow(target).entries() if kind_of(target) == "flow" else []
    pinned = installed().pinned(give(entries))
    return target.read_bytes() if pinned == entries else FlowDocument(pinned).to_json().encode()


def missing_package(target: Path, text: bytes) -> str:
    """Return the error for a package that `text_for_worker` names and this worker lacks, if any.

    A worker that sees the original file runs that, in which the names are not qualified.
    """
    registry = installed()
    if kind_of(target) != "flow":
        return ""
    for entry in FlowDocument.from_json(text.decode()):
        package, _, plain = entry["type"].partition(":")
        is_namesake = package != "vgd" and plain and registry.get(BUILTIN_PREFIX + plain)
        if is_namesake and registry.get(entry["type"]) is None:
            return (
                f'The package {package}, which provides the node type "{plain}" used in '
                f"{target.name}, is not installed on this worker. Install it there, or run the "
                "job on another worker."
            )
    return ""
