"""``vgd draw FILE``: render a flow as SVG."""

import argparse
import json
from pathlib import Path

from vgd_kernel.app import types_for
from vgd_kernel.cli.files import flow_file, read_flow
from vgd_kernel.toolkit.convert.svg import draw

NAME = "draw"
HELP = "render a flow file as SVG"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("file", metavar="FILE", help="flow file, or - for standard input")
    parser.add_argument(
        "-o", "--output", metavar="SVG", help="output file (default: standard output)"
    )
    parser.add_argument("--tab", default="", metavar="ID", help="render only this tab (ID or name)")


def run(arguments: argparse.Namespace) -> int:
    document = read_flow(arguments.file)
    tab = document.find(arguments.tab)["id"] if arguments.tab else ""
    svg = draw(document, types_for(document, flow_file(arguments.file)), tab=tab)
    if arguments.output:
        Path(arguments.output).write_text(svg, encoding="utf-8", newline="\n")
    if arguments.json:
        print(json.dumps({"svg": arguments.output or svg}))
    elif not arguments.output:
        print(svg)
    return 0
