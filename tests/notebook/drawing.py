"""A notebook without a kernel process: its cells are functions, its browser draws by Yjs."""

from __future__ import annotations

import asyncio
import copy
import json
from collections.abc import Callable, Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from uuid import uuid4

import comm
from pycrdt import Doc, Map

from vgd_kernel import Flow
from vgd_kernel.notebook import base_flow
from vgd_kernel.notebook.drawn import drafts, notebook, store
from vgd_kernel.notebook.drawn.notebook import Cell, Notebook
from vgd_kernel.notebook.output import saved_output
from vgd_kernel.notebook.ysync import roots


class Kernel:
    """Runs the cells of one open notebook; `restart` forgets all that only the kernel has.

    Attributes:
        document: The notebook as the front end has it; `save` writes it.
        has_extension: Whether the front end is JupyterLab with our extension.
        is_listening: Whether the records of the kernel reach the page.
    """

    def __init__(
        self, monkeypatch: Any, folder: Path, name: str = "a.ipynb", *, has_extension: bool = True
    ) -> None:
        self._patch = monkeypatch
        self.folder, self.name, self.has_extension = folder, name, has_extension
        self.is_listening = True
        self.document: dict[str, Any] = {"metadata": {}, "cells": []}
        if not self.file.exists():
            self.save()
        self.restart()
        self.reload()

    @property
    def file(self) -> Path:
        return self.folder / self.name

    def save(self) -> None:
        self.file.write_text(json.dumps(self.document))

    def reload(self) -> None:
        """Load the page again, which loses what was not saved."""
        self.document = json.loads(self.file.read_text())
        self._page, self._received = uuid4().hex, {}

    def restart(self) -> None:
        end_kernel()
        self._patch.setattr(comm, "create_comm", self._open_comm)
        for module in (base_flow, store):
            self._patch.setattr(module, "this_notebook", self._notebook)

    def _notebook(self) -> Notebook:
        return Notebook(self.folder, self.file).current()

    def _open_comm(self, **options: Any) -> Any:
        is_ours = options.get("comm_id") == store.COMM_ID
        return SimpleNamespace(send=self._receive) if is_ours else _create_comm(**options)

    def _receive(self, data: Mapping[str, Any]) -> None:
        if self.is_listening:
            record = json.loads(json.dumps(data["record"]))
            self._received[record["key"]] = record["revision"]
            metadata = self.document["metadata"].setdefault("vgd", {"canvases": {}})
            metadata["canvases"][record["key"]] = record
            if data["save"]:
                self.save()

    def cell(
        self, build: Callable[[], Any], id: str, source: str = "", *, show: bool = True
    ) -> Any:
        """Run a cell; a flow that it returns is shown, or only looked at."""
        cells = self.document["cells"]
        stored = next((each for each in cells if each["id"] == id), None)
        if stored is None:
            cells.append(stored := {"id": id, "cell_type": "code", "source": f"# {id}"})
        stored["source"] = source or "".join(stored["source"])
        origin = {"session": "s", "page": self._page, "received": dict(self._received)}
        origin["notebook"] = copy.deepcopy(self.document)
        cell = Cell(id, stored["source"], uuid4().hex, origin=origin if self.has_extension else {})
        value, stored["outputs"] = execute(self._patch, cell, build, show=show)
        return value


_create_comm = comm.create_comm


def end_kernel() -> None:
    store._flush_all()
    for drawn in list(store._trackers):
        drawn.store.hand_over()
    for memory in (store._sent, drafts._unwritten, notebook._inodes):
        memory.clear()


def execute(
    monkeypatch: Any, cell: Cell, build: Callable[[], Any], *, show: bool = True
) -> tuple[Any, list[Any]]:
    """Run a cell; return its value and its outputs."""
    outputs = []
    with monkeypatch.context() as patch:
        for module in (base_flow, store, notebook):
            patch.setattr(module, "running_cell", lambda: cell)
        value = build()
        if isinstance(value, Flow):
            value.take_edits()
            if show:
                outputs.append({"data": json.loads(json.dumps(saved_output(value)))})
        store._settle_all()
    return value, outputs


class Hand:
    """A person at the canvas of a flow."""

    def __init__(self, flow: Flow) -> None:
        self.flow = flow
        self.frames: list[Mapping[str, Any]] = []
        self._sync = flow.canvas.widget.sync
        self.doc: Doc[Any] = Doc()
        self.doc.apply_update(self._sync.doc.get_update())
        flow.canvas.widget.send = lambda content, buffers=(): self.frames.append(content)

    def set(self, id: str, **fields: Any) -> None:
        self._see()
        for key, value in fields.items():
            roots(self.doc)[0][id][key] = value
        self._send()

    def add(self, id: str, type: str, **fields: Any) -> None:
        self._see()
        nodes, order, _ = roots(self.doc)
        nodes[id] = Map({"id": id, "type": type, **fields})
        order.append(id)
        self._send()

    def delete(self, id: str) -> None:
        """Delete a node and the wires to it, as the canvas does."""
        self._see()
        self._remove(id)
        self._send()

    def _remove(self, id: str) -> None:
        nodes = roots(self.doc)[0]
        for other in nodes:
            wires = nodes[other].get("wires")
            if any(id in port for port in wires or ()):
                nodes[other]["wires"] = [[each for each in port if each != id] for port in wires]
        del nodes[id]

    def ask(self, question: str, **args: Any) -> Any:
        answer = asyncio.run(self.flow.canvas.questions.frame({"question": question, "args": args}))
        assert "error" not in answer, answer
        return answer["value"]

    def decide(self, side: str) -> None:
        """Choose in all conflicts, as the canvas does."""

        self._see()
        nodes, _, meta = roots(self.doc)
        for conflict in json.loads(meta["conflicts"]):
            if side == "theirs" and "theirs" not in conflict:
                self._remove(conflict["id"])
            elif side == "theirs":
                nodes[conflict["id"]][conflict["field"]] = conflict["theirs"]
        del meta["conflicts"]
        self._send()

    def _see(self) -> None:
        self.doc.apply_update(self._sync.doc.get_update(self.doc.get_state()))

    def _send(self) -> None:
        self._sync.receive(self.doc.get_update(self._sync.doc.get_state()))


__all__ = ("Hand", "Kernel", "end_kernel", "execute")
