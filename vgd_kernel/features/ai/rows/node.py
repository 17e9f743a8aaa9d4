"""`RowNode`: the base class of the model nodes that can work row by row."""

from collections.abc import Mapping, Sequence
from typing import Any, Self

from pydantic import Field

from vgd_kernel.features.ai.rows.columns import check_new_columns, table_of, with_answers
from vgd_kernel.features.ai.rows.model import Answer
from vgd_kernel.features.ai.rows.prompts import RowPrompts
from vgd_kernel.features.tables.preview import ROW_PROMPT, Arrival, Preview
from vgd_kernel.model import UNDEFINED, Node, code_field, text_field
from vgd_kernel.model.errors import ExpressionError, FlowError, explained
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import Form, hint
from vgd_kernel.toolkit.js.mustache import tokenize

PER_ROW = {"per_row": [True]}
PER_MESSAGE = {"per_row": [False]}

INPUT_FORM: Form = {
    "per_row": hint(),
    "column": hint(widget="column", when=PER_ROW, empty="use the prompt"),
    "prompt": hint(when=PER_ROW),
}
OPTIONS_FORM: Form = {
    name: hint(when=PER_ROW, section="Failures and cache")
    for name in ("error_column", "max_failed", "cache")
}


def answer_column_field(default: str) -> Any:
    return text_field(default, title="Answer column", min_length=1)


class RowNode(Node):
    """A node that asks a model about a message, or about each row of its table."""

    per_row: bool = Field(
        default=False,
        title="For each row of a table",
        description="Ask about each row separately, and add the answers as columns.",
    )
    column: str = text_field(title="Input column", description="The text that the model reads.")
    prompt: str = code_field(
        title="Prompt for each row",
        language="mustache",
        description="Instead of one column: text with columns in it, as in {{title}}: {{body}}.",
    )
    error_column: str = text_field(
        title="Error column",
        description="Says why a row has no answer. Empty: named automatically.",
    )
    max_failed: float = Field(
        default=0.1,
        ge=0,
        le=1,
        title="Allowed share of failed rows",
        description="From 0 to 1. If more rows fail, the step fails.",
    )
    cache: bool = Field(
        default=True,
        title="Cache answers on disk",
        description="A later run asks only about new, changed and failed rows.",
    )

    @checked
    def _check_prompt(self) -> Self:
        if self.column and self.prompt.strip():
            raise ValueError(
                "A row's input is either a column or a prompt. Remove the column, and write "
                f"{{{{{self.column}}}}} in the prompt."
            )
        try:
            list(tokenize(self.prompt))
        except ExpressionError as error:
            raise ValueError(f"prompt: {explained(error)}") from None
        return self

    def answer_columns(self) -> Mapping[str, Mapping[str, Any]]:
        """Return the JSON Schema of each column that the answers fill, by its name."""
        raise NotImplementedError

    def error_column_name(self) -> str:
        return self.error_column or f"{next(iter(self.answer_columns()))}_error"

    def asks_per_row(self, msg: Mapping[str, Any]) -> bool:
        return self.per_row or ROW_PROMPT in msg

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the input with empty answer columns. A preview never asks the model."""
        from vgd_kernel.features.tables.steps.frames import to_frame

        if not self.per_row or not arrivals:
            raise FlowError("Only a node that works on the rows of a table has a preview.")
        msg = arrivals[0].msg
        table = to_frame(table_of(msg))
        check_new_columns(self, table)
        list(RowPrompts(self, msg, table.head(), _any_context_value))  # to report a wrong name
        return Preview(table=to_frame(with_answers(self, table, [Answer()] * len(table))))


def _any_context_value(name: str) -> Any:
    """Accept every context variable, because only a run has them."""
    return "" if name.startswith(("flow.", "global.")) else UNDEFINED
