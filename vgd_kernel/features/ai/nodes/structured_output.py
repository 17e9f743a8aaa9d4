"""The structured output node: asks a model for an object that matches a schema."""

from __future__ import annotations

from typing import Any, ClassVar, Self

from pydantic import Field

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.ai.nodes._exchange import ask_for_object
from vgd_kernel.features.ai.nodes._model_nodes import COLOR, IN_ORDER_FORM
from vgd_kernel.features.ai.nodes._turns import is_untrusted, question_turn, system_turns
from vgd_kernel.features.ai.step_totals import add_earlier_steps
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, code_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.system.json_schema import parse_schema
from vgd_kernel.toolkit.llm.schemas import Property, check_rows, object_schema, rows_form


class StructuredOutput(Node):
    """Uses a language model to extract the properties of an object, for example from an email.

    **Input**: as for a *chat* node: `payload`, and optionally `images` and `system`.

    **Output**: the object in `payload`, checked against the properties; tokens, cost and seconds in
    `usage`. For nested objects, write a **JSON Schema** instead of rows. A property that is not
    required may be missing or `null`.

    If the answer is invalid, the model receives the validation error and is asked once more. After
    that the message fails with the `msg.error.code` `no-json`.
    """

    spec = NodeSpec(
        type="structured output",
        category="ai",
        color=COLOR,
        icon="table",
        positional=("properties",),
        reaches="nothing",
        gives={"payload": ("object",)},
        modules=("langchain",),
        extra="ai",
        tags=(
            "llm",
            "json",
            "schema",
            "extract",
            "openai",
            "information extractor",
            "output parser",
        ),
        form={
            "model": hint("", ""),
            "properties": hint(),
            **rows_form("properties"),
            "system": hint(),
            "json_schema": hint(section="Advanced"),
            **IN_ORDER_FORM,
        },
    )
    passes_once: ClassVar[bool] = True

    model: str = shared.model_field()
    system: str = shared.system_field()
    properties: list[Property] = Field(default=[Property(name="summary")], title="Properties")
    json_schema: str = code_field(
        title="JSON Schema", language="json", description="Overrides the properties."
    )
    in_order: bool = shared.in_order_field(default=True)

    @checked
    def _check_schema(self) -> Self:
        self._schema()
        return self

    def _schema(self) -> dict[str, Any]:
        if self.json_schema.strip():
            return parse_schema(self.json_schema)
        if not self.properties:
            raise ValueError("at least one property, or a JSON Schema")
        check_rows(self.properties)
        return object_schema(self.properties)

    def start(self, ctx: Context) -> Receive:
        client = model_client(ctx, self.model)
        try:
            schema = self._schema()
        except ValueError as error:
            raise FlowError(f"The output format is not defined; expected {error}.") from None

        async def work(msg: Message) -> Message:
            turns = [*system_turns(self.system, msg.get("system")), question_turn(msg)]
            value, reply = await ask_for_object(client, ctx, turns, schema)
            if is_untrusted(msg):
                msg["untrusted"] = True
            shared.replace_question(msg, value)
            shared.report(ctx, msg, reply.usage, reply)
            return add_earlier_steps(msg)

        return shared.handler(ctx, client, work, in_order=self.in_order)
