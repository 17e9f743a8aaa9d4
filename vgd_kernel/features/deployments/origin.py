"""A deployed flow's origin: its source file and the base folder of its relative paths.

Paths are POSIX strings. Those below the server's root folder are relative to it, so they stay
valid when the whole project is moved or restored elsewhere. Others are absolute.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import PurePath
from typing import Any, Self

ROOT = "."
"""The server's root folder; on a remote worker, that worker's working directory."""


@dataclass(frozen=True, slots=True)
class Origin:
    """The source and folder of a revision.

    Attributes:
        source: The flow file or notebook; empty when it is unknown.
        folder: Where relative paths start. Empty for a revision that names none: its paths start at
            the worker's working directory.
        renamed_from: Earlier names of ``folder``, which a remote worker's copy may still have.
        deployed_s: When the flow was deployed, in seconds since the epoch. It is stored only for a
            rollback, which has the time of the revision that it restores; orders always have it.
        by_guest: A guest of the space has deployed it, which narrows its sandbox.
        bundle: The hash of its locked packages and copied files, if it declares an environment.
        is_public: Its webhooks may be open to the network without a password.
        stable_ids: The stable ID of each node that has another ID now; see `shifted_ids`.
    """

    source: str = ""
    folder: str = ""
    renamed_from: tuple[str, ...] = ()
    deployed_s: float = 0.0
    by_guest: bool = False
    bundle: str = ""
    is_public: bool = False
    stable_ids: Mapping[str, str] = field(default_factory=dict, hash=False)

    def dated(self, created_s: float) -> Self:
        """Return the origin with `deployed_s`, given when its revision was created."""
        return replace(self, deployed_s=self.deployed_s or created_s)

    def after(self, previous: Origin) -> Self:
        """Return this origin for a revision that replaces one with another origin."""
        if self.folder and self.folder == previous.folder:
            return replace(self, renamed_from=previous.renamed_from)
        return self

    def moved(self, old: PurePath, new: PurePath, root: PurePath) -> Self:
        """Return the origin after a file or folder has moved; all arguments are absolute.

        When only the source moves, the folder stays, so that the deployment keeps its files.
        """

        def follow(path: str) -> str:
            if not path or not (root / path).is_relative_to(old):
                return path
            return stored_path(new / (root / path).relative_to(old), root)

        folder = follow(self.folder)
        names = dict.fromkeys(each for each in (self.folder, *self.renamed_from) if each != folder)
        return replace(self, source=follow(self.source), folder=folder, renamed_from=tuple(names))

    def runs_like(self, other: Origin) -> bool:
        """Return whether relative paths resolve the same way under both origins."""
        return self.folder == other.folder

    def to_json(self) -> dict[str, Any]:
        fields = {name: getattr(self, name) for name in self.__dataclass_fields__}
        return {name: value for name, value in fields.items() if value}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Self:
        return cls(
            data.get("source", ""),
            data.get("folder", ""),
            tuple(data.get("renamed_from", ())),
            data.get("deployed_s", 0.0),
            data.get("by_guest", False),
            data.get("bundle", ""),
            data.get("is_public", False),
            data.get("stable_ids", {}),
        )


def stored_path(path: PurePath, root: PurePath) -> str:
    """Return an absolute path as an `Origin` holds it."""
    return (path.relative_to(root) if path.is_relative_to(root) else path).as_posix()
