"""Creates this machine's certificate authority, and its identity as the server."""

import re
import socket
from pathlib import Path

from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.identity import KEY, Identity
from vgd_kernel.settings import Settings, identity_folder, security_folder
from vgd_kernel.toolkit.net.loopback import is_loopback

_AUTOMATIC = "automatic"
"""This file marks an authority that a space has created, until `initialize` takes it over."""


def initialize(settings: Settings, domain: str) -> Identity:
    """Create the authority and the server's identity, or take over those that a space created.

    Raises:
        PlatformError: An authority already exists, or the folder cannot be written.
    """
    folder = authority_folder(settings)
    marker = folder / _AUTOMATIC
    if marker.exists() and (identity := Identity(identity_folder(settings))).peer.domain == domain:
        marker.unlink()
        return identity
    return _issue_to_server(Authority.create(folder, domain=domain), settings)


def secure_space(settings: Settings) -> None:
    """Give a hub's space, or a server that cannot check accounts, an identity unless it has one.

    Without one, its scheduler and workers would run code for anyone who can connect to loopback,
    which is every other user of the machine.

    Raises:
        PlatformError: The folder cannot be written.
    """
    if (identity_folder(settings) / KEY).exists():
        return
    folder = authority_folder(settings)
    if (folder / KEY).exists():
        _issue_to_server(Authority(folder), settings)
    else:
        _issue_to_server(Authority.create(folder), settings)
        (folder / _AUTOMATIC).touch()


def is_local_only(settings: Settings) -> bool:
    """Return whether the authority only secures a space's own cluster, and admits no machines.

    Such a space stays out of the mesh and opens no join port, even if the hub's settings ask that
    of all spaces: they are meant for those that an admin has prepared, each with its own ports.
    """
    is_automatic = (authority_folder(settings) / _AUTOMATIC).exists()
    return is_automatic and is_loopback(settings.cluster.listen)


def authority_folder(settings: Settings) -> Path:
    return security_folder(settings) / "authority"


def _issue_to_server(authority: Authority, settings: Settings) -> Identity:
    name = re.sub(r"[^A-Za-z0-9._-]", "-", socket.gethostname()).strip("-._")[:63] or "server"
    return authority.issue(name, "server", identity_folder(settings))
