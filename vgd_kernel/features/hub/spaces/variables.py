"""Filters the service's credentials out of the environment of a space."""

from collections.abc import Mapping
from pathlib import Path

VAULT = "VGD_VAULT_"

_OF_THE_SERVICE = frozenset({"VGD_MAIL_SERVER", "VGD_JOB_BROKER", "VGD_SPACE_VARIABLES"})


def relays_vault(variables: Mapping[str, str], root: Path | None) -> bool:
    """Return whether the service reads Vault for a space, given the space's folder if it has one.

    A token file in that folder is its owner's. The service does not open it: it may run as root,
    and the owner could replace the file with a link to another user's token.
    """
    return bool(variables.get(f"{VAULT}ADDRESS")) and not any(
        root is not None and (root / file).is_relative_to(root) for file in vault_files(variables)
    )


def vault_files(variables: Mapping[str, str]) -> list[Path]:
    """Return the files that hold the credentials for Vault."""
    return [
        Path(value)
        for name, value in variables.items()
        if value and name.startswith(VAULT) and name.endswith("_FILE") and "_CA_" not in name
    ]


def without_credentials(variables: Mapping[str, str], root: Path | None) -> dict[str, str]:
    """Return the variables that a process of a space may have.

    >>> without_credentials({"VGD_MAIL_SERVER": "smtp://a:b@c", "VGD_WORKERS": "1"}, None)
    {'VGD_WORKERS': '1'}
    """
    hides_vault = relays_vault(variables, root)
    return {
        name: value
        for name, value in variables.items()
        if name not in _OF_THE_SERVICE and not (hides_vault and name.startswith(VAULT))
    }
