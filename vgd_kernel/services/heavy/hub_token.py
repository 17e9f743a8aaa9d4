"""Who somebody is for a dask-gateway in a JupyterHub, by a token that is renewed while they work.

The variables of a process stay as they were at its start, and a hub may let tokens expire. So the
service that keeps a space writes the present token into a file, which is read at each request.
Dask's configuration names this class as ``gateway.auth.type`` and the file in its ``kwargs``.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from dask_gateway.auth import GatewayAuth


class TokenFile(GatewayAuth):  # type: ignore[misc]  # dask_gateway has no types
    """Shows the token that a file holds now."""

    def __init__(self, file: str) -> None:
        """Take the path of the file."""
        self._file = Path(file)

    def pre_request(self, _response: Any) -> tuple[dict[str, str], None]:
        """Return the headers of a request, and no context."""
        token = self._file.read_text(encoding="ascii").strip()
        return {"Authorization": f"jupyterhub {token}"}, None
