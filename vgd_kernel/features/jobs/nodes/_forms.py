"""Forms of the nodes that run notebooks and jobs."""

from __future__ import annotations

from vgd_kernel.model.form import Form, hint

_VALUES: Form = {
    "parameters": hint(
        "Parameters", "Others are taken by name from the payload and from earlier steps."
    ),
    "parameters.p": hint("Name"),
    "parameters.v": hint("=", type="str"),
}
NOTEBOOK: Form = {
    "notebook": hint(),
    **_VALUES,
    "inputs": hint(widget="texts"),
    "reuse": hint(
        labels={
            "resumed": "when the flow is resumed, or run up to a node",
            "always": "always",
            "never": "never",
        }
    ),
    "output": hint(),
}
JOB: Form = {"job": hint(), **_VALUES}
