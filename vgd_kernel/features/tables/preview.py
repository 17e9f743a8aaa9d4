"""What the form of a node shows of tables while a person edits it.

A node type that has a method ``preview`` (see `Previews`) gets a preview below its form, and its
fields may use the widgets that know the table (see `vgd_kernel.model.form.hint`). The steps before
it are previewed in turn, so nothing has to run first.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from vgd_kernel.model.errors import ExpressionError

if TYPE_CHECKING:
    import pandas as pd

PREVIEW_ROWS = 200_000
"""Most rows that a preview works on: a step on so many takes a few hundredths of a second."""


@dataclass(frozen=True, slots=True)
class Arrival:
    """What comes to a node by one wire.

    Attributes:
        node: Id of the sender; empty when only the message is known.
        name: The sender's name, or its label.
        msg: The message, not to be changed. After a previewed step: the first message that came to
            that step, with the step's result as ``payload``.
    """

    node: str
    name: str
    msg: Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Term:
    """A function or word of an expression, for completion.

    Attributes:
        name: What is inserted: ``round``.
        signature: How it is called: ``round(number, digits)``; empty for a word such as ``and``.
        help: One sentence.
    """

    name: str
    signature: str = ""
    help: str = ""


@dataclass(frozen=True, slots=True)
class Preview:
    """What a node would make of what arrives; without table and figure, that itself is shown.

    Attributes:
        table: The result, shown with a histogram over each column.
        figure: A Plotly figure as JSON data, shown in place of a table.
        ports: The payload of each output; by default the table, or else the figure, on the first.
        guesses: By field (``separator``, ``types.0.format``), what was guessed for an empty one.
        offers: By field, what can be chosen in it: the sheets of a workbook.
        notes: Warnings for the person, a sentence each.
        is_cut: Only the beginning was read, see `PREVIEW_ROWS`.
    """

    table: pd.DataFrame | None = None
    figure: Mapping[str, Any] | None = None
    ports: Sequence[Any] = ()
    guesses: Mapping[str, str] = field(default_factory=dict)
    offers: Mapping[str, Sequence[str]] = field(default_factory=dict)
    notes: Sequence[str] = ()
    is_cut: bool = False


class FieldError(ExpressionError):
    """Something is wrong with one field; the form says it there.

    Attributes:
        field: Its path in the config: ``rules.0.column``.
        span: First character of the wrong part of its text and the one behind it; None: all of it.
    """

    def __init__(self, text: str, *, field: str, span: tuple[int, int] | None = None) -> None:
        """Keep the text and its place."""
        super().__init__(text)
        self.field = field
        self.span = span


@runtime_checkable
class Previews(Protocol):
    """A node type whose work can be tried without a run.

    It may also have ``input_tables(arrivals) -> Mapping[str, DataFrame]``, the tables whose columns
    its fields offer, by the name in their hint ``table``. Without it, the name "" stands for the
    first table that arrives. ``terms: ClassVar[Sequence[Term]]`` is what its expressions complete.
    """

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the result; called in a thread, with the draft of a form as the config.

        It may read files, and writes nothing. Without wires, or when nothing is known of what they
        bring, there are no arrivals.

        Raises:
            FlowError: Shown below the form; a `FieldError` at its field.
        """
