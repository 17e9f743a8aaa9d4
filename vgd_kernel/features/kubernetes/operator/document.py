"""Builds a ``VisualGridDevflow``'s deployment request, and derives its pod requirements. No I/O.

The flow gets a comment that names the resource and holds a digest of the request's other fields.
So the flow of a revision alone shows whether the server has what the resource asks for. The server
moves literal secrets out of the flow, so the digest covers those, too.

Secrets reach the pods as variables, straight from their Secrets; the flow only names the variables.
"""

import copy
import hashlib
import itertools
import json
import math
from collections.abc import Sequence, ValuesView
from dataclasses import dataclass
from typing import Any

from pydantic import ValidationError

from vgd_kernel.features.deployments.gateway.route_table import serves_http
from vgd_kernel.features.deployments.partition_map import MAIN
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.features.deployments.planner import WORKER_LABEL
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.kubernetes.operator.spec import (
    FlowSpec,
    InlineNode,
    ResourceError,
    SecretUse,
)
from vgd_kernel.model.document.expand import MAX_PORTS
from vgd_kernel.model.document.wiring import is_structural
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, check_entries, parse_entries
from vgd_kernel.model.registry import has_type, installed
from vgd_kernel.services.secrets.intake import outline
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.values.well_formed import well_formed

MAX_DEPTH = 100

_TAB = "kubernetes-tab"
_NOTE = "kubernetes-note"


def deployment_request(
    name: str, spec: FlowSpec, file_text: str | None, *, limit_bytes: int, salt: str = ""
) -> dict[str, Any]:
    """Return the body of ``PUT /deployments/NAME`` for a resource.

    ``file_text`` is the content of ``flowFrom``, or None for inline nodes. ``salt`` is unknown to
    readers of revisions, so that they cannot guess secrets from the digest.

    Raises:
        ResourceError: The flow is invalid, or larger than ``limit_bytes``.
    """
    text = json.dumps([node.config for node in spec.nodes], ensure_ascii=False)
    if (size_bytes := len((file_text or text).encode())) > limit_bytes:
        raise too_large(f"The flow is {size_bytes:,} bytes", limit_bytes)
    try:
        entries = _inline(name, spec) if file_text is None else parse_entries(file_text)
        entries = _sendable(entries)
    except (FlowSyntaxError, ValueError) as error:
        raise ResourceError("InvalidFlow", str(error)) from None
    if all(entry["type"] == "tab" for entry in entries):
        raise ResourceError(
            "InvalidFlow",
            "The flow has no nodes. Add them to spec.nodes, or to the file in spec.flowFrom.",
        )
    _lay_out(entries)
    for use in spec.secrets:
        _refer_to(use, entries)
    placement = {"labels": {WORKER_LABEL: name}, "when_alone": spec.placement.when_alone}
    settings: dict[str, Any] = {"placement": placement, "environment": spec.environment}
    if spec.public:  # otherwise the digest stays what it was without this field
        settings["public"] = True
    has_secrets = outline(entries, installed()) != entries
    digest = _digest([salt, settings, entries] if has_secrets else settings)
    flow = [*entries, _note(name, entries, digest)]
    if spec.confirm:  # not in the digest, because it does not change the flow
        settings["confirm"] = spec.confirm
    return {"flow": flow, "public": False, **settings, "strict": True, "rollout": _rollout(spec)}


def too_large(seen: str, limit_bytes: int) -> ResourceError:
    """Return the refusal of a flow above the limit."""
    return ResourceError(
        "FlowTooLarge",
        f"{seen}, and the limit is {limit_bytes:,} bytes. Split the flow, or increase "
        "operator.maxFlowBytes in the chart's values.",
    )


def secret_variable(use: SecretUse) -> str:
    """Return the variable of the pods that holds a secret; the chart lets confined flows see it."""
    return f"FLOW_SECRET_{_digest([use.node, use.credential, use.variable]).upper()}"


def _inline(name: str, spec: FlowSpec) -> list[Entry]:
    tab = {"id": _TAB, "type": "tab", "label": name}
    nodes = [_entry(node, index) for index, node in enumerate(spec.nodes)]
    check_entries([*nodes, tab])
    for index, connection in enumerate(spec.connections):
        _connect(connection, nodes, f"spec.connections[{index}]")
    return [tab, *nodes]


def _sendable(entries: list[Entry]) -> list[Entry]:
    """Validate and normalize entries as the server would, and drop an exported flow's note."""
    level: list[Any] = list(entries)
    for _ in range(MAX_DEPTH):
        if any(isinstance(value, float) and not math.isfinite(value) for value in level):
            raise FlowSyntaxError("The flow contains NaN or Infinity, which are not valid JSON.")
        lists = (value.values() if isinstance(value, dict) else value for value in level)
        level = [item for items in lists if isinstance(items, (list, ValuesView)) for item in items]
    if level:
        raise FlowSyntaxError(f"A node is nested more than {MAX_DEPTH} levels deep.")
    return [entry for entry in well_formed(entries) if entry["id"] != _NOTE]


def _entry(node: InlineNode, index: int) -> Entry:
    config = copy.deepcopy(node.config)
    id = node.id or config.get("id") or config.get("name") or f"{node.type}-{index}"
    return {**config, "id": id, "type": node.type, "z": _TAB}


