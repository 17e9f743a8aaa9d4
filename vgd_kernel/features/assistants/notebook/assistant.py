"""Creates a draft of a kernel's flow, summarizes its data for the model, and runs the agent."""

from __future__ import annotations

import asyncio
import contextlib
import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Any

from vgd_kernel.app import check_data, check_flow, secret_store, start_run
from vgd_kernel.engine import RunOptions
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.assistants.conversation import AGENT, ANSWER, Conversation
from vgd_kernel.features.assistants.draft import Draft
from vgd_kernel.features.assistants.privacy import Privacy
from vgd_kernel.features.assistants.prompts import TABLE_PHRASE
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.model import installed
from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.model.errors import FlowError, Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import stamped
from vgd_kernel.notebook.calls import Calls
from vgd_kernel.services.inspection.node_data import NodeData
from vgd_kernel.services.inspection.table_view import DeferredView, TableView, is_table
from vgd_kernel.services.pins import read_pin
from vgd_kernel.settings import process_environment, secret_variables, whole_environment
from vgd_kernel.toolkit.runtime.folders import FlowFolder
from vgd_kernel.toolkit.runtime.notebook_variables import Variables
from vgd_kernel.toolkit.security.literal_secrets import is_secret_name
from vgd_kernel.toolkit.security.redaction import SHORTEST
from vgd_kernel.toolkit.telemetry.events import LogRecord
from vgd_kernel.toolkit.values.deferred import Deferred

if TYPE_CHECKING:
    from vgd_kernel.notebook.base_flow import BaseFlow


_TIMEOUT_S = 3600.0
"""For all steps of the agent; each step has the chat model's timeout."""

_MAX_PREVIEWS = 12


_MAX_NAMES = 100
_SAMPLE_ROWS = 3


def draft_of(
    flow: BaseFlow,
    entries: Sequence[Entry],
    *,
    samples: bool = False,
    selection: Sequence[str] = (),
    tab: str = "",
) -> Draft:
    """Return a draft of some entries, with the node types and variables of a flow."""
    base, registry = FlowDocument(entries), flow.registry
    secrets = [
        value
        for name, value in whole_environment().items()
        if is_secret_name(name) or name.endswith("_KEY") or name in secret_variables()
        if len(value) >= SHORTEST and name != "PWD"
    ]
    secrets += secret_store(registry).values()
    privacy = Privacy(entries, registry, secrets, samples=samples is True)
    folder = RunFolder.of_file(flow.anchor_file())

    def check(document: FlowDocument) -> list[Problem]:
        problems = check_flow(document, registry, {Variables: flow._variables})
        return [*problems, *check_data(document, registry, folder)]

    return Draft(base, registry, privacy, check, [id for id in selection if id in base], tab)


async def observe(
    flow: BaseFlow, draft: Draft, request: str = "", errors: Mapping[str, str] | None = None
) -> None:
    """Add observations to a draft: its nodes' data, and the files and variables in a request.

    Call it on the engine's thread. ``errors`` are those that the canvas shows, by node.
    """
    privacy, lines, unseen = draft.privacy, list[str](), []
    events = tuple(flow._run._current.events) if flow._run else ()
    failures = {e.node: e.text for e in events if isinstance(e, LogRecord) and e.level == "error"}
    for entry in sorted(draft.base, key=lambda entry: entry["id"] not in draft.selection):
        id, data = entry["id"], flow.inspection.retention.node_data(entry["id"])
        if data and data.errors:
            failures[id] = data.errors[-1].text
        with contextlib.suppress(FlowError):  # a damaged pin, or a file that has changed since
            if (pin := pins_of(entry)) is not None:
                for messages in filter(None, await asyncio.to_thread(read_pin, pin)):
                    lines.append(f"{id} is pinned to {describe_message(messages[-1], privacy)}")
            elif data and (data.errors or any(port.messages for port in data.outputs)):
                await asyncio.to_thread(lines.extend, describe_node(id, data, privacy))
            elif hasattr(draft.registry.get(entry["type"]), "preview") and not entry.get("d"):
                unseen.append(dict(entry))
    lines += await _previews(flow, draft, unseen, request)
    lines += await asyncio.to_thread(_variables, flow._variables, draft, request)
    lines += [
        f"{id} failed: {privacy.error(t)}" for id, t in {**failures, **(errors or {})}.items()
    ]
    draft.observations = lines


async def _previews(flow: BaseFlow, draft: Draft, nodes: list[Entry], request: str) -> list[str]:
    """Describe tables as the forms of table nodes preview them, which needs no run."""
    folder = RunFolder.of_file(flow.anchor_file())
    services = {**runtime_services(), FlowFolder: folder, Variables: flow._variables}
    tables = TablePreviews(
        lambda: draft.registry, LastMessages(), process_environment, list, lambda: services
    )
    tab = {"id": "assistant:tab", "type": "tab"}
    reader = stamped({"id": "assistant:file", "type": "read table", "z": tab["id"], "wires": []})
    files = [path for path in await tables.files() if _mentions(request, path.rpartition("/")[2])]
    subjects = {f"The file {path} is": {**reader, "path": path} for path in files}
    subjects |= {f"{entry['id']} sends": entry for entry in nodes}
    lines = []
    for subject, entry in list(subjects.items())[:_MAX_PREVIEWS]:
        with contextlib.suppress(FlowError):  # the check reports invalid nodes
            preview = await tables.preview([*draft.base, tab, reader], entry)
            if table := preview.get("result"):
                lines.append(f"{subject} {describe_table(table, draft.privacy)}")
    return lines


