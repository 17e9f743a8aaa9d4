"""Settings and interfaces of *offers*, which publish a flow's tools over MCP, A2A or HTTP.

An *offer* node names the nodes that it offers. Each call becomes a message that leaves such a node
and comes back to the offer by a *link out* node in return mode, also after a restart.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, Protocol, runtime_checkable

from vgd_kernel.model.context import Context
from vgd_kernel.model.message import Message

PROTOCOLS = ("mcp", "a2a", "http")

PROGRESS, LOG, CHANGED = "progress", "log", "changed"
"""Kinds of chunks that *tell the caller* writes."""

REQUESTS = "requests"
"""Key in the details of a question of *ask the caller*: what is needed, by name."""


@dataclass(frozen=True, slots=True)
class OfferSettings:
    """The settings of an offer.

    Attributes:
        name: The display name, from which `address_of` derives the address.
        description: For the agent card and MCP clients.
        nodes: IDs of the nodes that share a `Toolbox` or a `ResourceOrPrompt`.
        protocols: A subset of `PROTOCOLS`.
        key: Callers send it, or a token signed with it; may be empty.
        is_public: Allow remote callers even without a key.
        per_minute: The request limit per caller; 0 means no limit.
        at_once: The limit of concurrent calls.
        asks_caller: Questions and approvals go to the caller.
        push_hosts: Private hosts that may receive push notifications.
        own_url: The URL of the flows' port behind a proxy; if empty, it is taken from each request.
    """

    name: str
    description: str
    nodes: Sequence[str]
    protocols: Sequence[str]
    key: str
    is_public: bool
    per_minute: int
    at_once: int
    asks_caller: bool
    push_hosts: Sequence[str]
    own_url: str


@runtime_checkable
class FlowTool(Protocol):
    """A toolbox with one tool that is part of the flow, and is called by sending a message."""

    @property
    def timeout_s(self) -> float:
        """How long the flow may work on a call."""

    def send(self, arguments: dict[str, Any], properties: Mapping[str, Any]) -> None:
        """Send a call; the answer returns to the node that ``_linkSource`` names."""


@dataclass(frozen=True, slots=True)
class ResourceOrPrompt:
    """An MCP resource or prompt that a node shares.

    Attributes:
        timeout_s: How long the flow may take to produce it.
        output: Sends a message to the nodes that produce it.
        uri: A resource's URI; an RFC 6570 template when it has ``{variables}``.
        media_type: A resource's media type; if empty, it is detected from the content.
    """

    kind: Literal["resource", "prompt"]
    name: str
    description: str
    schema: Mapping[str, Any]
    timeout_s: float
    output: Callable[[Message], None]
    uri: str = ""
    media_type: str = ""

    def send(self, arguments: dict[str, Any], properties: Mapping[str, Any]) -> None:
        """Send a request for the content into the flow; see `FlowTool`."""
        self.output({**properties, "payload": dict(arguments), "topic": self.name})


@runtime_checkable
class Offers(Protocol):
    def open(self, ctx: Context, terms: OfferSettings) -> None:
        """Serve an offer until its node stops.

        Raises:
            FlowError: The port cannot be listened on, or another offer has the address.
        """
