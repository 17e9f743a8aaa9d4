"""``%vgd COMMAND``: the command line in a cell, which also knows the flows of the notebook.

``%vgd run cleaning`` takes the name of a flow as well as a file, and returns the run. A method
``_NAME`` replaces the command NAME in a cell; features add theirs in ``notebook/commands.py``.
"""

import argparse
from collections.abc import Mapping
from typing import Any

from vgd_kernel.cli import remote
from vgd_kernel.cli.main import main, make_parser
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.notebook.server import connect
from vgd_kernel.system.paths import split_command

LONG_RUNNING = frozenset({"operator", "serve", "worker"})
"""Commands that run until they are stopped, so a cell would never finish."""


class Commands:
    WITH_SPACE: tuple[str, ...] = ()
    """Commands whose method handles ``--space``; with that option the others go to the server."""

    def __init__(self, names: Mapping[str, Any]) -> None:
        self._names = names
        self._opened: dict[str, Flow] = {}

    def __call__(self, line: str) -> Any:
        """Run one command line. Errors are printed as in a terminal."""
        words = split_command(line) or ["--help"]
        own = getattr(self, f"_{words[0]}", None) if words[0].isidentifier() else None
        try:
            if own is not None and not {"-h", "--help", "--json"} & set(words):
                arguments = make_parser(words[0]).parse_args(words)
                if words[0] in self.WITH_SPACE or not getattr(arguments, "space", ""):
                    return own(arguments)
            self._call(words)
        except SystemExit:
            return None  # argparse has printed help or an error; do not exit the kernel
        except VgdError as error:
            print(f"vgd: {error}")  # noqa: T201 - command output
        return None

    def flows(self) -> dict[str, Flow]:
        """Return the flows that commands know: variables of the notebook, and files that ran."""
        variables = {name: flow for name, flow in self._names.items() if isinstance(flow, Flow)}
        return {**self._opened, **{n: f for n, f in variables.items() if not n.startswith("_")}}

    def _call(self, words: list[str]) -> None:
        if words[0] in LONG_RUNNING:
            print(  # noqa: T201 - command output
                f"vgd: {words[0]} runs until it is stopped, so this cell would never finish. Run "
                "it in a terminal."
            )
            return
        if words[0] == "run" and "--json" in words:
            raise FlowError("In a cell, run has no --json. Use `!vgd run FILE --json`.")
        with remote.talking_to(lambda: connect().place):
            main(words)

    def _flow(self, name: str) -> Flow:
        flow = self.flows().get(name)
        if flow is None:
            flow = Flow.load(name)
            self._opened[flow.name] = flow
        return flow

    def _run(self, arguments: argparse.Namespace) -> Any:
        """Run a flow in this kernel and return the run; print what reached its debug nodes."""
        from vgd_kernel.cli.run import Printer, parse_injection

        flow, printer = self._flow(arguments.file), Printer(as_json=False)
        messages = [parse_injection(text, flow) for text in arguments.inject]
        run = flow.run(strict=arguments.strict, state=arguments.state)
        for node, msg in messages:
            run.send(node, msg)
        if arguments.until_idle or arguments.timeout:
            run.wait(arguments.timeout)
            run.stop()
            for event in run._current.events:  # printing an error does not handle it
                printer(event)
        return run
