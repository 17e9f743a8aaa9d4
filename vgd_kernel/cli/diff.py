"""``vgd diff A B``: show the differences between two flow files."""

import argparse
import json

from vgd_kernel.cli.files import read_flow
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.revisions.difference import differences

NAME = "diff"
HELP = "show the differences between two flow files (exit code 0: identical, 1: different)"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("before", metavar="A", help="old flow file, or - for standard input")
    parser.add_argument("after", metavar="B", help="new flow file")


def run(arguments: argparse.Namespace) -> int:
    """Print each changed entry with its fields. Returns 1 if there are any."""
    changes = differences(read_flow(arguments.before), read_flow(arguments.after))
    for difference in changes:
        if arguments.json:
            print(json.dumps(difference.to_json(), ensure_ascii=False))
        else:
            say(difference)
    return 1 if changes else 0
