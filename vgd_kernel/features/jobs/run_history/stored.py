"""Reads the stored history of a run. All functions here do blocking I/O."""

import json
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.engine.debugging.recording import Delivery, Recording
from vgd_kernel.features.jobs.run_history.indexing import FORMAT
from vgd_kernel.features.jobs.run_history.records import MAX_MESSAGES
from vgd_kernel.features.jobs.run_history.values import HistoryError, unpack
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.model.message import SENDER, Message, as_given
from vgd_kernel.services.inspection.node_data import (
    NodeData,
    NodeError,
    PortData,
    RetainedMessage,
    is_page,
    with_subflow_outputs,
)
from vgd_kernel.services.run_record import HISTORY
from vgd_kernel.system.files import without_links

Json = dict[str, Any]

INDEX, REACHED, VALUE_SUFFIX = "index.json", "reached.txt", ".json.gz"

_MAX_PAGE_BYTES = 50_000_000
_VALUE_NAME = re.compile(r"[0-9a-f]{24}")
_PRIVATE = (
    "input", "outputs", "failed", "display", "files", "flow_run", "handled", "uncaught",
    "written", "is_left_out", "modules",
)  # fmt: skip


class StoredRun:
    """One stored run of a flow, or one message's path through a deployment.

    Attributes:
        index: See `indexing`; it also has the ``flow``.
        nodes: The nodes of the index, by id.
    """

    def __init__(self, index: Json, read: Callable[[str], bytes]) -> None:
        """``read`` returns the content of a value by name."""
        if index.get("format") != FORMAT or not isinstance(index.get("nodes"), dict):
            raise HistoryError("This history is damaged, or was written by a newer version.")
        self.index = index
        self.nodes: dict[str, Json] = index["nodes"]
        self._read = read
        self._results: Path | None = None
        self._values: dict[str, list[Message]] = {}

    @classmethod
    def open(cls, folder: Path) -> StoredRun:
        """Read the run in a folder that `writer.HistoryWriter` has filled.

        Raises:
            HistoryError: It is missing or damaged.
        """

        def read(name: str) -> bytes:
            try:
                with open(folder / name, "rb", opener=without_links) as file:
                    return file.read()
            except OSError as error:
                raise HistoryError(f"The history cannot be read: {error.strerror}.") from None

        try:
            run = cls(json.loads(read(INDEX)), lambda name: read(name + VALUE_SUFFIX))
        except ValueError, AttributeError:
            raise HistoryError("The index of this history is damaged.") from None
        run._results = folder.parent.parent if folder.parent.name == HISTORY else None
        if not run.index.get("is_final") and (folder / REACHED).is_file():
            run._add_reached(read(REACHED).decode(errors="replace").splitlines())
        return run

    @property
    def is_pandas(self) -> bool:
        """Whether it has a notebook's pandas steps instead of a flow; see `pandas_steps`."""
        return bool(self.index.get("is_pandas"))

    def with_page(self, message: RetainedMessage) -> RetainedMessage:
        """Complete a report, which is too large for the history, from the run's result files."""
        msg: Mapping[str, Any] = message.msg
        if self._results and message.omitted and is_page(message.msg):
            path = self._results / Path(msg["filename"]).name
            with suppress(OSError), open(path, "rb", opener=without_links) as file:
                page = file.read(_MAX_PAGE_BYTES).decode(errors="replace")
                if page.startswith(msg["payload"]) and not file.read(1):
                    return replace(message, msg={**msg, "payload": page}, omitted="")
        return message

    def _add_reached(self, ids: list[str]) -> None:
        """Mark what a killed process has done since it last wrote the index."""
        late = [id for id in ids if self.nodes.get(id, {}).get("state") == "not run"]
        for id in late:
            state = "interrupted" if id == ids[-1] else "unknown"
            self.nodes[id] |= {"state": state, "received": max(1, self.nodes[id]["received"])}
        if late and self.index["state"] == "succeeded":
            self.index["state"] = "interrupted"

    def broken(self) -> list[str]:
        """Return the nodes that failed, in the order of their errors, and then the interrupted."""
        failed = [id for id, node in self.nodes.items() if node["state"] == "failed"]
        failed.sort(key=lambda id: min((e["time"] for e in self.nodes[id]["errors"]), default=0))
        return failed + [id for id, node in self.nodes.items() if node["state"] == "interrupted"]

    def find(self, node: str) -> str:
        """Return the id of a node that is given by its id or name.

        Raises:
            UnknownNodeError: There is none, or there are several.
        """
        ids = [node] if node in self.nodes else []
        ids = ids or [id for id, each in self.nodes.items() if each["name"] == node]
        ids = ids or [id for id, each in self.nodes.items() if each["type"] == node]
        if len(ids) != 1:
            known = ", ".join(f'"{each["name"]}" ({id})' for id, each in self.nodes.items())
            problem = "Several nodes are" if ids else "No node is"
            raise UnknownNodeError(f'{problem} named "{node}" in this run. It has: {known[:500]}.')
        return ids[0]

    def summary(self) -> Json:
        """Return the state of the run, and its first failed node with the error."""
        first = "" if self.index["state"] == "succeeded" else next(iter(self.broken()), "")
        errors = self.nodes[first]["errors"] if first else []
        findings = sum(len(node.get("findings") or ()) for node in self.nodes.values())
        return {
            **({"is_pandas": True, "finding_count": findings} if self.is_pandas else {}),
            **{key: self.index.get(key) for key in ("name", "revision", "state", "started")},
            "finished": self.index.get("finished"),
            "failed_node": first,
            "failed_name": self.nodes[first]["name"] if first else "",
            "error": errors[0]["text"] if errors else "",
        }

    def describe(self) -> Json:
        """Return the summary, the flow and the facts of each node, without messages."""
        nodes = {
            id: {key: value for key, value in node.items() if key not in _PRIVATE}
            for id, node in self.nodes.items()
        }
        note = self.index.get("note", "")
        return {**self.summary(), "note": note, "flow": self.index["flow"], "nodes": nodes}

    def content(self, name: str) -> bytes:
        if not _VALUE_NAME.fullmatch(name):
            raise HistoryError("The index of this history is damaged.")
        return self._read(name)

    def value(self, name: str) -> list[Message]:
        """Return the messages of a value, which must not be modified."""
        if name and name not in self._values:
            self._values[name] = unpack(self.content(name))
        return self._values.get(name, [])

    def messages(self, side: Mapping[str, Any]) -> list[tuple[Json, Message]]:
        """Return the metadata and content of each stored message of a side."""
        return list(zip(side["messages"], self.value(side["value"]), strict=False))

    def inputs(self, id: str) -> list[tuple[Json, Message]]:
        """Return the kept input of a node, with the failed messages last."""
        failed = self.messages(self.nodes[id]["failed"])
        numbers = {facts["number"] for facts, _ in failed}
        others = self.messages(self.nodes[id]["input"])
        return [each for each in others if each[0]["number"] not in numbers] + failed

    def recording(self) -> Recording:
        """Return the kept deliveries as a recording, which can be replayed or made a test."""
        started, deliveries = self.index["started"], []
        for id in self.nodes:
            for facts, msg in self.inputs(id):
                sender = self.nodes.get(facts["sender"])
                origin: Any = "given" if sender is None else "wire"
                origin = "source" if sender is not None and not sender["received"] else origin
                place = id, origin, facts["sender"], facts["port"]
                deliveries.append(Delivery(facts["time"] - started, *place, _visible(msg)))
        deliveries.sort(key=lambda delivery: delivery.time_s)
        lost = sum(node["received"] for node in self.nodes.values()) - len(deliveries)
        return Recording(tuple(deliveries), started, max(0, lost))

    def node_data(self, node: str, /) -> NodeData | None:
        """Return what the data panel shows of a node."""
        return with_subflow_outputs(_EngineNodes(self), expand(self.index["flow"]).containers, node)


