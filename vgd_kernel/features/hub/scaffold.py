"""Creates a hub's folder for ``vgd hub init``."""

import socket
from collections.abc import Iterator
from importlib.resources import files
from itertools import islice
from pathlib import Path
from string import Template
from typing import Literal
from urllib.parse import urlsplit

from vgd_kernel.features.hub.accounts import check_access, spaces_account
from vgd_kernel.features.hub.folder import TOKENS, HubFolder
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.guide import guide_folder
from vgd_kernel.services.guide_copy import guide_copy
from vgd_kernel.system.files import write_private
from vgd_kernel.system.host import is_root

LAST_PORT = 65535


def create_hub(
    path: Path, address: str, accounts: Literal["system", "one"], account_of_spaces: str
) -> HubFolder:
    """Write the configuration, keys and guide, preserving existing users and spaces.

    Args:
        address: The hub's public address. Its other ports are the next free ones.
        accounts: See `HubSettings.hub_accounts`.
        account_of_spaces: The system account to create for group spaces.

    Raises:
        PlatformError: A configuration exists already, or users' servers would not start.
    """
    folder = HubFolder(path.resolve())
    settings_file = folder.path / "vgd.toml"
    for file in (folder.config, settings_file):
        if file.exists():
            raise PlatformError(
                f"{file} already exists. Move it away (the folder's users, spaces and home "
                "directories are preserved), or choose another folder."
            )
    if accounts == "system" and not is_root():
        raise PlatformError(
            "System accounts require the hub to run as root. Run this with sudo, or run everyone "
            "as you: --accounts one"
        )
    api, proxy, service = islice(_free_ports(urlsplit(address).port or 0), 3)
    try:
        folder.path.mkdir(parents=True, exist_ok=True)
        if accounts == "system":
            folder.path.chmod(0o755)
            check_access(spaces_account(account_of_spaces), folder.path)
            spaces = f'spaces_account = "{account_of_spaces}"  # runs the spaces of groups'
        else:
            folder.path.chmod(0o700)
            spaces = 'spaces_files = "homes/{name}"'
            if is_root():
                spaces += '\nspaces_account = "root"'
        folder.keys.mkdir(mode=0o700, exist_ok=True)
        for name in TOKENS:
            folder.renew(name)
        if accounts == "one":
            folder.renew("password")
        folder.database.touch()
        folder.database.chmod(0o600)  # JupyterHub would leave it open to all accounts
        _copy_guide(folder.path / "guide")
        template = Template(files(__package__).joinpath("vgd.toml.in").read_text("utf-8"))
        text = template.substitute(
            address=address, api=api, proxy=proxy, service=service, accounts=accounts, spaces=spaces
        )
        write_private(settings_file, text.encode())
        example = guide_folder() / "5_administration/hub" / folder.config.name
        write_private(folder.config, example.read_bytes())
    except OSError as error:
        raise PlatformError(
            f"Cannot write to {error.filename or folder.path}: {error.strerror}. Choose a "
            "writable folder."
        ) from None
    return folder


def is_free(host: str, port: int) -> bool:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        socket.create_server((host, port), family=family).close()
    except OSError:
        return False
    return True


def _free_ports(public: int) -> Iterator[int]:
    first = public + 1 if 1024 <= public < LAST_PORT - 100 else 8001
    return (port for port in range(first, LAST_PORT) if is_free("127.0.0.1", port))


def _copy_guide(target: Path) -> None:
    for name, data in guide_copy().items():
        if not (target / name).exists():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            (target / name).write_bytes(data)
