"""Helpers for commands that call a server: the client, common options, tables and downloads."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.terminal import visible
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.host import whole_environment

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client
    from vgd_kernel.services.server_discovery import ServerPlace

_place: ContextVar[Callable[[], ServerPlace] | None] = ContextVar("place", default=None)
_space: ContextVar[str] = ContextVar("space", default="")


@contextmanager
def talking_to(place: Callable[[], ServerPlace]) -> Iterator[None]:
    """Make `server` connect to an address that is resolved when a command needs it."""
    token = _place.set(place)
    try:
        yield
    finally:
        _place.reset(token)


@contextmanager
def in_space(name: str) -> Iterator[None]:
    """Make `server` connect to a hub space. An empty name has no effect."""
    token = _space.set(name)
    try:
        yield
    finally:
        _space.reset(token)


def take_space(command: argparse.ArgumentParser) -> None:
    """Add ``--space`` to a command and its verbs, unless they already define it."""
    command.set_defaults(space="")
    verbs = (a for a in command._actions if isinstance(a, argparse._SubParsersAction))
    for parser in (command, *(verb for action in verbs for verb in action.choices.values())):
        with suppress(argparse.ArgumentError):
            parser.add_argument(
                "--space", default="" if parser is command else argparse.SUPPRESS, metavar="NAME",
                help=(
"JupyterHub space: @GROUP, or the name of a user who shares something with you"
),
            )  # fmt: skip


def server() -> Client:
    """Return a client of the space of ``--space``, else of this process's or this folder's server.

    Raises:
        ServerError: There is none.
    """
    from vgd_kernel.services.client import Client  # brings an HTTP client: not for `vgd run`

    if name := _space.get():
        return space(name)
    place = _place.get()
    if place is not None:
        return Client(place().url, place().token)
    return Client.connect(whole_environment(), near=Path.cwd())


def can_ask() -> bool:
    """Return whether a user can answer. A cell's ``!`` command has a terminal, but no input."""
    return sys.stdin.isatty() and "JPY_PARENT_PID" not in whole_environment()


def take_json(verbs: Iterable[argparse.ArgumentParser]) -> None:
    """Also accept ``--json`` after a verb."""
    for verb in verbs:
        verb.add_argument(
            "--json", action="store_true", default=argparse.SUPPRESS,
            help="print JSON, one object per line",
        )  # fmt: skip


def space(name: str) -> Client:
    """Return a client for a space on this user's JupyterHub.

    Raises:
        ServerError: This is not a JupyterHub, or its service has no spaces.
    """
    from vgd_kernel.services.client import Client

    return Client.in_space(whole_environment(), name)


def save(file: Path, content: bytes, *, replace: bool = True) -> None:
    """Write downloaded content to a file.

    Raises:
        FlowError: The file cannot be written, or exists and must not be replaced.
    """
    try:
        with file.open("wb" if replace else "xb") as opened:
            opened.write(content)
    except FileExistsError:
        raise FlowError(
            f"{file} already exists. To overwrite it, specify the file name explicitly."
        ) from None
    except OSError as error:
        raise FlowError(
            f"Could not write {file}: {error.strerror}. Choose a different path."
        ) from None


def print_rows(rows: Iterable[Mapping[str, Any]], columns: Sequence[str], *, as_json: bool) -> None:
    """Print one JSON object per line with everything, or a table of some columns."""
    if as_json:
        for row in rows:
            print(json.dumps(row, ensure_ascii=False), flush=True)
        return
    cells = [[column.upper() for column in columns]]
    cells += [[_cell(row.get(column)) for column in columns] for row in rows]
    widths = [max(len(line[index]) for line in cells) for index in range(len(columns))]
    for line in cells:
        text = "  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True))
        print(text.rstrip())


def _cell(value: Any) -> str:
    if value is None or value == "":
        return "-"
    if isinstance(value, Mapping):
        value = ",".join(f"{key}={item}" for key, item in value.items()) or "-"
    return visible(str(value))
