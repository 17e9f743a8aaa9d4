"""The structured output node: asks a model for an object that matches a schema."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, ClassVar, Self

from pydantic import Field

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.ai.nodes._exchange import ask_for_object
from vgd_kernel.features.ai.nodes._model_nodes import COLOR, IN_ORDER_FORM
from vgd_kernel.features.ai.nodes._turns import is_untrusted, question_turn, system_turns
from vgd_kernel.features.ai.nodes._validators import Validators
from vgd_kernel.features.ai.rows.chat_rows import ChatRows
from vgd_kernel.features.ai.rows.node import (
    INPUT_FORM,
    OPTIONS_FORM,
    PER_ROW,
    RowNode,
)
from vgd_kernel.features.ai.rows.step import RowStep
from vgd_kernel.features.ai.step_totals import add_earlier_steps
from vgd_kernel.model import Context, Message, NodeSpec, Receive, code_field, text_field
from vgd_kernel.model.errors import ExpressionError, FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.function._python_node import PythonCodeNode
from vgd_kernel.nodes.function._python_work import bound_to_loop
from vgd_kernel.system.json_schema import parse_schema
from vgd_kernel.toolkit.llm.class_validators import ANSWER_CLASS
from vgd_kernel.toolkit.llm.schemas import (
    Property,
    check_rows,
    object_schema,
    property_schemas,
    rows_form,
)
from vgd_kernel.toolkit.security.confinement import sandbox_field


class StructuredOutput(RowNode, PythonCodeNode):
    """Uses a language model to extract the properties of an object, for example from an email.

    **Input**: as for a *chat* node: `payload`, and optionally `images` and `system`.

    **Output**: the object in `payload`, checked against the properties; tokens, cost and seconds in
    `usage`. For nested objects, write a **JSON Schema** instead of rows. A property that is not
    required may be missing or `null`.

    **For each row of a table**: choose an input column, or write a prompt such as
    `{{title}}: {{body}}`. The table gains a typed column for each property, and `error`. Answers
    are cached on disk.

    If the answer is invalid, the model receives the validation error and is asked once more. After
    that the message fails with the `msg.error.code` `no-json`. A choice may differ in case.
    Anthropic and Bedrock cannot enforce a dictionary or a value of any type, so they get such a
    schema only in the prompt.

    **Validators**: if a Python class has validators, the node stores the class's code, and runs
    them and its default factories on each answer, including cached ones. With `validate=False`,
    only the JSON Schema applies. A `ValueError` rejects the answer, and any other exception stops
    the step. Files, imports, packages and the **sandbox** work as in the *python* node.
    """

    spec = NodeSpec(
        type="structured output",
        category="ai",
        color=COLOR,
        icon="table",
        positional=("properties",),
        reaches="nothing",
        roles=("python code",),
        table_mode="per_row",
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
            **INPUT_FORM,
            "properties": hint(),
            **rows_form("properties"),
            "system": hint(),
            "prefix": hint(when=PER_ROW),
            **OPTIONS_FORM,
            "json_schema": hint(section="Advanced"),
            "code": hint(section="Advanced"),
            "sandbox": hint(section="Advanced"),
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
    prefix: str = text_field(title="Column prefix", description="For the names of the new columns.")
    code: str = code_field(
        title="Validators",
        language="python",
        description=f"Code that assigns a Pydantic class to the variable {ANSWER_CLASS}.",
    )
    sandbox: str = sandbox_field()

    @checked
    def _check_schema(self) -> Self:
        self._schema()
        return self

    @checked
    def _check_validators(self) -> Self:
        if not self.code.strip():
            if self.sandbox:
                raise ValueError("sandbox: It has no effect without validators. Clear it.")
            return self
        if ANSWER_CLASS not in self.code:
            raise ValueError(f"code: Name the class in a last line: {ANSWER_CLASS} = MyClass")
        with suppress(ExpressionError):  # a syntax error, which is reported for the field
            if name := bound_to_loop(self.code, "thread"):
                raise ValueError(f"code: Validators run in a thread, so they cannot use {name}.")
        return self

    def _schema(self) -> dict[str, Any]:
        if self.json_schema.strip():
            return parse_schema(self.json_schema)
        if not self.properties:
            raise ValueError("at least one property, or a JSON Schema")
        check_rows(self.properties)
        return object_schema(self.properties)

    def answer_columns(self) -> Mapping[str, Mapping[str, Any]]:
        properties = property_schemas(self._schema())
        if not properties:
            raise FlowError('The JSON Schema has no "properties" that could be columns. Add them.')
        return {self.prefix + name: schema for name, schema in properties.items()}

    def error_column_name(self) -> str:
        return self.error_column or f"{self.prefix}error"

    def start(self, ctx: Context) -> Receive:
        client = model_client(ctx, self.model)
        try:
            schema = self._schema()
        except ValueError as error:
            raise FlowError(f"The output format is not defined; expected {error}.") from None
        validators = Validators(ctx, self, schema) if self.code.strip() else None
        model = ChatRows(ctx, client, [self.system], schema, validators)
        rows = RowStep(ctx, self, model, model.revalidate)

        async def work(msg: Message) -> Message:
            if self.asks_per_row(msg):
                return await rows.answer(msg)
            rows.warn_of_whole_table(msg)
            turns = [*system_turns(self.system, msg.get("system")), question_turn(msg)]
            value, reply = await ask_for_object(client, ctx, turns, schema, validators=validators)
            if is_untrusted(msg):
                msg["untrusted"] = True
            shared.replace_question(msg, value)
            shared.report(ctx, msg, reply.usage, reply)
            return add_earlier_steps(msg)

        return shared.handler(ctx, client, work, in_order=self.in_order)
