"""The classify node: a switch whose rules a language model applies."""

from collections.abc import Mapping
from typing import Any, ClassVar, Self

from pydantic import Field

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.ai.nodes._exchange import ask_for_object
from vgd_kernel.features.ai.nodes._model_nodes import COLOR, IN_ORDER_FORM
from vgd_kernel.features.ai.nodes._turns import question_turn, system_turns
from vgd_kernel.features.ai.rows.chat_rows import ChatRows
from vgd_kernel.features.ai.rows.node import (
    INPUT_FORM,
    OPTIONS_FORM,
    PER_ROW,
    RowNode,
    answer_column_field,
)
from vgd_kernel.features.ai.rows.step import RowStep
from vgd_kernel.features.ai.step_totals import add_earlier_steps
from vgd_kernel.model import Context, Message, NodeSpec, OutputsFrom, Receive
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Item, checked
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.runtime.platform_context import platform


class Category(Item):
    """One category, and one output."""

    name: str = Field(default="", title="Name")
    description: str = Field(default="", title="Description")


class Classify(RowNode):
    """Uses a language model to classify messages, with one output per category.

    **Input**: the text in `payload`, and optionally `images`.

    **Output**: the same message on the output of its category, with the category's name in
    `category`, and tokens, cost and seconds in `usage`.

    **For each row of a table**: choose an input column, or write a prompt such as
    `{{title}}: {{body}}`. The node then has one output, and the table gains the columns `category`
    and `category_error`. Answers are cached on disk.

    The model has to choose, so add a category such as *other* for everything else. If the model
    names no category in two attempts, the message fails with the `msg.error.code` `no-json`. An
    answer that differs only in case from one category counts as that category.
    """

    spec = NodeSpec(
        type="classify",
        category="ai",
        color=COLOR,
        icon="switch",
        positional=("categories",),
        reaches="nothing",
        table_mode="per_row",
        outputs=OutputsFrom("categories", by="length"),
        keeps=True,
        modules=("langchain",),
        extra="ai",
        tags=("llm", "route", "label", "intent", "sentiment", "openai", "text classifier"),
        form={
            "model": hint("", ""),
            **INPUT_FORM,
            "categories": hint(),
            "system": hint(),
            "answer_column": hint(when=PER_ROW),
            **OPTIONS_FORM,
            **IN_ORDER_FORM,
        },
    )
    passes_once: ClassVar[bool] = True

    model: str = shared.model_field()
    categories: list[Category] = Field(
        default=[Category(name="question"), Category(name="other")], title="Categories"
    )
    system: str = shared.system_field()
    in_order: bool = shared.in_order_field(default=True)
    answer_column: str = answer_column_field("category")

    @checked
    def _check_categories(self) -> Self:
        self._names()
        return self

    def _names(self) -> list[str]:
        names = [category.name.strip() for category in self.categories]
        if len(names) < 2 or not all(names) or len(set(names)) < len(names):
            raise ValueError("two or more categories with unique names")
        return names

    @property
    def branch_names(self) -> list[str]:
        """The category of each output, for messages about unwired ones."""
        return [] if self.per_row else [category.name for category in self.categories]

    def answer_columns(self) -> Mapping[str, Mapping[str, Any]]:
        return {self.answer_column: {"type": "string"}}

    def start(self, ctx: Context) -> Receive:
        client = model_client(ctx, self.model)
        try:
            names = self._names()
        except ValueError as error:
            raise FlowError(f"Invalid categories; expected {error}.") from None
        schema = {
            "type": "object",
            "properties": {"category": {"type": "string", "enum": names}},
            "required": ["category"],
            "additionalProperties": False,
        }
        listed = (f"- {each.name}: {each.description}".rstrip(": ") for each in self.categories)
        task = "\n".join(["Classify the user's text as one of these categories:", *listed])
        instructions = system_turns(self.system, task)
        rows = RowStep(ctx, self, ChatRows(ctx, client, [self.system, task], schema))

        async def work(msg: Message) -> list[Message | None]:
            if self.asks_per_row(msg):
                if any(platform(ctx).wire_counts[1:]):
                    raise FlowError(
                        "A table that is classified row by row leaves by the first output, so the "
                        "others would get nothing. Use filter rows nodes after the first output."
                    )
                return [await rows.answer(msg)]
            rows.warn_of_whole_table(msg)
            turns = [*instructions, question_turn(msg)]
            value, reply = await ask_for_object(client, ctx, turns, schema)
            msg["category"] = value["category"]
            shared.report(ctx, msg, reply.usage, reply)
            add_earlier_steps(msg)
            return [msg if name == value["category"] else None for name in names]

        return shared.handler(ctx, client, work, in_order=self.in_order)
