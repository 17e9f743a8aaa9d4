"""The blocking REST client for a Jupyter server with VGD; it sends and returns JSON."""

import datetime
import json
import logging
import os
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any, Self
from urllib.parse import quote
from zoneinfo import ZoneInfo

from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.model.flow import Entry
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer
from vgd_kernel.services.server_discovery import (
    LocalServer,
    ServerPlace,
    find_server,
    find_space,
    is_announced,
    local_servers,
    servers_with,
)
from vgd_kernel.system.patches import without_httpx_command
from vgd_kernel.toolkit.builder.symbols import NodeId
from vgd_kernel.toolkit.values.well_formed import well_formed

with without_httpx_command():
    import httpx

TIMEOUT_S = 30.0
"""Response timeout, in addition to the time that a call asks the server to wait."""

START_WAIT_S = 30.0
"""How long to wait for the API of a ``vgd serve`` that is still starting."""

POLL_S = 20.0
"""Maximum duration of one long poll; longer waits use several requests."""


Json = dict[str, Any]
"""A JSON object, as the server's ``openapi.yaml`` describes it."""


logger = logging.getLogger(__name__)


class RequestValueError(FlowError, TypeError):
    """A value has no JSON form."""


def request_value(value: Any) -> Any:
    """Return a value as JSON data: durations in seconds, dates in ISO 8601, zones by name.

    Raises:
        RequestValueError: It contains a value that has no JSON form.
    """
    return json.loads(json.dumps(value, default=_converted))


def environment_strings(environment: Mapping[str, Any] | None) -> dict[str, Any]:
    """Return environment variables with numbers, booleans, dates and paths as strings."""
    return {
        name: json.dumps(value) if isinstance(value, int | float) else value
        for name, value in request_value(environment or {}).items()
    }


def _converted(value: Any) -> Any:
    match value:
        case datetime.timedelta():
            return value.total_seconds()
        case datetime.date() | datetime.time():
            return value.isoformat() if value == value else None  # pandas.NaT is missing
        case ZoneInfo() | datetime.timezone():
            return str(value)
        case os.PathLike():
            return os.fspath(value)
        case NodeId():
            return value.id
        case Mapping():
            return dict(value)
    is_numpy = type(value).__module__ == "numpy" and hasattr(value, "dtype")
    if is_numpy and value.dtype.kind in "biufU":  # tolist() may turn times into nanoseconds
        return value.tolist()
    raise RequestValueError(
        f"Cannot send a value of type {type(value).__name__} to the server. Convert it to strings, "
        'numbers, lists or dicts; for a DataFrame, use to_dict("records").'
    )


