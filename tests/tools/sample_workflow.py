"""A workflow of notebooks that uses every way in which a parameter gets its value."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import nbformat

from vgd_kernel import Flow
from vgd_kernel.features.jobs.running.results import RESULT_TYPE

ODD = "a \"b\" 'c' \\ {{ 7 * 7 }} {{workflow.name}} $(HOME) $$ {x}\nä"
"""What Jinja, Argo, Kubernetes, papermill or a quotation could take for more than text."""

RESULTS = {
    "rows": 12,
    "label": ODD,
    "site": "south",
    "total": 24,
    "summary": {"site": "south", "rows": 12, "amount": 24, "label": ODD, "remark": ODD},
}
"""What its notebooks record with ``site=south``."""


def write_notebook(path: Path, parameters: str, results: dict[str, str], first: str = "") -> None:
    """Write a notebook with a cell of parameters, which records expressions as results."""
    lines = [
        f"display({{{RESULT_TYPE!r}: {{'name': {name!r}, 'value': {code}}}}}, raw=True)"
        for name, code in results.items()
    ]
    cells = [
        nbformat.v4.new_code_cell(parameters, metadata={"tags": ["parameters"]}),
        nbformat.v4.new_code_cell("\n".join([first, *lines])),
    ]
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    nbformat.write(nbformat.v4.new_notebook(cells=cells, metadata={"kernelspec": kernel}), path)


def row(name: str, value: Any, kind: str) -> dict[str, Any]:
    """Return a parameter as the form of a notebook node has it."""
    return {"p": name, "v": value, "vt": kind}


def sample_flow(folder: Path, *, first_of_report: str = "") -> Flow:
    """Write the notebooks and the flow ``load >> count >> report``, with ``load >> report``."""
    write_notebook(
        folder / "load.ipynb",
        "site = ''\nweeks = 1\nlabel = ''",
        {"rows": "weeks * 3", "label": "label", "site": "site"},
    )
    write_notebook(folder / "count {x}.ipynb", "rows: int = 0", {"total": "rows * 2"})
    write_notebook(
        folder / "report.ipynb",
        "site = ''\nrows = 0\namount = 0\nlabel = ''\nremark = ''",
        {"summary": "dict(site=site, rows=rows, amount=amount, label=label, remark=remark)"},
        first_of_report,
    )
    flow = Flow("Weekly report")
    start = flow.add("inject", name="start", payload='{"weeks": "4"}', payloadType="json")
    load = flow.add("notebook", name="Load data", notebook="load.ipynb")
    load.set(parameters=[row("site", "site", "env"), row("label", ODD, "str")])
    count = flow.add("notebook", name="count", notebook="count {x}.ipynb")
    report = flow.add("notebook", name="report", notebook="report.ipynb", output="out/last.ipynb")
    report.set(
        parameters=[row("amount", "payload.total", "msg"), row("remark", "${remark}", "str")]
    )
    start >> load >> count >> report
    load >> report
    environment = [
        {"name": "site", "type": "str", "value": "north"},
        {"name": "remark", "type": "str", "value": ODD},
    ]
    flow.update("tab", {"env": environment})
    flow.save(folder / "weekly.flow.json")
    return flow


PLAIN_WORKER = """
import functools, runpy, sys
import entrypoints
from vgd_kernel.system.patches import defer_iri_grammar
defer_iri_grammar()
from jupyter_client.manager import AsyncKernelManager as Manager
Manager.__init__ = functools.partialmethod(Manager.__init__, transport="ipc")
entrypoints.get_group_all = lambda group: []
sys.modules.update({name: None for name in sys.modules if name.startswith("vgd_")})
runpy.run_path(sys.argv[1], run_name="__main__")
"""
"""Runs a script that can use neither this package nor papermill's plugins. Its kernels take no
ports, which other tests could take first."""

DATED_RESULTS = {
    "due": "2026-04-02T00:30:00+02:00",
    "values": "(datetime.date(2026, 4, 2), datetime.date(2026, 3, 1), Decimal('19.90'), 20260402)",
}
"""What `dated_flow` records for that due time, with ``into="day"``."""


def dated_flow(folder: Path) -> Flow:
    """Write a one-step workflow that uses the due time, its folder and annotated parameters."""
    write_notebook(
        folder / "extract.ipynb",
        "from datetime import date\nfrom decimal import Decimal\nday = date.today()\n"
        "since: date = date(2026, 1, 1)\nprice: Decimal = Decimal(0)\nstamp = 0",
        {"due": "os.environ['VGD_DUE_TIME']", "values": "repr((day, since, price, stamp))"},
        "import os\nopen(os.environ['VGD_RUN_FOLDER'] + '/extract.csv', 'w').close()",
    )
    flow = Flow("daily")
    flow["tab"].configure(parameters={"day": "20200131"})
    values = {"since": "2026-03-01", "price": "19.90", "stamp": "${day}"}
    flow.notebook("extract.ipynb", parameters=values, name="extract")
    flow.save(folder / "daily.flow.json")
    return flow
