"""`Client`: the connection to a server, with the calls that features add in ``client.py``."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.feature import extended
from vgd_kernel.services.base_client import BaseClient

if TYPE_CHECKING:
    from vgd_kernel.assembled import ExtendedClient


else:
    ExtendedClient = extended(BaseClient, "client")


class Client(ExtendedClient):
    """Talks to one server. Thread-safe; close it, or use it as a context manager.

    Every method raises `ServerError` when the server cannot be reached or refuses; its text says
    what was seen and what to do, its ``status`` is the HTTP status.
    """


__all__ = ("Client",)