def _lay_out(entries: Sequence[Entry]) -> None:
    """Give handwritten nodes a position and wires.

    The platform uses these to distinguish nodes from config nodes, in partitions and canaries.
    """
    registry, places = installed(), itertools.count()
    for entry in entries:
        cls = None if is_structural(entry["type"]) else registry.get(entry["type"])
        if "x" not in entry and ("wires" in entry or (cls is not None and not cls.spec.config)):
            row, column = divmod(next(places), 5)
            entry.update(x=140 + 200 * column, y=100 + 80 * row, wires=entry.get("wires", []))


def _connect(connection: dict[str, Any], nodes: Sequence[Entry], where: str) -> None:
    output = connection.get("output", 0)
    is_port = type(output) is int and 0 <= output < MAX_PORTS
    if set(connection) - {"output"} != {"from", "to"} or not is_port:
        raise ResourceError(
            "InvalidConnection",
            f"{where} is {json.dumps(connection)[:200]}, but it needs from, to and optionally "
            "output, such as {from: tick, to: log, output: 0}.",
        )
    source, target = (
        _find(nodes, connection[end], "InvalidConnection", f"{where}.{end}")
        for end in ("from", "to")
    )
    wires = source.setdefault("wires", [])
    if not isinstance(wires, list) or not all(isinstance(port, list) for port in wires):
        raise ResourceError(
            "InvalidConnection",
            f'The config of "{source["id"]}" has wires that are not lists. Remove them and use '
            "spec.connections.",
        )
    wires.extend([] for _ in range(output + 1 - len(wires)))
    if target["id"] not in wires[output]:
        wires[output].append(target["id"])


def _find(entries: Sequence[Entry], mention: Any, reason: str, where: str) -> Entry:
    """Return the entry with an id, else the only one with a name, else the one at a position."""
    if type(mention) is int and 0 <= mention < len(entries):
        return entries[mention]
    for key in ("id", "name"):
        matches = [entry for entry in entries if key in entry and entry[key] == mention]
        if len(matches) == 1:
            return matches[0]
    ids = ", ".join(entry["id"] for entry in entries[:12] if entry["type"] != "tab")
    raise ResourceError(
        reason,
        f"{where} is {json.dumps(mention)[:200]}, which matches {len(matches) or 'no'} nodes. Use "
        f"the ID or name of exactly one ({ids}), or add the node.",
    )


def _refer_to(use: SecretUse, entries: Sequence[Entry]) -> None:
    """Bind a credential, or a variable on every tab, to the pod's environment variable."""
    variable = secret_variable(use)
    if use.variable:
        row = {"name": use.variable, "type": "env", "value": variable}
        for tab in (entry for entry in entries if entry["type"] == "tab"):
            others = [r for r in _list(tab, "env") if _dict(r).get("name") != use.variable]
            tab["env"] = [*others, row]
        return
    entry = _find(entries, use.node, "InvalidSpec", "a node in spec.secrets")
    entry["credentials"] = {**_dict(entry.get("credentials")), use.credential: f"${{{variable}}}"}
    own = _dict(entry.get("vgd"))
    if stored := _list(own, "secrets"):  # a canvas marks what it keeps in its server's store
        own["secrets"] = [name for name in stored if name != use.credential]


def _dict(value: Any) -> dict[str, Any]:
    return value if isinstance(value, dict) else {}


def _list(holder: dict[str, Any], key: str) -> list[Any]:
    value = holder.get(key)
    return value if isinstance(value, list) else []


def _note(name: str, entries: Sequence[Entry], digest: str) -> Entry:
    tab = next(({"z": entry["id"]} for entry in entries if entry["type"] == "tab"), {})
    return {
        "id": _NOTE,
        "type": "comment",
        **tab,
        "name": f"Managed by Kubernetes: {name}",
        "info": f"Change the VisualGridDevflow `{name}`; the operator undoes changes made here."
        f"\n\nSettings: {digest}",
        "x": 200,
        "y": 30,
    }


def _rollout(spec: FlowSpec) -> dict[str, Any]:
    plan = spec.rollout.model_dump(exclude_none=True)
    if "duration_seconds" in plan:
        plan["duration_s"] = plan.pop("duration_seconds")
    try:
        RolloutPlan.model_validate(plan)
    except ValidationError as error:
        cause = error.errors(include_url=False)[0]["msg"].removeprefix("Value error, ")
        raise ResourceError("InvalidSpec", f"spec.rollout: {cause}. Correct it.") from None
    return plan


def _digest(value: Any) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:12]


_READERS = (
    "embedding model", "evaluate", "file in", "load", "read table", "rerank", "retrieve",
    "send email", "tls-config", "watch",
)  # fmt: skip
"""These access files but store nothing. Any other type with file access is assumed to store."""


@dataclass(frozen=True, slots=True)
class Needs:
    """The properties of a flow that affect its pods.

    Attributes:
        stores_data: A node keeps data on disk, or a wire between its parts has a log.
        serves_http: Clients reach it through its Service.
        fills_every_pod: It has a main part, of which each pod runs a replica.
    """

    stores_data: bool = False
    serves_http: bool = False
    fills_every_pod: bool = True


def needs_of(flow: list[Entry]) -> Needs:
    """Return the needs of a flow that the server has accepted."""
    parts = cut(flow, Placement())
    return Needs(
        bool(parts.crossings) or any(map(_stores_data, flow)),
        any(map(serves_http, flow)),
        any(part.name == MAIN for part in parts.partitions),
    )


def _stores_data(entry: Entry) -> bool:
    if has_type(entry, "sql"):
        return entry.get("engine") != "server" and bool(entry.get("file"))
    cls = installed().get(entry["type"])
    has_files = cls is not None and "files" in cls.spec.reaches.split(", ")
    return has_type(entry, "table") or (has_files and not has_type(entry, *_READERS))