class BaseClient:
    """The connection to one server, and the core API calls."""

    def __init__(
        self, url: str, token: str = "", *, transport: httpx.BaseTransport | None = None
    ) -> None:
        """Create a client without contacting the server.

        Args:
            url: Base URL of the Jupyter server.
            token: The server's token, or empty if it needs none.
            transport: For tests.
        """
        self.url = url if url.endswith("/") else url + "/"
        headers = {"Authorization": f"token {token}"} if token else {}
        self._http = httpx.Client(
            base_url=self.url + "vgd/api/",
            headers=headers,
            timeout=TIMEOUT_S,
            transport=transport,
            verify=not self.url.startswith("http://"),  # loading certificates takes 20 ms
            trust_env=False,  # a proxy for the internet is no way to a server on this machine
        )
        self._server: HeadlessServer | None = None
        self._discovered: LocalServer | None = None

    # -- finding one ---------------------------------------------------------------------------

    @classmethod
    def connect(
        cls, environment: Mapping[str, str], *, near: Path | None = None, lasting: bool = False
    ) -> Self:
        """Return a client for the server that this process belongs to.

        Args:
            environment: Environment variables that may specify the server. For this process, use
                ``vgd_kernel.settings.whole_environment()``.
            near: A folder for finding a server if this process belongs to none, as in scripts and
                commands. Selects this user's local server whose root contains it, or else the only
                one.
            lasting: Ignore private servers that stop when another process exits.

        Raises:
            ServerError: No server was found, or several match equally well.
        """
        place = find_server(environment, os.getppid())
        if place is not None:
            return cls(place.url, place.token)
        until_s = time.monotonic() + START_WAIT_S
        while True:
            servers = [] if near is None else [s for s in local_servers() if s.lasts or not lasting]
            containing = servers_with(near, servers) if near is not None else []
            match = next(filter(_answers, containing), None)
            if match or near is None or time.monotonic() > until_s or not is_announced(near):
                break
            time.sleep(0.1)
        if match is None:
            others = [server for server in servers if server not in containing and _answers(server)]
            if len(others) > 1:
                named = ", ".join(f"{server.root} ({server.place.url})" for server in others)
                raise ServerError(
                    f"No server is running for the folder {near}, but several are running for "
                    f"other folders: {named}. Change to one of those folders, or set "
                    "VGD_SERVER_URL and VGD_SERVER_TOKEN."
                )
            match = next(iter(others), None)
        if match is not None:
            client = cls(match.place.url, match.place.token)
            client._discovered = match
            return client
        raise ServerError(
            f"No VisualGridDev server was found for the folder {near or Path.cwd()}. Start `vgd "
            "serve` or JupyterLab there, or set VGD_SERVER_URL and VGD_SERVER_TOKEN.",
            is_absent=True,
        )

    @classmethod
    def in_space(cls, environment: Mapping[str, str], name: str) -> Self:
        """Return a client for a space on this JupyterHub. See `find_space` for errors."""
        place = find_space(environment, name)
        return cls(place.url, place.token)

    @classmethod
    def embedded(cls, root: Path | str | None = None) -> Self:
        """Start a headless server for the life of this process and return its client.

        Args:
            root: The server's root folder. Defaults to the working directory.

        Raises:
            ServerError: The server failed to start.
        """
        server = HeadlessServer(HeadlessConfig(str(Path(root or Path.cwd()).resolve())))
        client = cls(server.place.url, server.place.token)
        client._server = server
        return client

    @property
    def place(self) -> ServerPlace:
        """The server's location, to pass to another process."""
        token = self._http.headers.get("Authorization", "").removeprefix("token ")
        return ServerPlace(self.url, token)

    @property
    def has_ended(self) -> bool:
        """Whether a server that this process started or discovered has stopped."""
        if self._server is not None:
            return self._server.has_ended
        return self._discovered is not None and self._discovered not in local_servers()

    def answers(self) -> bool:
        """Return whether the server is reachable and has VGD installed."""
        try:
            self.me()
        except ServerError:
            return False
        return True

    def close(self) -> None:
        """Close connections, and the server if it was started here."""
        self._http.close()
        if self._server is not None:
            self._server.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    # -- core API ------------------------------------------------------------------------------

    def me(self) -> Json:
        """Return ``{username, name, permissions}``."""
        return self._call("GET", "me")

    def palette(self, *, folder: str = "") -> list[Json]:
        """Return the node types of the server, with the community nodes of one of its folders."""
        query = {"folder": folder} if folder else {}
        return list(self._call("GET", "palette", params=query)["types"])

    def software(self, *, modules: Sequence[str] = (), types: Sequence[str] = ()) -> Json:
        """Return the server's versions, and what it has of some modules and node types."""
        return self._call("GET", "software", params={"module": [*modules], "type": [*types]})

    def flows(self) -> list[Json]:
        """Return the flow files of the server: ``{path, name, modified}``."""
        answer = self._call("GET", "flows")
        if left_out := answer.get("left_out"):
            logger.warning(
                "The server has too many folders, so %s or more were not searched. You can still "
                "open flows in them by path.",
                f"{left_out:,}",
            )
        return list(answer["flows"])

    def flow(self, path: str) -> Json:
        """Return a flow file: ``{path, revision, flow}``."""
        return self._call("GET", f"flows/{quote(path)}")

    def check_flow(
        self, entries: list[Entry], *, as_job: bool = False, folder: str = ""
    ) -> list[Json]:
        """Validate a flow on the server without starting it, and return its problems.

        With ``as_job``, this includes nodes that the job sandbox would block. ``folder`` is
        the flow's folder on the server, which may have community nodes.
        """
        body = {"flow": entries, **({"as_job": True} if as_job else {})}
        body |= {"folder": folder} if folder else {}
        return list(self._call("POST", "flows/check", json=body)["problems"])

    def save_flow(self, path: str, entries: list[Entry], revision: str | None = None) -> Json:
        """Save a flow file.

        Args:
            path: The path relative to the server's root folder, ending in ``.flow.json``.
            revision: The revision of the file being replaced, or None for a new file.
        """
        return self._call(
            "PUT", f"flows/{quote(path)}", json={"flow": entries, "revision": revision}
        )

    def secrets(self) -> list[Json]:
        """Return the names of each node's secrets: ``{node, names}``."""
        return list(self._call("GET", "secrets")["secrets"])

    def set_secrets(self, node: str, values: Mapping[str, str]) -> None:
        """Store a node's secrets by name. An empty string deletes a secret."""
        self._call("PUT", url_path("secrets", node), json={"values": dict(values)})

    def remove_secrets(self, node: str) -> None:
        """Delete all secrets of a node."""
        self._call("DELETE", url_path("secrets", node))

    # -- transport -----------------------------------------------------------------------------

    def _call(self, method: str, path: str, *, wait_s: float = 0.0, **request: Any) -> Json:
        answer = self._send(method, path, wait_s=wait_s, **request)
        try:
            data = answer.json()
        except ValueError:
            if "text/html" not in answer.headers.get("content-type", "") or not answer.content:
                return {}
            raise ServerError(
                f"The server at {self.url} returned a web page instead of JSON. Check the path of "
                "VGD_SERVER_URL, and any proxy in front of the server."
            ) from None
        return data if isinstance(data, dict) else {}

    def _send(
        self, method: str, path: str, *, wait_s: float = 0.0, **request: Any
    ) -> httpx.Response:
        if "json" in request:
            try:
                request["json"] = well_formed(request["json"])
            except TypeError:  # most bodies are JSON already, and some are large
                request["json"] = well_formed(request_value(request["json"]))
        try:
            answer = self._http.request(method, path, timeout=TIMEOUT_S + wait_s, **request)
        except httpx.HTTPError as error:
            raise ServerError(
                f"The Jupyter server at {self.url} is not responding ({error or type(error)}). "
                "Start it, or correct VGD_SERVER_URL."
            ) from None
        if not answer.is_success:
            raise _refusal(self.url, answer)
        return answer


