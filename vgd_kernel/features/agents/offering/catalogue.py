"""The catalog of tools, resources and prompts that an *offer* node currently publishes."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from vgd_kernel.features.agents.offers import FlowTool, ResourceOrPrompt
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.system.json_schema import schema_validator
from vgd_kernel.toolkit.llm.schemas import Validator
from vgd_kernel.toolkit.llm.tools import ArgumentError, Tool, Toolbox
from vgd_kernel.toolkit.runtime.platform_context import platform


class UnknownEntryError(FlowError):
    """The offer has no tool, resource or prompt of this name."""


@dataclass(frozen=True)
class Entry:
    """A published tool, resource or prompt.

    Attributes:
        node: The ID of the node that shares it.
        source: That node's definition of it.
        flow_tool: Sends a call into the flow; None for the tool of another server or agent.
    """

    node: str
    source: Tool | ResourceOrPrompt
    flow_tool: FlowTool | None

    @property
    def kind(self) -> str:
        """``tool``, ``resource`` or ``prompt``."""
        return "tool" if isinstance(self.source, Tool) else self.source.kind

    @property
    def name(self) -> str:
        return self.source.name

    @property
    def description(self) -> str:
        """The description, or else the name, because clients require one."""
        return self.source.description or self.name.replace("_", " ")

    @property
    def schema(self) -> Mapping[str, Any]:
        """The JSON Schema of its arguments."""
        return self.source.schema

    @property
    def effect(self) -> str:
        """See `vgd_kernel.toolkit.llm.tools.Effect`."""
        return self.source.effect if isinstance(self.source, Tool) else "reads"

    @cached_property
    def _validator(self) -> Validator:
        return schema_validator(self.schema)

    def check(self, arguments: Any) -> None:
        """Check arguments against the schema.

        Raises:
            ArgumentError: They do not match; says where.
        """
        try:
            mismatch = self._validator.mismatch(arguments)
        except RecursionError:
            mismatch = "they are nested too deeply"
        if mismatch:
            raise ArgumentError(f'Invalid arguments for the {self.kind} "{self.name}": {mismatch}')


class Catalogue:
    """The entries of an offer. It tracks edits, and skips nodes that fail."""

    def __init__(self, ctx: Context, nodes: Sequence[str]) -> None:
        """Take the node IDs; the nodes are queried on demand."""
        self._ctx = ctx
        self._nodes = nodes
        self._entries: dict[tuple[str, str], Entry] = {}
        self._problems: dict[str, str] = {}

    async def entries(self, kind: str | None = None) -> list[Entry]:
        """Return all, or all of a kind, in the order of their nodes."""
        entries: dict[tuple[str, str], Entry] = {}
        problems = {}
        for node in self._nodes:
            try:
                for entry in await self._of(node):
                    if entries.setdefault((entry.kind, entry.name), entry) is not entry:
                        problems[node] = f'another {entry.kind} is also named "{entry.name}".'
            except VgdError as error:
                problems[node] = str(error)
        for node, text in problems.items() - self._problems.items():
            label = platform(self._ctx).label_of(node)
            self._ctx.log(f'Node "{label}" is not published: {text}', level="warn")
        self._entries, self._problems = entries, problems
        return [entry for entry in entries.values() if kind in (None, entry.kind)]

    async def find(self, kind: str, name: str) -> Entry:
        """Return one by its name.

        Raises:
            UnknownEntryError: There is none.
        """
        known = self._entries.get((kind, name))
        try:
            if known is not None and any(each is known for each in await self._of(known.node)):
                return known
        except VgdError:
            del self._entries[kind, name]
        by_name = {entry.name: entry for entry in await self.entries(kind)}
        if name not in by_name:
            names = ", ".join(list(by_name)[:30]) or "(none)"
            raise UnknownEntryError(f"Unknown {kind} {name!r:.80}; expected one of {names}.")
        return by_name[name]

    def schema_of(self, tool: str) -> Mapping[str, Any] | None:
        """Return the schema that a tool had when it was last seen."""
        entry = self._entries.get(("tool", tool))
        return None if entry is None else entry.schema

    async def _of(self, node: str) -> list[Entry]:
        shared = self._ctx.shared(node)
        known = [entry for entry in self._entries.values() if entry.node == node]
        if known and shared is not None and id(known[0].flow_tool) == id(shared):
            sources = [shared] if isinstance(shared, ResourceOrPrompt) else await shared.tools()
            if sources[0] is known[0].source:
                return known  # spares the slow checks of protocols below
        if isinstance(shared, ResourceOrPrompt):
            return [Entry(node, shared, shared)]
        if not isinstance(shared, Toolbox):
            raise FlowError(
                "it is not running here. Make sure that it is an enabled tool, resource or prompt."
            )
        flow_tool = shared if isinstance(shared, FlowTool) else None
        return [Entry(node, tool, flow_tool) for tool in await shared.tools()]
