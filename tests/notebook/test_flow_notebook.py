"""A flow opens as a notebook with readable code and the same positions."""

import re

import nbformat
import pytest

from vgd_kernel.model import installed
from vgd_kernel.notebook.flow_notebook import notebook_for
from vgd_kernel.services.starters import starters


def wiring(entries):
    """The nodes by position, each with its type and the positions that it sends to."""
    places = {e["id"]: (e["x"], e["y"]) for e in entries if "x" in e}
    return {
        places[e["id"]]: (e["type"], [sorted(map(places.get, port)) for port in e["wires"]])
        for e in entries
        if "x" in e and e["type"] != "comment"
    }


@pytest.mark.integration
@pytest.mark.parametrize("name", starters())
def test_a_starter_is_clean_code_that_builds_it(name):
    entries = starters()[name].entries(installed())
    notebook = notebook_for(entries, name, starter=True)
    nbformat.validate(notebook)
    source, names = notebook["cells"][-2]["source"], {}
    assert not re.search(r"\b(raw|omit|at|id)=|\b[xy]=\d|\[\{|flow\.(place|replace)\(", source), (
        source
    )
    exec(source, names)
    layout = {node["id"]: node for node in notebook["metadata"]["vgd"]["layouts"][name]["nodes"]}
    placed = [
        entry | {key: layout[entry["id"]][key] for key in "xy" if key in entry}
        for entry in names["flow"].entries()
    ]
    assert wiring(placed) == wiring(entries)


@pytest.mark.parametrize(("name", "waits"), [("notebook-workflow", True), ("http-api", False)])
def test_a_starter_waits_for_a_batch(name, waits):
    notebook = notebook_for(starters()[name].entries(installed()), name, starter=True)
    assert ("wait=True" in notebook["cells"][-1]["source"]) == waits
