"""`Flow.offer`: adds the nodes that publish a tab or subflow as tools.

The canvas has the same rule in ``labextension/src/features/agents/model/publish.ts``.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.agents.offers import PROTOCOLS
from vgd_kernel.model.document.partial_runs import nodes_of
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.model.registry import has_type
from vgd_kernel.notebook.base_flow import BaseFlow

if TYPE_CHECKING:
    from vgd_kernel.features.agents.notebook.offer import Offer


Entry = Mapping[str, Any]


_OFFERED = ("tool", "offered resource", "offered prompt")


_LISTENERS = ("catch", "status", "complete")


class FlowOffers(BaseFlow):
    """Adds `Flow.offer`."""

    def offer(
        self,
        *protocols: str,
        of: str | None = None,
        input: str | None = None,
        output: str | None = None,
        key: str | None = None,
        **fields: Any,
    ) -> Offer:
        """Publish a tab or subflow as tools for other programs, or update its settings.

        The tab's *tool* nodes are published, except those that its agents use. If the tab has none,
        one is added before its first node, with a schema inferred from that node's type hints or
        inputs.

        Args:
            protocols: Any of ``"mcp"``, ``"a2a"`` and ``"http"``. Defaults to all three.
                ``"langchain"`` alone opens no port; `Offer.langchain_tools` is always available.
            of: The tab label or subflow name. Defaults to the first tab.
            input: The node that receives the calls, if the tab has several entry points.
            output: The node whose messages are the responses, if the tab has several endings.
            key: The API key that callers must send. Without one, only your account may call.
            fields: Fields of the *offer* node, such as ``name``, ``description`` and
                ``per_minute``.

        Raises:
            FlowError: A protocol is unknown, or the tab's input or output is ambiguous.
        """
        from vgd_kernel.features.agents.notebook.offer import offer_of_flow

        self.settle()
        if unknown := {name.lower() for name in protocols} - {*PROTOCOLS, "langchain"}:
            raise FlowError(
                f"Unknown protocol {min(unknown)!r}; expected mcp, a2a, http or langchain. To "
                "specify a tab, use of=LABEL."
            )
        chosen = {name.lower() for name in protocols} or set(PROTOCOLS)
        fields = {name: name in chosen for name in PROTOCOLS} | fields
        place = _place(self, of)
        tab = place["id"] if place["type"] == "tab" else self._tab()
        name = str(fields.setdefault("name", place.get("label") or place.get("name") or self.name))
        offers = [e for e in self if has_type(e, "offer") and e.get("z") == tab]
        id = next((entry["id"] for entry in offers if entry.get("name") == name), None)
        if id is None:
            about = str(fields.setdefault("description", place.get("info") or ""))
            tools = fields.pop("tools", None) or _tools(
                self, place, tab, name, about, input, output
            )
            id = self.add(self.registry.builtin_name("offer"), z=tab, tools=tools, **fields).id
        else:
            self[id].set(**fields)
        if key is not None:
            self.update(id, {"credentials": {"key": key}})
        return offer_of_flow(self, id)


def _place(flow: BaseFlow, name: str | None) -> Entry:
    if name is None:
        return flow.entry(flow._tab())
    places = [entry for entry in flow if entry["type"] in ("tab", "subflow")]
    for entry in places:
        if name in (entry["id"], entry.get("label"), entry.get("name")):
            return entry
    names = ", ".join(repr(entry.get("label") or entry.get("name")) for entry in places)
    raise UnknownNodeError(f"Tab or subflow {name!r} was not found; expected one of {names}.")


def _tools(
    flow: BaseFlow,
    place: Entry,
    tab: str,
    name: str,
    about: str,
    first: str | None,
    last: str | None,
) -> list[str]:
    """Return the IDs of the nodes to publish, adding a *tool* node if there is none."""
    if place["type"] == "subflow":
        if not place.get("in") or not place.get("out"):
            raise FlowError(f'The subflow "{name}" must have both an input and an output.')
        first, (x, y) = flow._free_id(name), flow._free_spot(360, 80, "function")
        instance = {"id": first, "type": f"subflow:{place['id']}", "z": tab, "x": x, "y": y}
        flow.insert({**instance, "wires": [[] for _ in place["out"]]})
    nodes = [entry for entry in flow if entry.get("z") == tab and not entry.get("d")]
    own = _offered_nodes(flow, nodes)
    if own and first is None:
        return own
    workers = {e["id"]: e for e in nodes if e.get("wires") and _has_input(flow, e)}
    start = _first_node(nodes, workers) if first is None else flow.find(first)
    reached = [flow.entry(id) for id in sorted(nodes_of(flow, start["id"], "from"))]
    ends: list[tuple[str, int]] = []
    if last is not None or not any(e.get("mode") == "return" for e in reached):
        behind = [
            entry for entry in reached if entry["id"] in workers and _open_ports(entry, workers)
        ]
        end = _only(behind, "output") if last is None else flow.find(last)
        ends = _result_ports(end, nodes, workers)
    x, y = flow._free_spot(max(start["x"] - 200, 100), start["y"], "tool")
    tool_type = flow.registry.builtin_name("tool")
    tool = flow.add(tool_type, z=tab, x=x, y=y, name=name, description=about, any_payload=True)
    flow.wire(tool.id, start["id"])
    if ends:
        _add_return(flow, tab, ends)
    return [tool.id]


def _offered_nodes(flow: BaseFlow, nodes: list[Entry]) -> list[str]:
    """Return the IDs of the nodes that can be published as they are, except agents' tools."""
    of_agents = {id for entry in flow if has_type(entry, "agent") for id in entry.get("tools", ())}
    own = [e["id"] for e in nodes if has_type(e, *_OFFERED) and e["id"] not in of_agents]
    subflows = {entry.get("name") for entry in flow if entry["type"] == "subflow"}
    return [id for id in own if flow.entry(id).get("name") not in subflows]  # those have offers


