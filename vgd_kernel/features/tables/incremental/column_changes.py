"""Describes how the columns of an increment differ from those that earlier ones delivered.

A change of the source's columns does not touch its rows' watermark column, so the rows that were
loaded before keep their old shape until the watermark is reset.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from vgd_kernel.features.tables.steps.table import quoted


@dataclass(frozen=True, slots=True)
class ColumnChanges:
    """The differences of one increment.

    Attributes:
        retyped: The earlier and the present type, by column.
    """

    missing: Sequence[str] = ()
    added: Sequence[str] = ()
    retyped: Mapping[str, tuple[str, str]] = field(default_factory=dict)

    def describe(self, reset_command: str) -> str:
        """Return the differences and their remedy, or an empty string if there are none."""
        sentences = []
        if self.missing:
            sentences.append(
                f"The source is missing {_columns(self.missing)}, which earlier runs delivered."
            )
        if self.added:
            sentences.append(
                f"The source has {_columns(self.added, 'new ')}, which the rows of earlier runs "
                "lack."
            )
        for name, (old, new) in self.retyped.items():
            sentences.append(
                f'The column "{name}" has changed from {old} to {new}, but the rows of earlier '
                "runs keep their old values."
            )
        if not sentences:
            return ""
        advice = "To load all rows again"
        if self.missing or self.retyped:
            advice = "Adjust the copy and the steps that use it. Then, to load all rows again"
        return f"{' '.join(sentences)} {advice}, run `{reset_command}`."


def _columns(names: Sequence[str], adjective: str = "") -> str:
    return f"the {adjective}{'columns' if names[1:] else 'column'} {quoted(names)}"
