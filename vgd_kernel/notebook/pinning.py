"""Decides whether a run uses pinned data: only interactive runs and plain scripts do.

Deployments, ``vgd run``, flow jobs and test cases never get here. Everything else starts a flow
with `Flow.run`, so this module has to identify the caller. A plain script may develop a flow or
deliver its results, so it has to choose. Every run that uses pins reports that on standard error.
"""

import contextlib
import json
import logging
import sys
from pathlib import PurePath

from vgd_kernel.model import FlowDocument
from vgd_kernel.model.document.pins import pins_of, truncation_of, without_pins
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import entry_name, has_role
from vgd_kernel.notebook.drawn.notebook import notebook_shell
from vgd_kernel.notebook.front_ends import MarimoCell
from vgd_kernel.notebook.server_execution import is_interactive
from vgd_kernel.settings import whole_environment
from vgd_kernel.toolkit.runtime.node_code import is_node_code

logger = logging.getLogger(__name__)

_JOB_VARIABLES = ("VGD_RUN_FOLDER", "AIRFLOW_CTX_DAG_ID", "ARGO_NODE_ID")
"""Environment variables that a scheduler sets for its tasks."""

_RUNNERS = frozenset({"vgd", "papermill", "nbconvert", "jupyter-nbconvert", "jupyter-execute"})
_RUNNER_MODULES = ("vgd_kernel.cli.", "vgd_kernel.features.", "vgd_kernel.services.")


def is_unattended() -> bool:
    """Test whether the calling code runs on behalf of a scheduler, a batch tool or another flow."""
    environment = whole_environment()
    if any(environment.get(name) for name in _JOB_VARIABLES):
        return True
    if is_node_code():
        return True
    shell = sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None
    if (kernel := getattr(shell, "kernel", None)) is not None:
        return not is_interactive(kernel.get_parent("shell"))
    return _descends_from_runner()


def _descends_from_runner() -> bool:
    """Return whether a flow or a batch notebook started this script, by an exec node or ``!``."""
    import psutil  # type: ignore[import-untyped]  # it has no types

    process = psutil.Process()
    for ancestor in (process, *process.parents()):
        with contextlib.suppress(psutil.Error):  # it has ended, or belongs to another user
            program, *arguments = ancestor.cmdline() or [""]
            name = PurePath(program).stem
            if name.lower().startswith("python"):
                target = next((word for word in arguments if not word.startswith("-")), "")
                name = PurePath(target).name
            if name in _RUNNERS or name.startswith(_RUNNER_MODULES):
                return True
    return False


def with_usable_pins(document: FlowDocument, *, pins: bool) -> FlowDocument:
    """Return a flow without its pins, unless the run that is about to start may use them.

    Args:
        pins: False if the caller wants every node to run.
    """
    cleared = without_pins(document)
    if cleared is document or not pins or is_unattended():
        return cleared
    if reason := why_pins_are_ignored(document):
        logger.warning("%s", reason)
        return cleared
    return document


def refuse_implicit_pins(document: FlowDocument) -> None:
    """Raise a `FlowError` if a run outside a kernel would use pins, which a script never shows."""
    pinned = [entry for entry in document if pins_of(entry) is not None and not entry.get("d")]
    if not pinned or notebook_shell() is not None or MarimoCell.current() is not None:
        return
    if not (is_unattended() or why_pins_are_ignored(document)):
        raise FlowError(
            f'Node "{entry_name(pinned[0])}" is pinned. Call run(pins=False) to run all nodes, or '
            "run(pins=True) to use the pinned data, which then also reaches the steps that write."
        )


def why_pins_are_ignored(document: FlowDocument) -> str:
    """Return why a flow's pins are ignored even in an interactive run, or an empty string."""
    if any(pins_of(entry) is not None for entry in document):
        for entry in document:
            if not entry.get("d") and has_role(entry, "public"):
                return (
                    f"Pinned data is ignored because the flow's {entry['type']} node accepts "
                    "external calls."
                )
    return ""


def pinned_bytes(document: FlowDocument, *, other_than: str) -> int:
    """Return the stored size of the pins of all nodes but one."""
    pins = (pins_of(entry) for entry in document if entry["id"] != other_than)
    return sum(len(json.dumps(pin)) for pin in pins if pin is not None)


def report_pins(document: FlowDocument) -> None:
    """Name the pinned nodes of a run on standard error."""
    for entry in document:
        pin = pins_of(entry)
        if pin is None or entry.get("d"):
            continue
        name = entry_name(entry)
        if truncation := truncation_of(pin):
            logger.warning(
                'Node "%s": %s, so it is not sent. Pin the node again.', name, truncation
            )
        else:
            logger.warning(
                'Node "%s" is pinned: it sends its saved output instead of running. Use '
                "flow.unpin() or flow.run(pins=False) to run it.",
                name,
            )