class _EngineNodes:
    """The nodes of a stored run as the engine ran them."""

    def __init__(self, run: StoredRun) -> None:
        self._run = run

    def node_data(self, id: str, /) -> NodeData | None:
        run, node = self._run, self._run.nodes.get(id)
        if node is None or (node["state"] == "not run" and not any(node["sent"])):
            return None
        wires: dict[tuple[str, int], list[RetainedMessage]] = {}
        wire = "", 0
        for facts, msg in run.inputs(id):
            # the sender of a late message in a long stream is not recorded
            is_late = not facts["sender"] and not 0 < facts["number"] <= MAX_MESSAGES
            wire = wire if is_late and len(wires) == 1 else (facts["sender"], facts["port"])
            wires.setdefault(wire, []).append(_retained(facts, msg))
        inputs = []
        failed = {each["time"] for each in node["failed"]["messages"]}
        # the panel shows the first wire
        for (sender, port), messages in sorted(
            wires.items(), key=lambda w: w[1][-1].time_s not in failed
        ):
            sent = run.nodes.get(sender, {}).get("sent", ())
            count = sent[port] if len(wires) > 1 and port < len(sent) else len(messages)
            inputs.append(
                PortData(count if len(wires) > 1 else node["received"], messages, port, sender)
            )
        outputs = [
            PortData(
                side["count"], [run.with_page(_retained(*m)) for m in run.messages(side)], port
            )
            for port, side in enumerate(node["outputs"])
        ]
        display = next((msg["payload"] for msg in run.value(node.get("display", ""))), None)
        note = "This node was not run again. Its data is from the run that was retried."
        return NodeData(
            inputs, outputs, list(self._errors(node)), node["error_count"], display,
            note=note if node["state"] == "reused" and not node.get("is_cached") else "",
        )  # fmt: skip

    def _errors(self, node: Json) -> Iterator[NodeError]:
        failed = iter(self._run.messages(node["failed"]))
        for error in node["errors"]:
            has_message = error.get("has_message") and not error["is_caught"]
            each = next(failed, None) if has_message else None
            yield NodeError(error["text"], error["time"], each and _retained(*each))


def is_whole(side: Mapping[str, Any]) -> bool:
    """Return whether all messages of a side were stored, each in full."""
    return not why_not_whole(side)


def why_not_whole(side: Mapping[str, Any]) -> str:
    """Return a sentence that says what a side lacks, or an empty string."""
    if len(side["messages"]) < side["count"]:
        return f"Only {len(side['messages']):,} of {side['count']:,} messages were kept."
    return next((str(each["omitted"]) for each in side["messages"] if each["omitted"]), "")


def value_names(node: Mapping[str, Any]) -> set[str]:
    names = {side["value"] for side in (node["input"], node["failed"], *node["outputs"])}
    return (names | {node.get("display", "")}) - {""}


def _visible(msg: Message) -> Message:
    return {key: value for key, value in as_given(msg).items() if key != SENDER}


def _retained(facts: Mapping[str, Any], msg: Message) -> RetainedMessage:
    omitted, payload = facts["omitted"], msg.get("payload")
    if omitted and facts["rows"] and hasattr(payload, "__len__") and len(payload) < facts["rows"]:  # type: ignore[arg-type]
        omitted = f"This is a sample of {len(payload):,} of {facts['rows']:,} rows."  # type: ignore[arg-type]
    jumps = facts.get("jumps", ())
    return RetainedMessage(_visible(msg), facts["number"], facts["time"], omitted, jumps=jumps)
