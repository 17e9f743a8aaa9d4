"""`Client` methods for a JupyterHub: spaces, shares, group files, usage and limits."""

from __future__ import annotations

import base64
import posixpath
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from vgd_kernel.features.hub.group_files import check_size
from vgd_kernel.features.jobs.client import JobCalls
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.services.base_client import Json, url_path
from vgd_kernel.services.server_discovery import local_servers, servers_with
from vgd_kernel.system.paths import relative_path

if TYPE_CHECKING:
    from vgd_kernel.features.hub.sharing import Kind, Level


class HubCalls(JobCalls):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def spaces(self) -> list[Json]:
        """Return the hub spaces that the user is a member of: ``{name, permissions}``."""
        return list(self._call("GET", "spaces")["spaces"])

    def shared_with_me(self) -> list[Json]:
        """Return what others share with the user or their groups, in all spaces."""
        return list(self._call("GET", "spaces")["shared"])

    def shares(self) -> list[Json]:
        """Return what this space shares: ``{id, kind, name, title, to, may, by, created}``."""
        return list(self._call("GET", "shares")["shares"])

    def share(self, kind: Kind, name: str, to: str, may: Level = "look") -> Json:
        """Share an item in this space, or change the recipient's access; return the share.

        Args:
            kind: ``report``, ``job``, ``deployment``, ``flow``, or ``page`` for all pages of a
                deployment.
            name: The job ID or name, the deployment name, or the flow path.
            to: A username or ``@GROUP``.
            may: ``look``, ``run`` or ``edit``; never more than the recipient's role allows.
        """
        if kind in ("report", "job"):
            name = self.find_job(name)["id"]
        return self._call("POST", "shares", json={"kind": kind, "name": name, "to": to, "may": may})

    def plain_secrets(self, kind: Kind, name: str, *, move: bool = False) -> list[Json]:
        """Return an item's likely secrets in plain text: ``{place, name, is_movable}``.

        With ``move``, first move those that are movable to the secret store.
        """
        item = self._item_query(kind, name)
        return list(self._call("POST" if move else "GET", "plain-secrets", params=item)["secrets"])

    def hidden_values(
        self, kind: Kind, name: str, *, release: Iterable[str] = (), hide: Iterable[str] = ()
    ) -> list[Json]:
        """Return the values in an item's code and fields that are hidden from viewers.

        Each is ``{id, place, name, value, is_stored, is_released}``; a secret's ``value`` is None.

        Args:
            release: The IDs of values to release first. They are shown throughout the space.
            hide: The IDs of released values to hide again first.
        """
        item, body = self._item_query(kind, name), {"release": list(release), "hide": list(hide)}
        if any(body.values()):
            return list(self._call("POST", "hidden-values", params=item, json=body)["values"])
        return list(self._call("GET", "hidden-values", params=item)["values"])

    def _item_query(self, kind: Kind, name: str) -> dict[str, str]:
        if kind in ("report", "job"):
            return {"kind": "job", "name": self.find_job(name)["id"]}
        return {"kind": "deployment" if kind == "page" else kind, "name": name}

    def confirm_shares(self, kind: Kind, name: str, to: str = "") -> list[Json]:
        """Let an item's unconfirmed shares show data and released values.

        Raises:
            FlowError: There is no such share.
        """
        shares = self._shares_of([kind], name, to)
        return [
            self._call("POST", url_path("shares", each["id"], "confirmation")) for each in shares
        ]

    def unshare(self, id: str) -> None:
        """Revoke a share by ID."""
        self._call("DELETE", url_path("shares", id))

    def withdraw(self, kinds: Iterable[Kind], name: str, to: str = "") -> list[Json]:
        """Revoke an item's shares for one recipient or for all, and return them.

        Raises:
            FlowError: There is no such share.
        """
        shares = self._shares_of(kinds, name, to)
        for share in shares:
            self.unshare(share["id"])
        return shares

    def _shares_of(self, kinds: Iterable[Kind], name: str, to: str) -> list[Json]:
        kinds = tuple(kinds)
        if "job" in kinds or "report" in kinds:
            name = self.find_job(name)["id"]
        shares = [s for s in self.shares() if s["kind"] in kinds and s["name"] == name]
        matches = [share for share in shares if to in ("", share["to"])]
        if not matches:
            receivers = ", ".join(share["to"] for share in shares) or "no one"
            raise FlowError(
                f"This {kinds[0]} is not shared with {to or 'anyone'} (shared with: {receivers}). "
                "See `vgd share list`."
            )
        return matches

    def files(self, folder: str = "") -> list[Json]:
        """Return the first 1,000 entries of a folder: ``{path, is_folder, size, modified}``."""
        return list(self._call("GET", "files", params={"folder": folder})["files"])

    def file(self, path: str) -> bytes:
        """Return the content of a file."""
        return base64.b64decode(self._call("GET", _file(path))["content"])

    def put_file(self, path: str, content: bytes) -> Json:
        """Save a file, overwriting any existing one."""
        check_size(path, len(content))
        return self._call("PUT", _file(path), json={"content": base64.b64encode(content).decode()})

    def remove_file(self, path: str) -> None:
        """Delete a file."""
        self._call("DELETE", _file(path))

    def bring(self, target: Path, files: Iterable[Path | str] = ()) -> str:
        """Copy a notebook or flow into this group's space, and return its path there.

        The file goes into a folder named after the user, so that colleagues' files are not
        overwritten by accident. The notebook's canvas changes are included.

        Args:
            target: A local file.
            files: Additional files or folders that it needs. Their relative paths are preserved.

        Raises:
            FlowError: A file is unreadable or too large, or would be outside the user's folder.
        """
        target = target.resolve()
        server = next(iter(servers_with(target.parent, local_servers())), None)
        below = target.relative_to(server.root if server else target.parent)
        user = str(self._call("GET", "me")["username"])
        contents = {target: read_file(target)}
        if target.suffix == ".ipynb":
            for canvas in target.parent.glob("*.canvas.json"):
                if canvas.name.removesuffix(".canvas.json").encode() in contents[target]:
                    contents[canvas] = read_file(canvas)
        for named in (Path(file).resolve() for file in files):
            contents |= {file: read_file(file) for file in _files_in(named)}
        paths = {
            file: _path_in_space(f"{user}/{below.as_posix()}", target, file) for file in contents
        }
        for file, content in contents.items():
            self.put_file(paths[file], self._with_own_secrets(content, file))
        return paths[target]

    def _with_own_secrets(self, content: bytes, file: Path) -> bytes:
        from vgd_kernel.features.deployments.own_secrets import with_own_secrets  # reads settings
        from vgd_kernel.services.secrets.secret_store import flow_in

        entries = flow_in(content, file)
        resolved = with_own_secrets(self, entries)
        return content if resolved == entries else FlowDocument(resolved).to_json().encode()

    def usage(self, during: str = "30 days") -> Json:
        """Return current and past resource usage: ``{first, last, rows, days}``."""
        return self._call("GET", "usage", params={"during": during})

    def limits(self) -> Json:
        """Return the limits set here and by the hub, each keyed by name: ``{limits, of_hub}``."""
        return self._call("GET", "limits")

    def set_limits(self, name: str, limits: Mapping[str, Any]) -> Json:
        """Set ``workers``, ``memory``, ``cpu``, ``jobs_at_once`` or ``disk``; None removes one."""
        return self._call("PUT", url_path("limits", name), json=dict(limits))

    def remove_limits(self, name: str) -> None:
        """Remove all limits for a name."""
        self._call("DELETE", url_path("limits", name))


