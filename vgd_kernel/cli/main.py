"""The ``vgd`` entry point: discovers the subcommands and runs one.

Every module that defines ``NAME``, in this package or in a feature's ``cli`` package, is a
subcommand. ``HELP`` is its summary, ``add_arguments(parser)`` declares its arguments and
``run(arguments) -> int`` runs it. ``PERMISSION`` is the server permission that it needs: a dict by
verb if it has verbs, or empty if it uses no server. Server commands get ``--space``, which
`vgd_kernel.cli.remote.server` applies. ``TASKS`` in such a package's ``__init__.py`` groups its
commands under the `overview.HEADINGS` of ``vgd --help``.

Exit codes: 0 success, 1 completed with problems, 2 rejected (nothing was started or changed).
"""

import argparse
import importlib
import io
import json
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib.metadata import version
from types import ModuleType
from typing import Any

from vgd_kernel.cli.overview import DESCRIPTION, command_modules, overview
from vgd_kernel.cli.shutdown import exit_with
from vgd_kernel.cli.terminal import say
from vgd_kernel.feature import FeatureError, unique
from vgd_kernel.model.errors import FlowInvalidError, NodeConfigError, VgdError
from vgd_kernel.system.host import use_utf8_streams
from vgd_kernel.system.patches import defer_iri_grammar, skip_httpx_command

# An upgrade imports this module to check that the settings of all features load.
if "vgd_kernel.cli.start" not in sys.modules:  # the program loads them only where it needs them
    with suppress(FeatureError):  # `main` gets it again, and reports it
        importlib.import_module("vgd_kernel.settings")


class _Parser(argparse.ArgumentParser):
    """The parser of ``vgd`` itself, whose help lists the commands by task."""

    helps: dict[str, str]

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        if action.dest == "command" and value not in self.helps:
            from vgd_kernel.toolkit.builder.names import did_you_mean, nearest

            names = {module.NAME: module.NAME for module in subcommands()}
            advice = f"{did_you_mean(nearest(value, names))} `vgd --help` lists the commands."
            raise argparse.ArgumentError(action, f"invalid choice: {value!r}. {advice.strip()}")
        super()._check_value(action, value)

    def format_help(self) -> str:
        return overview(self.helps)


def subcommands(only: str = "") -> list[ModuleType]:
    """Return the subcommand modules, sorted by name.

    Args:
        only: Import only the subcommand with this name, if it exists.
    """
    names = command_modules()
    for chosen in ([each for each in names if each[0] == only], names):
        modules = [importlib.import_module(f"{package}.{name}") for name, package in chosen]
        commands = [module for module in modules if hasattr(module, "NAME")]
        if commands:
            break
    unique("command", ((module.NAME, module.__name__) for module in commands))
    return commands


def make_parser(only: str = "") -> argparse.ArgumentParser:
    """Return the parser of the whole command line, or of one subcommand (see `subcommands`)."""
    from vgd_kernel.cli.remote import take_space

    parser = _Parser(prog="vgd", description=DESCRIPTION)
    parser.add_argument("--version", action="version", version=f"vgd {version('visualgriddev')}")
    commands = parser.add_subparsers(
        dest="command", required=True, metavar="COMMAND", parser_class=argparse.ArgumentParser
    )
    parser.helps = {}
    for module in subcommands(only):
        parser.helps[module.NAME] = module.HELP
        command = commands.add_parser(module.NAME, help=module.HELP, description=_described(module))
        command.add_argument("--json", action="store_true", help="print JSON, one object per line")
        module.add_arguments(command)
        if module.PERMISSION:
            take_space(command)
        command.set_defaults(run=module.run)
    return parser


def _described(module: ModuleType) -> str:
    needed = module.PERMISSION
    if not needed:
        return str(module.HELP)
    if not isinstance(needed, str):
        needed = ", ".join(f"{permission} ({verb})" for verb, permission in needed.items())
    return f"{module.HELP}. Required server permissions: {needed}."


def report(error: VgdError | FeatureError, *, as_json: bool) -> None:
    if as_json:
        problems: list[dict[str, Any]] = []
        if isinstance(error, (FlowInvalidError, NodeConfigError)):
            problems = [problem.to_json() for problem in error.problems]
        details = {"error": str(error), "reason": type(error).__name__, "problems": problems}
        print(json.dumps(details, ensure_ascii=False), file=sys.stderr)
    else:
        say(f"vgd: {error}", error=True)


def main(argv: Sequence[str] | None = None) -> int:
    if argv is None:
        use_utf8_streams()
        defer_iri_grammar()
        skip_httpx_command()
    words = list(sys.argv[1:] if argv is None else argv)
    if words[:1] == ["help"]:
        words = [*words[1:], "--help"]
    try:
        arguments = make_parser(words[0] if words else "").parse_args(words)
    except FeatureError as error:
        report(error, as_json="--json" in words)
        return 2
    arguments.own_process = argv is None  # otherwise embedded in another program
    if isinstance(sys.stdout, io.TextIOWrapper):  # the terminal may not support all characters
        sys.stdout.reconfigure(errors="backslashreplace")
    code = _run_command(arguments)
    if arguments.own_process:
        exit_with(code)
    return code


def _run_command(arguments: argparse.Namespace) -> int:
    from vgd_kernel.cli.remote import in_space

    try:
        with in_space(getattr(arguments, "space", "")):
            code: int = arguments.run(arguments)
    except (VgdError, FeatureError) as error:
        report(error, as_json=arguments.json)
        return 2
    except BrokenPipeError:
        return 0  # the reader of our output went away, as in `vgd nodes | head -1`
    except KeyboardInterrupt:
        return 130
    return code


if __name__ == "__main__":
    sys.exit(main())
