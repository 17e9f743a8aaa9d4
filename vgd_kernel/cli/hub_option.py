"""The ``--hub`` option, which makes ``vgd audit``, ``usage`` and ``limit`` cover all spaces.

In the hub's own folder these commands use the service's files, so they need no token and work
while the hub is down. Elsewhere they ask the service.
"""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.cli.remote import server
from vgd_kernel.feature import parts
from vgd_kernel.settings import whole_environment

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client


def add_hub(parser: argparse.ArgumentParser, *, default: object = False) -> None:
    parser.add_argument(
        "--hub", action="store_true", default=default,
        help="all spaces on the JupyterHub (for administrators, or when run in the hub's folder)",
    )  # fmt: skip


def local_spaces(arguments: argparse.Namespace) -> Path | None:
    """Return the folder of all spaces, if ``--hub`` is given and the hub runs in this folder."""
    hubs = (part.local_hub(arguments) for part in parts("cli.hub_folder") if arguments.hub)
    return next((hub.spaces for hub in hubs if hub is not None), None)


def client_of(arguments: argparse.Namespace) -> Client:
    """Return a client for the hub with ``--hub``, otherwise for the selected server or space.

    Raises:
        ServerError: There is none.
    """
    from vgd_kernel.services.client import Client
    from vgd_kernel.services.server_discovery import find_hub

    if not arguments.hub:
        return server()
    place = find_hub(whole_environment())
    return Client(place.url, place.token)