def _answers(server: LocalServer) -> bool:
    with BaseClient(server.place.url, server.place.token) as client:
        return client.answers()


def url_path(*parts: object) -> str:
    """Return a path below the API's root, with each part quoted."""
    return "/".join(quote(str(part), safe="") for part in parts)


def _refusal(url: str, answer: httpx.Response) -> ServerError:
    status = answer.status_code
    try:
        data = answer.json()
    except ValueError:
        data = None
    if isinstance(data, dict) and data.get("reason") and data.get("message"):
        error = ServerError(str(data["message"]), status=status)
        error.problems = data.get("problems", ())
        return error
    if answer.has_redirect_location:
        text = (
            f"The server at {url} redirects to {answer.headers['location'].partition('?')[0]} "
            f"(status {status}). Check the scheme and the path of VGD_SERVER_URL, and the token."
        )
    elif status in (401, 403):
        text = (
            f"The Jupyter server at {url} denied access (status {status}). Set VGD_SERVER_TOKEN "
            "to a valid token."
        )
    elif status == 404:
        text = (
            f"The Jupyter server at {url} does not have the VisualGridDev server extension. "
            "Install visualgriddev there and restart it. If it is installed, `vgd doctor` there "
            "and the server's log show why it failed to load."
        )
    else:
        text = f"The Jupyter server at {url} returned status {status}. See its log."
    return ServerError(text, status=status)
