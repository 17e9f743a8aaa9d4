"""``vgd import NOTEBOOK``: convert a notebook to a flow file."""  # noqa: N999 - the command is called so

import argparse
import json
from pathlib import Path

from vgd_kernel.app import check_flow
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.jobs.running.notebook_parameters import read_notebook
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.toolkit.convert.from_notebook import flow_of

NAME = "import"
HELP = "convert a notebook to a flow: tagged cells become nodes, wired by their variables"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("notebook", metavar="NOTEBOOK", type=Path, help="a .ipynb file")
    parser.add_argument(
        "-o", "--output", metavar="FILE", type=Path,
        help="output file (default: NOTEBOOK.flow.json next to the notebook)",
    )  # fmt: skip
    parser.add_argument("--force", action="store_true", help="overwrite an existing file")


def run(arguments: argparse.Namespace) -> int:
    """Write the flow and list its nodes; return 1 if the flow has problems."""
    notebook: Path = arguments.notebook
    output: Path = arguments.output or notebook.with_suffix(".flow.json")
    if output.exists() and not arguments.force:
        raise FlowSyntaxError(
            f"{output} already exists. Choose another name with -o FILE, or overwrite it with "
            "--force."
        )
    try:
        document = FlowDocument(flow_of(read_notebook(notebook), notebook.stem))
    except FlowSyntaxError as error:
        raise FlowSyntaxError(f"{notebook}: {error}") from None
    output.write_text(document.to_json(), encoding="utf-8", newline="\n")
    nodes = [entry["name"] for entry in document if entry["type"] == "python"]
    problems = check_flow(document, installed())
    if arguments.json:
        print(json.dumps({"flow": str(output), "nodes": nodes}))
    else:
        say(f"{output}: {len(nodes)} nodes ({', '.join(nodes)})")
        for problem in problems:
            say(f"vgd: {problem.severity}: {problem}")
    return 1 if problems else 0
