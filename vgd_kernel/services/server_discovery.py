"""Discovers the Jupyter server, JupyterHub or space that a process belongs to.

It also lists the user's local servers, and writes the files that announce a starting server and the
owner of a state folder.
"""

import contextlib
import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlsplit, urlunsplit

from vgd_kernel.model.errors import ServerError
from vgd_kernel.system.files import read_json_object, write_private
from vgd_kernel.system.process import pid_exists

WHOLE_HUB = "hub/"
"""The path under the hub service for calls that cover all spaces."""


@dataclass(frozen=True, slots=True)
class ServerPlace:
    """A server's URL and token.

    Attributes:
        url: Base URL, with the slash at its end.
        token: Its token, may be empty.
    """

    url: str
    token: str


@dataclass(frozen=True, slots=True)
class LocalServer:
    """A local Jupyter server of this user, from its runtime file.

    Attributes:
        lasts: False for a private server that stops with the process that started it.
    """

    pid: int
    place: ServerPlace
    root: Path
    lasts: bool = True


def find_server(environment: Mapping[str, str], parent: int) -> ServerPlace | None:
    """Return the server that started this process, None when none is known.

    Looked for, in this order: ``VGD_SERVER_URL`` and ``VGD_SERVER_TOKEN``; the single-user server
    of a JupyterHub; the Jupyter server whose process is the parent of this kernel.

    Args:
        environment: Variables of this process.
        parent: Process id of its parent.
    """
    if url := environment.get("VGD_SERVER_URL"):
        return ServerPlace(_with_slash(url), environment.get("VGD_SERVER_TOKEN", ""))
    hub_url, hub_token = (
        environment.get(f"JUPYTERHUB_{name}", "") for name in ("SERVICE_URL", "API_TOKEN")
    )
    if hub_url and hub_token:
        prefix = environment.get("JUPYTERHUB_SERVICE_PREFIX", "/")
        parts = urlsplit(hub_url)
        url = _with_slash(urlunsplit((parts.scheme, _reachable(parts.netloc), prefix, "", "")))
        # a Binder server has its own token and rejects the hub's
        places = (server.place for server in local_servers())
        same = (place.token for place in places if _port_and_path(place.url) == _port_and_path(url))
        return ServerPlace(url, next(same, "") or hub_token)
    parents = {parent, _number(environment.get("JPY_PARENT_PID", ""))}
    return next((server.place for server in local_servers() if server.pid in parents), None)


def find_space(environment: Mapping[str, str], name: str) -> ServerPlace:
    """Return a space of the hub that started this process, or that ``VGD_SERVER_URL`` is in.

    >>> find_space({"VGD_SERVER_URL": "https://hub.example/user/ada/"}, "@plant").url
    'https://hub.example/services/vgd/spaces/@plant/'

    Raises:
        ServerError: There is no such hub, or the name is none.
    """
    if not name.strip(".") or "/" in name:
        raise ServerError(f"Invalid space name {name!r}. Use a user name or @GROUP.")
    below = f"spaces/{quote(name, safe='@')}/"
    if service := environment.get("VGD_HUB_SERVICE"):
        return ServerPlace(
            _with_slash(service) + below, environment.get("JUPYTERHUB_API_TOKEN", "")
        )
    if hub := _IN_HUB.match(environment.get("VGD_SERVER_URL", "")):
        token = environment.get("VGD_SERVER_TOKEN", "")
        return ServerPlace(f"{hub[1]}/services/vgd/{below}", token)
    raise ServerError(
        f"The space {name!r} requires a JupyterHub, but VGD_HUB_SERVICE is not set. Use a "
        "terminal or notebook in the hub, or set VGD_SERVER_URL to HUB/user/YOU/ and "
        "VGD_SERVER_TOKEN to a hub token."
    )


_IN_HUB = re.compile(r"(\w+://[^/]+.*?)/(?:user|services/vgd/spaces)/[^/]")


def local_servers() -> Iterator[LocalServer]:
    """Yield this user's running Jupyter servers, from their runtime files."""
    for info in _runtime_files("jpserver"):
        if info.get("url"):
            place = ServerPlace(_with_slash(str(info["url"])), str(info.get("token", "")))
            root = Path(str(info.get("root_dir", "/"))).resolve()
            yield LocalServer(info["pid"], place, root, lasts=PRIVATE not in info)


