"""The `Client` methods for managing installed node packages."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.community.palette.requests import CHANGING
from vgd_kernel.services.base_client import BaseClient, Json


class PackageCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def packages(
        self, question: str, arguments: Mapping[str, Any], *, in_space: bool = False
    ) -> Json:
        """Query the palette manager of the server, or of the user's space on a hub."""
        path, query = f"packages/{question}", {"space": "1"} if in_space else {}
        if question in CHANGING:
            return self._call("POST", path, params=query, json=dict(arguments))
        return self._call("GET", path, params={**arguments, **query})
