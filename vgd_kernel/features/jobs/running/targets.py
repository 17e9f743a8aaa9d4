"""Reads the kind and parameters of a job's target (a notebook or flow), and checks values."""

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Literal

from vgd_kernel.features.jobs.running.flow_parameters import flow_parameters, read_flow
from vgd_kernel.features.jobs.running.notebook_parameters import (
    NOTEBOOK_SUFFIXES,
    notebook_parameters,
    read_notebook,
    refuse_overwritten,
)
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.model.parameters import Parameter, ParameterError, in_types
from vgd_kernel.services.secrets.intake import foreign_references

FLOW = ".json"
"""The suffix of flow files: `*.flow.json`, Node-RED's `flows.json`, an export."""


def kind_of(target: Path) -> Literal["notebook", "flow"]:
    """Return whether a file is a notebook or a flow.

    Raises:
        TargetError: Neither a notebook nor a flow.
    """
    if target.suffix == ".ipynb":
        return "notebook"
    if target.name.endswith(FLOW):
        return "flow"
    raise TargetError(
        f"{target.name!r} cannot run as a job. Choose a notebook (.ipynb) or a flow (.flow.json, "
        "flows.json)."
    )


def run_kind_of(file: Path) -> Literal["notebook", "flow"]:
    """Like `kind_of`, but also for the Jupytext notebooks that only a step can run."""
    return "notebook" if file.suffix in NOTEBOOK_SUFFIXES else kind_of(file)


def read_parameters(target: Path) -> dict[str, Parameter] | None:
    """Return the parameters of a notebook or a flow by name; None if it accepts any name.

    Raises:
        TargetError: No such file, or neither a notebook nor a flow.
    """
    if run_kind_of(target) == "notebook":
        return notebook_parameters(read_notebook(target))
    return flow_parameters(read_flow(target).entries())


def typed_values(target: Path, arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Convert values to the parameter types of a notebook or a flow.

    A notebook gets values of other names, too, as with papermill: see `undeclared`.

    Raises:
        TargetError: See `read_parameters`.
        ParameterError: A flow has no such parameter, a notebook would overwrite the value, or a
            value is of another type.
    """
    known, kind = read_parameters(target), run_kind_of(target)
    if known is None:
        return dict(arguments)
    if kind == "flow":
        for name, value in arguments.items():
            if foreign_references(name, value):  # starting a run must not allow choosing secrets
                raise ParameterError(
                    f"The parameter {name!r} refers to a stored secret. Pass the value directly.",
                    name=name,
                )
    elif further := arguments.keys() - known.keys():
        refuse_overwritten(target, further)
    return in_types(known, arguments, of=f"the {kind} {target.name}", more=kind == "notebook")


def undeclared(target: Path, arguments: Iterable[str]) -> list[str]:
    """Return a warning for each name that a notebook does not declare: it may be misspelt.

    Raises:
        TargetError: See `read_parameters`.
    """
    known = read_parameters(target)
    if known is None:
        return []
    names = ", ".join(known) or "none"
    return [
        (
            f"{target.name} has no parameter {name!r} in its cell tagged 'parameters' (declared: "
            f"{names}). The value is passed anyway. Check the name for typos."
        )
        for name in arguments
        if name not in known
    ]
