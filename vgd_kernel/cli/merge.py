"""``vgd merge BASE OURS THEIRS``: merge flow files, also as a merge driver of git.

git config merge.flow.driver "vgd merge %O %A %B"
echo "*.flow.json merge=flow" >> .gitattributes
"""

import argparse
import json
import sys
from pathlib import Path

from vgd_kernel.cli.files import read_flow
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.revisions.overlaps import separated
from vgd_kernel.model.revisions.three_way import decide, merge

NAME = "merge"
HELP = "three-way merge flow files into OURS (exit code 0: merged, 1: conflicts)"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("base", metavar="BASE", help="common ancestor of both flow files")
    parser.add_argument("ours", metavar="OURS", help="our flow file; overwritten with the result")
    parser.add_argument("theirs", metavar="THEIRS", help="their flow file")
    parser.add_argument(
        "--output",
        metavar="FILE",
        help="write to this file instead of OURS, or - for standard output",
    )
    parser.add_argument(
        "--favor", choices=("ours", "theirs"), help="resolve all conflicts in favor of one side"
    )


def run(arguments: argparse.Namespace) -> int:
    """Write the merged flow. Conflicts keep our side, are printed, and return 1."""
    files = (arguments.base, arguments.ours, arguments.theirs)
    base, ours, theirs = (read_flow(file) for file in files)
    merged = merge(base, ours, theirs)
    entries = separated(merged.entries, ours, theirs)
    if arguments.favor:
        for conflict in merged.conflicts:
            entries = decide(entries, conflict, arguments.favor)
    text = FlowDocument(entries).to_json()
    if arguments.output == "-":
        sys.stdout.write(text)
    else:
        Path(arguments.output or arguments.ours).write_text(text, encoding="utf-8", newline="\n")
    open_conflicts = [] if arguments.favor else merged.conflicts
    for conflict in open_conflicts:
        line = json.dumps(conflict.to_json(), ensure_ascii=False) if arguments.json else conflict
        print(line, file=sys.stderr)
    return 1 if open_conflicts else 0