def _variables(variables: Variables, draft: Draft, request: str) -> list[str]:
    lines, used = [], [entry.get("variable") for entry in draft.base]
    for name in variables.names():
        if (name in used or _mentions(request, name)) and not is_secret_name(name):
            with contextlib.suppress(FlowError):  # it cannot be copied
                value = describe_value(variables.read(name), draft.privacy)
                lines.append(f'A "notebook variable" node with "variable": "{name}" sends {value}')
    return lines


def _mentions(request: str, name: str) -> bool:
    return bool(re.search(rf"(?<!\w){re.escape(name)}(?!\w)", request, re.ASCII))


async def consult(
    draft: Draft,
    request: str,
    model: list[Entry],
    report: Callable[[str], None],
    *,
    earlier: Sequence[Sequence[str]] = (),
    repairs: int = 2,
) -> str:
    """Run the agent on a request with the given chat model; see `Conversation.answer`."""
    conversation, registry = Conversation(draft, model[0], report), installed().copy()
    registry.add(conversation.toolbox_type())
    document = FlowDocument([*model, *conversation.entries()])
    run = await start_run(document, registry, RunOptions(name="Assistant"))
    calls = Calls(document, run)
    try:
        if errors := [problem for problem in run.problems if problem.severity == "error"]:
            raise FlowError(f"The Assistant cannot use its chat model. {errors[0].finding}")
        ask: Any = partial(calls.call, input=AGENT, output=ANSWER, timeout_s=_TIMEOUT_S)
        return await conversation.answer(request, ask, earlier, repairs)
    finally:
        calls.stop()
        await run.stop()


def describe_node(id: str, data: NodeData, privacy: Privacy) -> Iterator[str]:
    """Yield what a node sent last on each output, and what it failed on.

    The model gets columns, types and errors, and samples only with consent.
    """
    for port in data.outputs:
        if port.messages:
            output = f" on output {port.port}" if len(data.outputs) > 1 else ""
            yield f"{id} sends{output} {describe_message(port.messages[-1].msg, privacy)}"
    if data.errors and (failed := data.errors[-1].message):
        yield f"{id} failed on {describe_message(failed.msg, privacy)}"


def describe_message(msg: Mapping[str, Any], privacy: Privacy) -> str:
    """Describe the payload of a message, and name its other properties."""
    others = [key for key in map(str, msg) if key not in ("payload", "topic") and key[:1] != "_"]
    rest = privacy.text(f"; msg also has {', '.join(others[:_MAX_NAMES])}") if others else ""
    return describe_value(msg.get("payload"), privacy) + rest


def describe_value(value: Any, privacy: Privacy) -> str:
    if isinstance(value, list) or not is_table(value):
        return privacy.text(_type_of(value)) + _example(value, privacy)
    view = DeferredView(value) if isinstance(value, Deferred) else TableView(value)
    head = view.rows(range(_SAMPLE_ROWS), range(_MAX_NAMES))["cells"]
    return describe_table({**view.describe(), "head": head}, privacy)


def describe_table(summary: Mapping[str, Any], privacy: Privacy) -> str:
    """Describe a table by its ``columns``, with name and type, and the rows in its ``head``."""
    columns = summary["columns"][:_MAX_NAMES]
    types = ", ".join(f"{column['name']} ({column['type']})" for column in columns)
    if more := len(summary["columns"]) - len(columns):
        types += f" and {more} more"
    rows = [
        # a cell that was cut for display may end in a part of a secret
        {
            c["name"]: "…" if "…" in str(cell) else cell
            for c, cell in zip(columns, row, strict=False)
        }
        for row in summary["head"][:_SAMPLE_ROWS]
    ]
    return privacy.text(f"{TABLE_PHRASE} {types}") + _example(rows, privacy)


def _example(value: Any, privacy: Privacy) -> str:
    if not privacy.has_consent:
        return ""
    return f", for example {json.dumps(privacy.sample(value), ensure_ascii=False):.3000}"


def _type_of(value: Any, depth: int = 3) -> str:
    if isinstance(value, Mapping) and depth:
        # other keys, such as addresses and dates, are data rather than names of fields
        fields = {
            key if str(key).isidentifier() else "<key>": _type_of(item, depth - 1)
            for key, item in islice(value.items(), _MAX_NAMES)
        }
        return "dict {" + ", ".join(f"{key}: {kind}" for key, kind in fields.items()) + "}"
    if isinstance(value, list) and value and depth:
        return f"list of {_type_of(value[0], depth - 1)}"
    return type(value).__name__
