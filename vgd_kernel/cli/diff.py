"""``vgd diff A B``: show the differences between the flows of two flow files or notebooks."""

import argparse
import json
from collections.abc import Sequence
from typing import Any, NamedTuple

from vgd_kernel.cli.files import parse_flow, read_text
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.difference import differences

NAME = "diff"
HELP = (
    "show the differences between two flow files or notebooks (exit code 0: identical, "
    "1: different)"
)
PERMISSION = ""

_FLOW_MIME = "application/vnd.visualgriddev.flow+json"

_ONLY_CODE_DIFFERS = (
    "vgd: note: The saved flows are equal, but the code cells differ. If the change concerns a "
    "flow, run the notebook and save it."
)


class _Version(NamedTuple):
    """One of the two files.

    Attributes:
        flows: Its flows by name. The flow of a flow file has no name.
        code: The code cells of a notebook.
    """

    flows: dict[str, Sequence[Entry]]
    code: list[str] | None = None


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "before", metavar="A", help="old flow file or notebook, or - for standard input"
    )
    parser.add_argument("after", metavar="B", help="new flow file or notebook")


def run(arguments: argparse.Namespace) -> int:
    """Print each changed entry with its fields. Returns 1 if there are any."""
    before, after = _read(arguments.before), _read(arguments.after)
    pairs = _pairs(before, after)
    is_different = False
    for name, (old, new) in pairs.items():
        changes = differences(old, new)
        is_different = is_different or bool(changes)
        if changes and len(pairs) > 1 and not arguments.json:
            say(f'Flow "{name}":')
        for difference in changes:
            if arguments.json:
                owner = {"flow": name} if name else {}
                print(json.dumps(difference.to_json() | owner, ensure_ascii=False))
            else:
                say(difference)
    if not is_different and before.code and after.code and before.code != after.code:
        say(_ONLY_CODE_DIFFERS, error=True)
    return 1 if is_different else 0


def _pairs(before: _Version, after: _Version) -> dict[str, tuple[Sequence[Entry], Sequence[Entry]]]:
    """Return the old and new entries of each flow. Single flows are paired whatever their names."""
    if len(before.flows) == len(after.flows) == 1:
        (old,) = before.flows.values()
        ((name, new),) = after.flows.items()
        return {name: (old, new)}
    if before.code is None or after.code is None:
        raise FlowError(
            "A flow file cannot be compared with a notebook that shows several flows. Compare two "
            "notebooks, or two flow files."
        )
    names = after.flows | before.flows
    return {name: (before.flows.get(name, ()), after.flows.get(name, ())) for name in names}


def _read(file: str) -> _Version:
    text = read_text(file)
    # Git pipes its versions, or gives them other names, so the content decides.
    try:
        content = json.loads(text)
    except ValueError, RecursionError:
        content = None  # `parse_flow` explains what is wrong
    if isinstance(content, dict) and "nbformat" in content:
        return _read_notebook(content, file)
    return _Version({"": parse_flow(text, file).entries()})


def _read_notebook(notebook: dict[str, Any], file: str) -> _Version:
    """Return the flows that a notebook's outputs show; none of its code is run."""
    cells = [cell for cell in notebook.get("cells", ()) if cell.get("cell_type") == "code"]
    outputs = [output for cell in cells for output in cell.get("outputs", ())]
    flows = {}
    for output in outputs:  # a later output shows a later state of its flow
        saved = output.get("data", {}).get(_FLOW_MIME)
        if saved is None:
            continue
        if "entries" not in saved:
            raise FlowError(
                f'{file}: The flow "{saved["title"]}" is too large to be stored in a notebook. '
                "Save it with flow.save(), and compare the flow files."
            )
        flows[saved["title"]] = saved["entries"]
    if not flows:
        raise FlowError(
            f"{file}: No output of this notebook shows a flow. End a cell with the flow, run it "
            "and save the notebook. If you clear outputs, compare files from flow.save() instead."
        )
    return _Version(flows, ["".join(cell["source"]) for cell in cells])
