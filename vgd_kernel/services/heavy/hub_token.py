"""Dask Gateway authentication with a JupyterHub token that is renewed in a file.

Hub tokens can expire, and a process's variables cannot be updated. So the hub service writes the
current token to a file, which is read for each request. Dask's configuration names this class as
``gateway.auth.type`` and the file in its ``kwargs``.
"""

from pathlib import Path
from typing import Any

from dask_gateway.auth import GatewayAuth


class TokenFile(GatewayAuth):  # type: ignore[misc]  # dask_gateway has no types
    """Authenticates with the token that is currently in a file."""

    def __init__(self, file: str) -> None:
        self._file = Path(file)

    def pre_request(self, _response: Any) -> tuple[dict[str, str], None]:
        """Return the headers of a request, and no context."""
        token = self._file.read_text(encoding="ascii").strip()
        return {"Authorization": f"jupyterhub {token}"}, None