@contextlib.contextmanager
def announced(folder: Path) -> Iterator[None]:
    """Let clients know that this process starts a server for a folder, and restarts it."""
    from jupyter_core.paths import jupyter_runtime_dir

    pid = os.getpid()
    file = Path(jupyter_runtime_dir(), f"vgdserve-{pid}.json")
    with contextlib.suppress(OSError):  # the server reports that it cannot write there
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_private(file, json.dumps({"pid": pid, "root_dir": str(folder)}).encode())
    try:
        yield
    finally:
        if os.getpid() == pid:  # a forked child also leaves through this block
            with contextlib.suppress(OSError):
                file.unlink()


def is_announced(folder: Path) -> bool:
    """Return whether a running process has `announced` a server whose root contains a folder."""
    return any(folder.is_relative_to(info["root_dir"]) for info in _runtime_files("vgdserve"))


def _runtime_files(prefix: str) -> Iterator[dict[str, Any]]:
    """Yield the contents of this user's runtime files whose processes are running."""
    try:
        from jupyter_core.paths import jupyter_runtime_dir
    except ImportError:
        return
    for file in sorted(Path(jupyter_runtime_dir()).glob(f"{prefix}-*.json")):
        info = read_json_object(file)  # empty if the server has just ended, or is writing it
        if (pid := _number(str(info.get("pid", "")))) and pid_exists(pid):
            yield info | {"pid": pid}


def local_roots(url: str) -> Iterator[Path]:
    """Yield the root folder of each of this user's local servers that a URL may refer to."""
    for server in local_servers():
        if _port_and_path(server.place.url) == _port_and_path(url):
            yield server.root


def path_on_server(file: Path, url: str) -> str:
    """Return a file's path relative to a local server's root, if it is inside that root."""
    inside = (file.relative_to(root) for root in local_roots(url) if file.is_relative_to(root))
    return next(inside, file).as_posix()


def servers_with(folder: Path, servers: Iterable[LocalServer]) -> list[LocalServer]:
    """Return the servers whose root contains a folder: nearest first, private ones last."""
    having = [server for server in servers if folder.is_relative_to(server.root)]
    return sorted(having, key=lambda s: (len(s.root.parts), s.lasts), reverse=True)


def note_holder(folder: Path, place: ServerPlace | None) -> None:
    """Record which server owns a state folder; None removes the record."""
    file = folder / _HOLDER
    if place is None:
        file.unlink(missing_ok=True)
    else:
        write_private(file, json.dumps(asdict(place)).encode())


def place_of_holder(folder: Path) -> ServerPlace | None:
    """Return the server that is recorded as the owner of a state folder, if any."""
    info = read_json_object(folder / _HOLDER)
    return ServerPlace(str(info["url"]), str(info["token"])) if "url" in info else None


_HOLDER = "server.json"

PRIVATE = "vgd_private"
"""The runtime file key that marks a server that stops with its parent process."""


def _reachable(netloc: str) -> str:
    host, colon, port = netloc.rpartition(":")
    return f"127.0.0.1{colon}{port}" if host in ("0.0.0.0", "[::]", "") else netloc  # noqa: S104 - compared


def _port_and_path(url: str) -> tuple[int | None, str]:
    """Return port and path: a server names its host in many ways."""
    parts = urlsplit(url)
    return parts.port, parts.path


def _with_slash(url: str) -> str:
    return url if url.endswith("/") else url + "/"


def _number(text: str) -> int:
    return int(text) if text.isdecimal() else 0


def find_hub(environment: Mapping[str, str]) -> ServerPlace:
    """Return the endpoint for hub-wide calls about usage, limits and changes.

    Raises:
        ServerError: This process is not in a hub.
    """
    try:
        place = find_space(environment, "any")
    except ServerError:
        raise ServerError(
            "No JupyterHub was found. Use a terminal or notebook in the hub, change to the hub's "
            "folder, or set VGD_SERVER_URL to HUB/user/YOU/ and VGD_SERVER_TOKEN to a hub token."
        ) from None
    return ServerPlace(place.url.removesuffix("spaces/any/") + WHOLE_HUB, place.token)
