"""The positions, sizes and pins that a notebook's metadata has under ``vgd.layouts``."""

import json
from pathlib import Path
from uuid import uuid4
from weakref import WeakSet

import pytest

from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.notebook import base_flow
from vgd_kernel.notebook.cells import session
from vgd_kernel.notebook.drawn import notebook
from vgd_kernel.services.pins import read_pin

STORED = json.loads((Path(__file__).with_name("fixtures") / "layout-1.json").read_bytes())
"""A cell, and the metadata that was stored for it. Never write it again: add the next format."""


@pytest.mark.parametrize("typed", ["", "flow.delay(9)\n"])
def test_a_notebook_has_its_layout_when_its_node_ids_change(monkeypatch, tmp_path, typed):
    source, layouts = STORED["source"], STORED["metadata"]["vgd"]["layouts"]
    source = source.replace("flow.inject", f"{typed}flow.inject")
    origin = {"writesCells": {"page": "p", "sources": [["c", source]], "layouts": layouts}}
    cell = notebook.Cell("c", source, uuid4().hex, origin=origin)
    monkeypatch.setattr(session, "_sessions", WeakSet())
    monkeypatch.setattr(base_flow, "this_notebook", lambda: notebook.Notebook(tmp_path))
    for module in (base_flow, notebook, session):
        monkeypatch.setattr(module, "running_cell", lambda: cell)
    exec(source, names := {})
    flow = names["flow"]
    flow.take_edits()
    start = flow.find("Zähler")
    delay = flow.entry(start["wires"][0][0])
    assert [(each["x"], each["y"]) for each in (start, delay)] == [(130, 410), (520, 270)]
    assert read_pin(pins_of(start)) == [[{"payload": 7}]]
