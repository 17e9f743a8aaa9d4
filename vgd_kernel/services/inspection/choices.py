"""What the service behind a node offers for a field of its form; see `Node.choices`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any

from vgd_kernel.model.confinement import TRUSTED, Policy
from vgd_kernel.model.confinement_rules import refuse_overstep
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.folders import folder_of
from vgd_kernel.model.libraries import need_libraries
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.services import ConfigNodes
from vgd_kernel.services.inspection.questions import Ask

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
        refuse_overstep(node, services().get(Policy, TRUSTED))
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
                offered = await ask(field, known.__getitem__)
        except TimeoutError:
            raise FlowError(
                f"The list did not load within {CHOICES_TIMEOUT_S:g} s. Check the service's "
                "address, or type the value."
            ) from None
        return [str(choice) for choice in islice(offered, MAX_CHOICES)]

    return {"editor.choices": choices}
