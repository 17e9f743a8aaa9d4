"""Keeps a worker that lacks a package from running a job's flow with built-in types instead."""

from __future__ import annotations

from pathlib import Path

from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed
from vgd_kernel.services.schedule.running.flow_parameters import read_flow
from vgd_kernel.services.schedule.running.parameters import TargetError
from vgd_kernel.services.schedule.running.targets import kind_of


def text_for_worker(target: Path) -> bytes:
    """Return a target's content, with qualified names for types that override built-in ones."""
    entries = read_flow(target).entries() if kind_of(target) == "flow" else []
    pinned = installed().pinned(entries)
    return target.read_bytes() if pinned == entries else FlowDocument(pinned).to_json().encode()


def require_packages(target: Path, text: bytes) -> None:
    """Check on a worker that runs the original file that it has what `text_for_worker` names.

    Raises:
        TargetError: A package is missing.
    """
    if kind_of(target) != "flow" or text == target.read_bytes():
        return
    registry, original = installed(), {entry["type"] for entry in read_flow(target)}
    for name in {entry["type"] for entry in FlowDocument.from_json(text.decode())} - original:
        package, _, plain = name.partition(":")
        if plain in original and registry.get(name) is None:
            raise TargetError(
                f'This worker lacks the package {package}, which has the node type "{plain}" of '
                f"{target.name}. Install it there, or run the job on another worker."
            )


__all__ = ("require_packages", "text_for_worker")
