"""Builds the text of ``vgd --help``, if possible from an index, without importing any command."""

import argparse
import pkgutil
from collections.abc import Mapping
from contextlib import suppress

from vgd_kernel import cli
from vgd_kernel.cli.index import COMMANDS
from vgd_kernel.feature import FeatureError, parts

DESCRIPTION = "VisualGridDev: check, run, deploy and schedule flows."

HEADINGS = {
    "common": "Common commands",
    "flows": "Work with flow files",
    "deploy": "Manage deployments",
    "monitor": "Monitor",
    "cluster": "Run on several machines",
    "team": "Work in a team",
    "admin": "Administer",
    "extend": "Extend and integrate",
    "other": "Other commands",
}


def command_modules() -> list[tuple[str, str]]:
    """Return the name and package of each module that may be a subcommand, sorted by name."""
    return sorted(
        (module.name, package.__name__)
        for package in (cli, *parts("cli"))
        for module in pkgutil.iter_modules(package.__path__)
    )


def overview(summaries: Mapping[str, str]) -> str:
    """Return the help of ``vgd`` itself, which lists the summary of each command by task."""
    formatter = argparse.HelpFormatter("vgd")
    formatter.add_usage("%(prog)s [-h] [--version] COMMAND ...", [], [])
    formatter.add_text(DESCRIPTION)
    tasks = [getattr(package, "TASKS", {}) for package in parts("cli")]
    tasks = [cli.TASKS, *sorted(tasks, key=len, reverse=True)]  # the broadest features first
    left = dict(summaries)
    for key, heading in HEADINGS.items():
        names = [name for each in tasks for name in each.get(key, ())]
        formatter.start_section(heading)
        for name in list(left) if key == "other" else names:
            if name in left:
                formatter.add_argument(argparse.Action([], name, help=left.pop(name)))
        formatter.end_section()
    formatter.start_section("Options")
    for flags, help in (
        (["-h", "--help"], "show this help message and exit"),
        (["--version"], "show program's version number and exit"),
    ):
        formatter.add_argument(argparse.Action(flags, "", nargs=0, help=help))
    formatter.end_section()
    formatter.add_text("Run `vgd COMMAND --help` for the options of a command.")
    return formatter.format_help()


def indexed_overview() -> str:
    """Return the help if the index knows exactly the installed modules; otherwise nothing."""
    with suppress(FeatureError):  # `main` reports it
        if [f"{package}.{name}" for name, package in command_modules()] == list(COMMANDS):
            return overview(dict(filter(None, COMMANDS.values())))
    return ""
