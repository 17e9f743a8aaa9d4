"""`Relation`: how the rows of a watched step relate to those of its inputs."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from vgd_kernel.features.tables.lineage.links import Link
from vgd_kernel.features.tables.watching.steps import Step

Name = Literal["source", "same", "chosen", "paired", "grouped", "reshaped", "appended", "unknown"]


class UnknownRelationError(Exception):
    """A rule does not apply. The message follows "because", and holds no value of the user's."""


@dataclass(frozen=True, slots=True)
class Relation:
    """The rows behind those of a step.

    Attributes:
        inputs: The steps that ``links`` lead to. One appears twice if it is joined with itself,
            and not at all if only a formula or a mask has read it.
        reason: Why a trace stops here, to follow "because".
        keys: For each input, the names of the columns that choose, match or group its rows.
        matches: For a merge on keys, the left and right row of every pair with equal keys.
        reads_other_rows: A row's values, or whether it stays, depend on rows besides its own.
    """

    name: Name
    inputs: Sequence[Step] = ()
    links: Sequence[Link] = ()
    reason: str = ""
    keys: Sequence[Sequence[str]] = ()
    matches: Sequence[Link] = ()
    reads_other_rows: bool = False


def require(is_true: object, reason: str = "its result is not what its arguments imply") -> None:
    """Give up on a relation unless something is true."""
    if not is_true:
        raise UnknownRelationError(reason)
