"""``vgd new node-package NAME``: scaffold a package of node types."""

import argparse
import json
import shlex
from datetime import UTC, datetime
from pathlib import Path

from vgd_kernel.cli.terminal import say
from vgd_kernel.model import installed

NAME = "new"
HELP = "create a node package with a starter node, a test, an example flow, a docs page and CI"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("kind", choices=("node-package",), help="what to create")
    parser.add_argument("name", metavar="NAME", help="package name, such as vgd-weather")
    parser.add_argument("--folder", type=Path, help="a new or empty folder (default: ./NAME)")


def run(arguments: argparse.Namespace) -> int:
    """Write the package, and print the next steps."""
    from vgd_kernel.services.authoring.scaffold import package_files, write_package

    texts = package_files(arguments.name, installed().classes, datetime.now(UTC).year)
    folder = arguments.folder or Path(arguments.name)
    write_package(folder, texts)
    if arguments.json:
        print(json.dumps({"folder": str(folder), "files": list(texts)}))
        return 0
    for path in texts:
        say(str(folder / path))
    print()
    say(f'Next: cd {shlex.quote(str(folder))} && pip install -e ".[test]" && pytest && vgd publish')
    return 0
