"""Computes a user's permissions in a space, and names group spaces and role groups."""

from collections.abc import Collection

from vgd_kernel.model.rights import ROLES

GROUP = "@"
"""The prefix of a group space's name: ``@plant``."""

SHARED = "@shared"
"""The catalog, which everyone can view and the group ``shared`` maintains."""

ROLE_GROUPS = {role: f"vgd-{role}" for role in ROLES}
"""The groups of a hub that stand for a role; they have no space."""


def permissions_in(
    space: str, username: str, groups: Collection[str], own: frozenset[str]
) -> frozenset[str]:
    """Return a user's permissions in a space; with none, even its existence is hidden.

    ``own`` has the permissions of the user's roles.

    >>> permissions_in("ada", "ben", ["plant"], ROLES["operator"])
    frozenset()
    >>> permissions_in("@plant", "ben", ["plant"], ROLES["runner"]) == ROLES["runner"]
    True
    """
    if space.startswith(GROUP) and space.removeprefix(GROUP) in ROLE_GROUPS.values():
        return frozenset()
    is_owner = space == username and not username.startswith(GROUP)  # some hubs let one be "@plant"
    is_member = space.startswith(GROUP) and space.removeprefix(GROUP) in groups
    if is_owner or is_member or "spaces:change" in own:
        return own
    return own & ROLES["viewer"] if space == SHARED else frozenset()
