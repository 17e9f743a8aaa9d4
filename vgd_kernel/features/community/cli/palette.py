"""``vgd palette search|add|list|remove|runtime``: packages of community nodes from npm."""

import argparse
import json
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from vgd_kernel.cli.progress import Progress
from vgd_kernel.cli.remote import can_ask, print_rows, space, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.community.palette.requests import PackageError

NAME = "palette"
HELP = "search, install, list and remove community node packages from npm"
PERMISSION = {
    "search": "palette:read", "add": "palette:change", "list": "palette:read",
    "remove": "palette:change", "runtime": "",
}  # fmt: skip

Json = dict[str, Any]
Ask = Callable[[str, Mapping[str, Any]], Json]

_DESCRIPTION_LENGTH = 60


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    search = verbs.add_parser("search", help="find packages by keyword, node type or name")
    search.add_argument("words", nargs="+", metavar="WORD", help="search terms")
    add = verbs.add_parser("add", help="install packages or change their versions")
    add.add_argument("packages", nargs="*", metavar="PACKAGE", help="NAME or NAME@VERSION")
    add.add_argument(
        "--flow", metavar="FILE", help="install the packages that this flow is missing"
    )
    add.add_argument(
        "--scripts", action="store_true", help="run the packages' install scripts without prompting"
    )
    verbs.add_parser("list", help="list the installed packages")
    verbs.add_parser("runtime", help="install Node-RED's runtime on this machine")
    remove = verbs.add_parser("remove", help="remove packages")
    remove.add_argument("packages", nargs="+", metavar="PACKAGE", help="name of the package")
    for verb in (add, remove):
        verb.add_argument("-y", "--yes", action="store_true", help="do not prompt for confirmation")
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    """Run the verb. Returns 1 if a package was not installed."""
    if arguments.verb == "runtime":
        return _install_runtime(arguments)
    with _manager(arguments.space) as ask:
        match arguments.verb:
            case "search":
                _show(ask("search", {"text": " ".join(arguments.words)}), as_json=arguments.json)
                return 0
            case "add":
                return _add(ask, arguments)
            case "remove":
                confirm(f"Remove {', '.join(arguments.packages)}?", arguments)
                for name in arguments.packages:
                    ask("remove", {"name": name})
        _show_installed(ask("list", {})["packages"], as_json=arguments.json)
    return 0


