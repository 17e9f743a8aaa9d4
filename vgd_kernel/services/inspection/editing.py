"""The ``editor.*`` questions, which need no run: exports, field choices and saving secrets.

They are the same in a notebook kernel and on the server, which answers them at ``/editor/NAME``. No
question reveals a secret.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from vgd_kernel.model.drawing import draw
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.python_script import python_script
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.inspection.questions import Ask


class SecretWriter(Protocol):
    """Stores secrets by node ID."""

    def set(self, node: str, values: Mapping[str, str]) -> None:
        """Store a node's secrets; an empty string removes one."""

    def copy(self, nodes: Mapping[str, str]) -> dict[str, list[str]]:
        """Give copies of nodes the secrets of their originals; return the names that they have."""


def export_questions(registry: Registry) -> Mapping[str, Ask]:
    """Return the questions of the Export dialog."""

    def picture(flow: Sequence[Mapping[str, Any]], tab: str = "") -> str:
        """Return a flow, or one tab of it, as SVG."""
        return draw(FlowDocument(flow), registry, tab=tab)

    def script(flow: Sequence[Mapping[str, Any]], name: str = "flow") -> str:
        """Return a Python script that builds a flow."""
        return python_script(FlowDocument(flow), name, registry)

    return {"editor.picture": picture, "editor.script": script}


def editor_questions(registry: Registry, secrets: SecretWriter) -> Mapping[str, Ask]:
    """Return the questions of an editor."""

    async def keep_secrets(node: str, type: str, values: Any) -> None:
        """Store a node's secrets; an empty string removes one."""
        if not isinstance(values, dict) or not all(isinstance(v, str) for v in values.values()):
            raise FlowError(
                f"The secrets of {type} {node!r} must be an object with string values. Nothing "
                "was saved."
            )
        await asyncio.to_thread(secrets.set, node, values)

    async def copy_secrets(nodes: Any) -> dict[str, list[str]]:
        """Give copies of nodes the secrets of their originals, by id; return what they have."""
        if not isinstance(nodes, dict) or not all(isinstance(node, str) for node in nodes.values()):
            raise FlowError(
                "The nodes must be an object that maps each copy's ID to its original's ID. "
                "Nothing was copied."
            )
        return await asyncio.to_thread(secrets.copy, nodes)

    return {
        **export_questions(registry),
        "editor.secrets.copy": copy_secrets,
        "editor.secrets.set": keep_secrets,
    }
