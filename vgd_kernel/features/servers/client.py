"""`Client` methods for servers that share their state."""

from vgd_kernel.services.base_client import POLL_S, BaseClient, Json, url_path


class ServerCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def servers(self) -> Json:
        """Return the ``servers`` that share the state, and the ``problem`` that delays changes."""
        return self._call("GET", "servers")

    def server_token(self, *, hours: float = 1.0) -> str:
        """Return ``TOKEN@HOST:PORT`` for ``vgd serve --join``; the first one starts etcd."""
        return str(self._call("POST", "server-tokens", json={"hours": hours})["token"])

    def remove_server(self, name: str) -> None:
        """Remove another server, whether or not it runs."""
        self._call("DELETE", url_path("servers", name), wait_s=POLL_S)

    def dissolve_servers(self, *, force: bool = False) -> None:
        """Make this server the only one. With ``force``, no quorum is required."""
        self._call("DELETE", "servers", wait_s=6 * POLL_S, params={"force": force})