def _install_runtime(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.community.installed import community_types

    if arguments.space:
        raise PackageError("The runtime is installed per machine. Run this without --space.")
    folder = str(community_types().installation.ensure_runtime())
    print(
        json.dumps({"folder": folder})
        if arguments.json
        else f"The runtime is installed in {folder}\nRestart or redeploy running flows to use it."
    )
    return 0


@contextmanager
def _manager(name: str) -> Iterator[Ask]:
    if name:
        with space(name) as client:
            yield client.packages
    else:
        from vgd_kernel.features.community.installed import own_palette

        yield own_palette().answer


def _add(ask: Ask, arguments: argparse.Namespace) -> int:
    packages = [
        *arguments.packages,
        *(_missing_packages(ask, arguments.flow) if arguments.flow else ()),
    ]
    if not packages and arguments.flow:
        say("There is nothing to install.", error=True)
        return 0
    if not arguments.yes:
        details = ask("details", {"packages": packages})
        if problems := [each["problem"] for each in details["packages"] if each["problem"]]:
            raise PackageError("\n".join(problems))
        if not arguments.json:
            _show(details, as_json=False)
        packages = [f"{each['name']}@{each['version']}" for each in details["packages"]]
    confirm("Their code will run with your privileges. Install?", arguments)
    status = _install(ask, packages, scripts=arguments.scripts)
    for package in status["installed"]:
        if not package["hasNodes"]:
            say(
                f"{package['name']} has no nodes, but function nodes can import it as a module.",
                error=True,
            )
        if package["skippedScripts"] and _wants_scripts(package, arguments):
            again = _install(ask, [f"{package['name']}@{package['version']}"], scripts=True)
            status["errors"] += again["errors"]
    names = {package["name"] for package in status["installed"]}
    installed = [each for each in ask("list", {})["packages"] if each["name"] in names]
    if installed:
        _show_installed(installed, as_json=arguments.json)
    for error in status["errors"]:
        say(f"vgd: {error}", error=True)
    return 1 if status["errors"] or status["state"] != "done" else 0


def _missing_packages(ask: Ask, file: str) -> list[str]:
    from vgd_kernel.app import types_for
    from vgd_kernel.cli.files import flow_file, read_flow
    from vgd_kernel.features.community.palette.missing_packages import (
        named_libraries,
        needed_packages,
    )

    document = read_flow(file)
    entries, registry = document.entries(), types_for(document, flow_file(file))
    packages, types = needed_packages(entries, lambda type: registry.get(type) is not None)
    if types:
        say(
            f"vgd: warning: no known package provides the node types {', '.join(types)}. If they "
            "are still missing afterward, try `vgd palette search TYPE`.",
            error=True,
        )
    present = {package["name"] for package in ask("list", {})["packages"]}
    folders = [folder / "node_modules" for folder in Path(file).absolute().parents]
    return packages + [
        name
        for name in named_libraries(entries)
        if name not in present and not any((folder / name).is_dir() for folder in folders)
    ]


def _install(ask: Ask, packages: Sequence[str], *, scripts: bool) -> Json:
    status = ask("add", {"packages": packages, "scripts": scripts})
    try:
        with Progress("installing", unit="packages") as show:
            while status["state"] == "running":
                status = ask("progress", {})
                done = len(status["installed"]) + len(status["errors"])
                show(done, of=len(packages), text=status["text"])
    except KeyboardInterrupt:
        ask("cancel", {})
        raise
    return status


def _wants_scripts(package: Json, arguments: argparse.Namespace) -> bool:
    scripts = "".join(f"\n  {script}" for script in package["skippedScripts"])
    say(f"{package['name']} has install scripts, which were not run:{scripts}", error=True)
    if not arguments.yes:
        return _agrees("Most packages work without them. Run them?")
    again = f"vgd palette add --scripts {package['name']}@{package['version']}"
    say(f"If its nodes fail to load, run the scripts with `{again}`.", error=True)
    return False


def confirm(question: str, arguments: argparse.Namespace) -> None:
    """Prompt for confirmation, unless ``--yes`` was given.

    Raises:
        PackageError: There is no terminal, or the user declined.
    """
    if arguments.yes:
        return
    if not can_ask():
        raise PackageError(
            "Confirmation is required, but there is no terminal. Add --yes to proceed."
        )
    if not _agrees(question):
        raise PackageError("Nothing was changed.")


def _agrees(question: str) -> bool:
    print(f"{question} [y/N] ", end="", file=sys.stderr, flush=True)
    return sys.stdin.readline().strip().lower() in ("y", "yes")


def _show(answer: Json, *, as_json: bool) -> None:
    rows = answer["packages"] if as_json else [_row(package) for package in answer["packages"]]
    if rows:
        columns = ("name", "version", "licence", "weekly", "needs", "description")
        print_rows(rows, columns, as_json=as_json)
    else:
        say("No packages found.", error=True)
    for package in answer["packages"]:
        if package["deprecated"]:
            say(f"{package['name']} is deprecated: {package['deprecated']}", error=True)
    if answer["note"]:
        say(answer["note"], error=True)


def _show_installed(packages: Sequence[Json], *, as_json: bool) -> None:
    rows = packages if as_json else [_row(package) for package in packages]
    print_rows(rows, ("name", "version", "licence", "needs"), as_json=as_json)


def _row(package: Json) -> Json:
    text = package["description"]
    short = text if len(text) <= _DESCRIPTION_LENGTH else f"{text[: _DESCRIPTION_LENGTH - 1]}…"
    description = package.get("problem") or short
    return {**package, "needs": ", ".join(package["needs"]), "description": description}
