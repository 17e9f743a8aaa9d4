"""Handles the canvas's ``editor.*`` requests, which need no run: exports, choices and secrets.

They are the same in a notebook kernel and on the server, which answers them at ``/editor/NAME``. No
response reveals a secret.
"""

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any, Protocol

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.services import ConfigNodes
from vgd_kernel.services.inspection.questions import Ask
from vgd_kernel.toolkit.python.libraries import need_libraries
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.runtime.service_lookup import service_finder
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy
from vgd_kernel.toolkit.security.confinement_rules import check_allowed


class SecretWriter(Protocol):
    def set(self, node: str, values: Mapping[str, str]) -> None:
        """Store a node's secrets; an empty string removes one."""

    def copy(self, nodes: Mapping[str, str]) -> dict[str, list[str]]:
        """Give copies of nodes the secrets of their originals; return the names that they have."""


def export_questions(registry: Registry) -> Mapping[str, Ask]:
    from vgd_kernel.toolkit.convert.python_script import python_script
    from vgd_kernel.toolkit.convert.svg import draw

    def picture(flow: Sequence[Mapping[str, Any]], tab: str = "") -> str:
        """Return a flow, or one tab of it, as SVG."""
        return draw(FlowDocument(flow), registry, tab=tab)

    def script(flow: Sequence[Mapping[str, Any]], name: str = "flow") -> str:
        """Return a Python script that builds a flow."""
        return python_script(FlowDocument(flow), name, registry)

    def migrate(flow: Sequence[Mapping[str, Any]]) -> list[Entry]:
        """Return entries that a canvas has read itself, with their older nodes migrated."""
        return FlowDocument(flow).entries()

    return {"editor.migrate": migrate, "editor.picture": picture, "editor.script": script}


def editor_questions(
    registry: Registry, secrets: SecretWriter, own_place: Callable[[str], str] = str
) -> Mapping[str, Ask]:
    """Return the questions of an editor; ``own_place`` is `SecretStore.claim_id` for its flow."""

    async def keep_secrets(node: str, type: str, values: Any, place: str = "") -> str | None:
        """Store a node's secrets; an empty string removes one. Return its place if that is new."""
        if not isinstance(values, dict) or not all(isinstance(v, str) for v in values.values()):
            raise FlowError(
                f"The secrets of {type} {node!r} must be an object with string values. Nothing "
                "was saved."
            )
        if (place := place or await asyncio.to_thread(own_place, node)) != node:
            await asyncio.to_thread(secrets.copy, {place: node})
        await asyncio.to_thread(secrets.set, place, values)
        return None if place == node else place

    async def copy_secrets(nodes: Any) -> dict[str, list[str]]:
        """Give copies of nodes the secrets of their originals, by id; return what they have."""
        if not isinstance(nodes, dict) or not all(isinstance(node, str) for node in nodes.values()):
            raise FlowError(
                "The nodes must be an object that maps each copy's ID to its original's ID. "
                "Nothing was copied."
            )
        for copy in [copy for copy, node in nodes.items() if copy != node]:
            if await asyncio.to_thread(own_place, copy) != copy:
                del nodes[copy]  # the user is asked to enter them
        return await asyncio.to_thread(secrets.copy, nodes)

    return {
        **export_questions(registry),
        "editor.secrets.copy": copy_secrets,
        "editor.secrets.set": keep_secrets,
    }


CHOICES_TIMEOUT_S = 20.0
"""Longest wait for a service; a canvas waits 30 s for an answer."""

MAX_CHOICES = 1000
"""OpenRouter, the longest list of models, has some 400."""


def choice_questions(
    registry: Registry,
    with_secrets: Callable[[Iterable[Entry]], list[Entry]],
    services: Callable[[], Mapping[type, Any]],
) -> Mapping[str, Ask]:
    """Return the question ``editor.choices``, which lists a field's options (`Node.choices`).

    It sends saved secrets to addresses that the caller specifies, so it requires permission to run
    flows. ``with_secrets`` adds the saved secrets to entries.
    """

    def load(entry: Entry) -> Node:
        cls = registry.get(entry["type"])
        if cls is None:
            raise FlowError(f"Unknown node type {entry['type']!r}. Choose one from the palette.")
        need_libraries(cls.spec, entry["id"])
        node = cls.load(entry)
        check_allowed(node, services().get(Policy, TRUSTED))
        return node

    async def choices(
        entry: Mapping[str, Any],
        field: str,
        configs: Sequence[Mapping[str, Any]] = (),
        secrets: Mapping[str, str] | None = None,
    ) -> list[str]:
        """Return the choices for a field of a draft, given its config nodes and typed secrets."""
        entries = FlowDocument([entry, *configs]).entries()
        draft, *used = await asyncio.to_thread(with_secrets, entries)
        node = load({**draft, "credentials": {**draft.get("credentials", {}), **(secrets or {})}})
        known = {**services(), ConfigNodes: ConfigNodes({each["id"]: load(each) for each in used})}
        try:
            async with asyncio.timeout(CHOICES_TIMEOUT_S):
                ask = folder_of(known.__getitem__).wrap(node.choices)
                offered = await ask(field, service_finder(known))
        except TimeoutError:
            raise FlowError(
                f"The list did not load within {CHOICES_TIMEOUT_S:g} s. Check the service's "
                "address, or type the value."
            ) from None
        return [str(choice) for choice in islice(offered, MAX_CHOICES)]

    return {"editor.choices": choices}
