"""`Client`: the connection to a server, with the calls that features add in ``client.py``."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.feature_methods import with_feature_methods
from vgd_kernel.services.base_client import BaseClient

if TYPE_CHECKING:
    from vgd_kernel.assembled import ExtendedClient
else:
    ExtendedClient = BaseClient


@with_feature_methods(BaseClient, "client")
class Client(ExtendedClient):
    """A thread-safe client for one server. Close it, or use it as a context manager.

    Every method raises `ServerError` if the server is unreachable or rejects the request. The
    error's ``status`` is the HTTP status code.
    """
