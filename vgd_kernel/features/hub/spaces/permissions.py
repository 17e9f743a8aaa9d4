"""Computes a user's permissions in a space, and names group spaces and role groups."""

from collections.abc import Collection

from vgd_kernel.model.rights import ROLES

GROUP = "@"
"""The prefix of a group space's name: ``@plant``."""

SHARED = "@shared"
"""The catalog, which everyone can view and the group ``shared`` maintains."""

ROLE_GROUPS = {role: f"vgd-{role}" for role in ROLES}
"""The groups of a hub that stand for a role; they have no space."""


def space_of_group(group: str) -> str:
    """Return the name of a group's space. Keycloak names groups by their paths.

    >>> space_of_group("lab"), space_of_group("/lab"), space_of_group("/lab/night")
    ('@lab', '@lab', '@lab:night')
    """
    if group.startswith("/") and ":" not in group:  # /lab:night must not get into /lab/night
        return GROUP + group[1:].replace("/", ":")
    return GROUP + group


def groups_of_space(space: str) -> tuple[str, str]:
    """Return the two names that the group of a space can have: a plain name and a path."""
    name = space.removeprefix(GROUP)
    return name, "/" + name.replace(":", "/")


def is_member(space: str, groups: Collection[str]) -> bool:
    """Return whether a space belongs to one of a user's groups."""
    return any(space_of_group(group) == space for group in groups)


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
    if is_owner or is_member(space, groups) or "spaces:change" in own:
        return own
    return own & ROLES["viewer"] if space == SHARED else frozenset()