def read_file(file: Path) -> bytes:
    """Read a local file for upload to a group's space.

    Raises:
        FlowError: It cannot be read, or is too large.
    """
    try:
        check_size(file.name, file.stat().st_size)
        return file.read_bytes()
    except OSError as error:
        raise FlowError(f"Cannot read {file}: {error.strerror}. Check the path.") from None


def _files_in(named: Path) -> list[Path]:
    if not named.is_dir():
        return [named]
    files = (file for file in sorted(named.rglob("*")) if file.is_file())
    return [f for f in files if not any(part[0] == "." for part in f.relative_to(named).parts)]


def _path_in_space(path: str, target: Path, file: Path) -> str:
    """Return a file's path in the space, preserving its position relative to the target."""
    way = relative_path(file, target.parent)
    place = posixpath.normpath(posixpath.join(posixpath.dirname(path), way))
    if place.partition("/")[0] != path.partition("/")[0]:
        raise FlowError(
            f"{file} is outside the folder of {target.name}. Move it into that folder or a "
            "subfolder."
        )
    return place


def _file(path: str) -> str:
    if {".", ".."} & set(path.split("/")):  # HTTP would shorten it to another route
        raise FlowError(
            f"The path {path!r} must not contain . or .. segments. Use a path such as "
            "data/sales.csv."
        )
    return f"files/{quote(path)}"
