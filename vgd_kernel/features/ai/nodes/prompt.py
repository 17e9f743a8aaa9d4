"""The prompt node: writes the question for a model from a message."""

from typing import Any, ClassVar, Self

from vgd_kernel.features.ai.nodes._model_nodes import COLOR, is_whole
from vgd_kernel.features.ai.nodes._turns import as_text, is_untrusted
from vgd_kernel.features.ai.rows.columns import column_names, is_table, table_of
from vgd_kernel.features.ai.rows.prompts import context_values, required_names
from vgd_kernel.features.tables.preview import ROW_PROMPT
from vgd_kernel.model import UNDEFINED, Context, Message, Node, NodeSpec, Receive, code_field
from vgd_kernel.model.errors import ExpressionError, FlowError, explained
from vgd_kernel.model.fields import checked, field
from vgd_kernel.toolkit.js.mustache import compile_template


class Prompt(Node):
    """Builds the prompt for a *chat*, *agent* or *structured output* node from a template.

    `{{payload}}`, `{{customer.name}}`, `{{flow.tone}}` and `{{global.tone}}` insert values;
    `{{#payload}}- {{text}}{{/payload}}` repeats for each item of a list. Unlike in a *template*
    node, nothing is escaped, objects and tables are written as JSON, and a missing value is an
    error. Write `{{#note}}{{note}}{{/note}}` for a value that may be missing.

    **Output**: the same message with the question in `payload`, and the instructions, if there are
    any, in `system`.

    If `payload` is a table and placeholders name its columns, the table is passed on, and the next
    *chat*, *classify*, *structured output* or *embed* node asks about each row. Select **For each
    row of a table** in *classify*, so that it has a single output. If all placeholders are
    properties of the message, such as `topic`, it makes a single prompt instead.
    """

    spec = NodeSpec(
        type="prompt",
        roles=("writes prompts",),
        category="ai",
        color=COLOR,
        icon="template",
        reaches="nothing",
        gives={"payload": ("string",)},
        keeps=True,
        tags=("llm", "template", "system", "mustache"),
    )
    passes_once: ClassVar[bool] = True

    template: str = code_field("{{payload}}", title="Question", language="mustache")
    system: str = code_field(title="Instructions", language="mustache")

    @checked
    def _check_templates(self) -> Self:
        try:
            for text in (self.template, self.system):
                compile_template(text, lambda name: UNDEFINED)
        except ExpressionError as error:
            raise ValueError(explained(error)) from None
        return self

    @property
    def may_name_columns(self) -> bool:
        """Whether a table could be passed on for the next node to ask about each row."""
        names = {*required_names(self.template), *required_names(self.system)}
        return any(name.partition(".")[0] not in ("payload", "flow", "global") for name in names)

    def start(self, ctx: Context) -> Receive:
        look_up = context_values(ctx)
        with field(ctx, "template"):
            question = compile_template(self.template, look_up, write=_write)
        with field(ctx, "system"):
            system = compile_template(self.system, look_up, write=_write)
        names = {*required_names(self.template), *required_names(self.system)}

        def receive(msg: Message) -> None:
            if not is_whole(msg):
                return
            if _names_columns(names, msg):
                msg[ROW_PROMPT] = {"template": self.template, "system": self.system}
                ctx.send(msg)
                return
            written = {"system": system(msg)} if self.system.strip() else {}
            marks = {"untrusted": True} if is_untrusted(msg) else {}
            msg.update(written | marks, payload=question(msg))
            ctx.send(msg)

        return receive


def _names_columns(names: set[str], msg: Message) -> bool:
    """Return whether a placeholder that the message lacks is a column of its table."""
    unknown = {name for name in names if name.partition(".")[0] not in msg}
    if not unknown or not is_table(msg.get("payload")):
        return False
    return not unknown.isdisjoint(column_names(table_of(msg)))


def _write(name: str, value: Any) -> str:
    if value is UNDEFINED:
        raise FlowError(
            f'The prompt uses "{name}", which is not in the message. Set it upstream, or check '
            "the spelling."
        )
    return as_text(value)
