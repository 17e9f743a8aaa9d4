"""`Move` computes the new paths and glob patterns after a file or folder is renamed.

The submodule `notebook_nodes` applies it to flows.
"""

import glob
from dataclasses import dataclass
from pathlib import Path

from vgd_kernel.system.paths import relative_path


@dataclass(frozen=True, slots=True)
class Move:
    """Maps paths and glob patterns across a rename; no I/O.

    A file or folder that was renamed or moved.

    Both paths are absolute, with symbolic links resolved in all but their last part: renaming a
    link does not move what it points to.
    """

    old: Path
    new: Path

    def apply(self, path: Path) -> Path:
        """Return where an absolute path is after the move.

        >>> move = Move(Path("/a/data"), Path("/a/input"))
        >>> [move.apply(Path(each)).as_posix() for each in ("/a/data/t.csv", "/a/data2/t.csv")]
        ['/a/input/t.csv', '/a/data2/t.csv']
        """
        return self.new / path.relative_to(self.old) if path.is_relative_to(self.old) else path

    def reversed(self) -> Move:
        return Move(self.new, self.old)

    def apply_below(self, root: Path, path: str) -> str:
        """Do the same as `apply` for a path that is relative to a folder; empty stays empty."""
        before = root / path
        after = self.apply(before)
        return path if not path or after == before else relative(after, root)

    def apply_to_pattern(self, root: Path, pattern: str) -> str:
        """Return a glob pattern that matches the same files after the move.

        It changes only if it names the moved file or folder without a wildcard.

        >>> Move(Path("/a/in"), Path("/a/in [old]")).apply_to_pattern(Path("/a"), "in/*.csv")
        'in [[]old]/*.csv'
        >>> Move(Path("/a/x.csv"), Path("/a/y.csv")).apply_to_pattern(Path("/a"), "*.csv")
        '*.csv'
        """
        if not (root in self.old.parents and root in self.new.parents):
            return pattern
        old, new = (Path(glob.escape(relative(each, root))) for each in (self.old, self.new))
        if not Path(pattern).is_relative_to(old):
            return pattern
        return (new / Path(pattern).relative_to(old)).as_posix()


def relative(path: Path, folder: Path) -> str:
    """Return a path relative to a folder, with forward slashes and ``..`` where needed."""
    return relative_path(path, folder)
