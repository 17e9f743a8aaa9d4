"""A JupyterHub on loopback, configured by hand as with release 0.1.0, and people who log in."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import httpx
from patience import server_variables
from ports import free_port
from processes import Processes
from servers import jupyter_command, start_hub
from waiting import wait_until

from vgd_kernel.services.client import Client

ROOT = Path(__file__).parents[2]
EXAMPLE = Path(__file__).with_name("hub_config_of_0_1.py")

KEEPER_TOKEN = "of-who-deletes-users"

CONFIG = """
load_subconfig({example!r})
c = get_config()
c.JupyterHub.bind_url = "http://127.0.0.1:{ports[0]}"
c.JupyterHub.hub_bind_url = "http://127.0.0.1:{ports[1]}"
c.ConfigurableHTTPProxy.command = [{proxy!r}]
c.ConfigurableHTTPProxy.api_url = "http://127.0.0.1:{ports[2]}"
c.JupyterHub.log_level = "WARN"
c.JupyterHub.cleanup_servers = True
c.Spawner.cmd = {server!r}
c.Spawner.port = {ports[4]}
c.Spawner.http_timeout = 90
c.Spawner.args = ["--allow-root"]
c.Spawner.environment["VGD_HUB_SERVICE"] = "http://127.0.0.1:{ports[3]}/services/vgd/"
c.Spawner.environment["JUPYTERHUB_SINGLEUSER_APP"] = "jupyter_server.serverapp.ServerApp"
service = c.JupyterHub.services[0]
c.JupyterHub.services.append({{"name": "keeper", "api_token": {keeper!r}}})
c.JupyterHub.load_roles.append(
    {{"name": "keeper", "scopes": ["admin:users"], "services": ["keeper"]}}
)
service["url"] = "http://127.0.0.1:{ports[3]}"
service["environment"] |= {{"VGD_SPACES_ACCOUNT": "root", **{steady!r}}}
service["environment"].setdefault("VGD_WORKERS", "0")
"""
"""What differs in a test: ports, and that everything runs as root there."""


class Person:
    """Somebody who has logged in.

    Attributes:
        name: Of the user.
        base: The path below which the hub is; empty at the root.
        token: Of the hub.
    """

    def __init__(self, hub: Any, name: str, password: str = "tulip-time") -> None:
        """Log in by the form, as a browser does, at ``hub.url``, and ask for a token."""
        self.hub = hub
        self.name = name
        self.base = httpx.URL(hub.url).path.rstrip("/")
        self._browser = httpx.Client(base_url=hub.url, follow_redirects=True, timeout=60)
        page = self._browser.get("/hub/login").text
        found = re.search(r'name="_xsrf" value="([^"]+)"', page)
        assert found is not None, page
        form = {"username": name, "password": password, "_xsrf": found[1]}
        answer = self._browser.post(f"/hub/login?next={self.base}/hub/home", data=form)
        if answer.is_error:
            self.close()
        answer.raise_for_status()
        self.token = str(self.ask_hub("POST", f"users/{name}/tokens", json={})["token"])

    def close(self) -> None:
        """Close the browser."""
        self._browser.close()

    def open(self, path: str) -> str:
        """Open a page of the hub in the browser."""
        return self._browser.get(path, headers={"Accept": "text/html"}).raise_for_status().text

    def look(self, path: str) -> Any:
        """Return the JSON that a page has for programs."""
        return self._browser.get(path).raise_for_status().json()

    def cookies(self, path: str) -> str:
        """Return the header ``Cookie`` that the browser sends with what a page opens at a path."""
        request = self._browser.build_request("GET", path)
        return str(request.headers["Cookie"])

    def ask_hub(self, method: str, path: str, **request: Any) -> Any:
        """Use the hub's own API."""
        headers = {"X-XSRFToken": self._browser.cookies.get("_xsrf", path=f"{self.base}/hub/")}
        headers["Referer"] = f"{self.hub.url}/hub/home"
        answer = self._browser.request(method, f"/hub/api/{path}", headers=headers, **request)
        assert answer.is_success, answer.text
        return answer.json() if answer.content else None

    def space(self, name: str = "") -> Client:
        """Return a client of a space of the service; of the own one by default."""
        return Client(f"{self.hub.url}/services/vgd/spaces/{name or self.name}/", self.token)

    def own_server(self) -> Client:
        """Start the person's Jupyter server and return its client."""
        self.ask_hub("POST", f"users/{self.name}/server")
        wait_until(lambda: self.ask_hub("GET", f"users/{self.name}")["servers"][""]["ready"])
        url = f"{self.hub.url}/user/{self.name}/"
        wait_until(lambda: httpx.get(f"{url}api", timeout=60).is_success)  # by way of the proxy
        return Client(url, self.token)

    def stop_server(self) -> None:
        """Stop it, as the culler does."""
        self.ask_hub("DELETE", f"users/{self.name}/server")
        wait_until(lambda: not self.ask_hub("GET", f"users/{self.name}")["servers"])


class Hub:
    """A running hub.

    Attributes:
        url: Of its proxy.
        folder: Where it runs; people's files are in ``homes/NAME``.
    """

    def __init__(self, folder: Path, processes: Processes, example: Path = EXAMPLE) -> None:
        """Start it with a configuration and wait until it answers."""
        self.folder = folder
        ports = [free_port() for _ in range(5)]
        proxy = str(ROOT / "node_modules/.bin/configurable-http-proxy")
        text = CONFIG.format(
            example=str(example),
            ports=ports,
            proxy=proxy,
            keeper=KEEPER_TOKEN,
            steady=server_variables(),
            server=list(jupyter_command("jupyterhub.singleuser")),
        )
        (folder / "jupyterhub_config.py").write_text(text)
        self.url = f"http://127.0.0.1:{ports[0]}"
        start_hub(processes, "jupyterhub_config.py", self._answers)

    def remove(self, person: Person) -> None:
        """Delete a user, as an administrator of the hub does."""
        person.close()
        token = {"Authorization": f"token {KEEPER_TOKEN}"}
        httpx.delete(f"{self.url}/hub/api/users/{person.name}", headers=token).raise_for_status()

    def _answers(self) -> bool:
        is_up = httpx.get(f"{self.url}/hub/health").is_success
        # until the proxy has the route of the service, the hub sends all to its own pages
        answer = httpx.get(f"{self.url}/services/vgd/spaces/ada/vgd/api/me")
        return is_up and answer.status_code in (401, 403)


__all__ = ("EXAMPLE", "Hub", "Person")