def _first_node(nodes: list[Entry], workers: dict[str, Entry]) -> Entry:
    """Return the one worker that no other worker, offered node or listener sends to."""
    inner = (e for e in nodes if e["id"] in workers or has_type(e, *_OFFERED, *_LISTENERS))
    fed = {target for entry in inner for _, target in wires_of(entry)}
    return _only([entry for id, entry in workers.items() if id not in fed], "input")


def _result_ports(
    end: Entry, nodes: list[Entry], workers: dict[str, Entry]
) -> list[tuple[str, int]]:
    """Return the outputs that carry the result: the last node's, or else those wired to it."""
    if ports := _open_ports(end, workers) or range(len(end["wires"])):
        return [(end["id"], port) for port in ports]
    return [(e["id"], port) for e in nodes for port, to in wires_of(e) if to == end["id"]]


def _add_return(flow: BaseFlow, tab: str, ends: list[tuple[str, int]]) -> None:
    """Add a *link out* node that returns the messages of these outputs to the caller."""
    before = flow.entry(ends[0][0])
    x, y = flow._free_spot(before["x"] + 200, before["y"], "link out")
    back = flow.add("link out", z=tab, x=x, y=y, mode="return")
    for source, port in ends:
        flow.wire(source, back.id, port=port)


def _has_input(flow: BaseFlow, entry: Entry) -> bool:
    cls = flow.registry.get(entry["type"])
    return entry["type"] != "link in" and (cls is None or bool(cls.spec.inputs))


def _open_ports(entry: Entry, workers: Mapping[str, Entry]) -> list[int]:
    """Return the output ports that are not wired to any node in ``workers``."""
    return [port for port, targets in enumerate(entry["wires"]) if not workers.keys() & targets]


def _only(entries: Sequence[Entry], what: str) -> Entry:
    if len(entries) != 1:
        names = ", ".join(repr(entry.get("name") or entry["id"]) for entry in entries) or "none"
        raise UnknownNodeError(
            f"Cannot determine the endpoint's {what} (candidates: {names}). Specify it: "
            f"flow.offer({what}=NODE)."
        )
    return entries[0]
