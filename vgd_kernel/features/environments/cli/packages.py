"""``vgd packages``: install a flow's Python packages, or delete unused environments."""

import argparse
from functools import partial
from pathlib import Path

from vgd_kernel.cli.files import read_flow
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.local import LocalEnvironments
from vgd_kernel.settings import read_settings
from vgd_kernel.system.tasks import run_blocking

NAME = "packages"
HELP = "install the Python packages that a flow declares, or delete unused ones"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    install = verbs.add_parser(
        "install", help="lock and install a flow's packages for runs and jobs"
    )
    install.add_argument("file", metavar="FILE", help="flow file")
    install.add_argument(
        "--upgrade", action="store_true",
        help="lock the newest allowed versions; a deployment gets them with its next revision",
    )  # fmt: skip
    verbs.add_parser("clean", help="delete the environments that no running flow uses")


def run(arguments: argparse.Namespace) -> int:
    """Print the installed versions, or how many environments were deleted."""
    cache = Cache.of(read_settings(Path.cwd()))
    if arguments.verb == "clean":
        say(f"Unused environments deleted: {cache.clean(0)}")
        return 0
    entries, note = read_flow(arguments.file).entries(), partial(say, error=True)
    work = LocalEnvironments(cache).install(entries, note, upgrade=arguments.upgrade)
    for name, version in run_blocking(work).items():
        say(f"{name}=={version}")
    return 0
