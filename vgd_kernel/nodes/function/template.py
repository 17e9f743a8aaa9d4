"""The template node: renders a Mustache template with values from the message."""

import re
import string
from collections.abc import Callable, Mapping
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    ByField,
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    code_field,
    hidden_field,
    typed_field,
)
from vgd_kernel.model.context import DEFAULT_STORE
from vgd_kernel.model.errors import ExpressionError, ThrownError, explained
from vgd_kernel.model.fields import AnyChoice, Text, check_input, checked, has_environment
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import MARKDOWN
from vgd_kernel.toolkit.js.libraries import yaml_reader
from vgd_kernel.toolkit.js.mustache import LookUp, compile_template, tokenize
from vgd_kernel.toolkit.js.values import to_text, truthy, type_name
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.typed_inputs import (
    Put,
    compile_target,
    environment_text,
    is_plain_property,
    parse_json,
    raising,
)

_CONTEXT = re.compile(r"(flow|global)(\[(\w+)\])?\.(.+)")

_MARKUP = re.compile(rf"[{re.escape(string.punctuation)}\t\n\r]|^ | $")

Render = Callable[[Message], Any]


class Template(Node):
    """Renders a Mustache template and stores the result in a property.

    `{{payload}}` inserts a property of the message with HTML characters escaped, `{{{payload}}}`
    without escaping. `{{#list}}…{{/list}}` is repeated for each item of a list, or shown if a value
    is true; `{{^list}}…{{/list}}` is shown if the value is empty or false. `{{flow.name}}`,
    `{{global.name}}`, `{{flow[store].name}}` and `{{env.NAME}}` read the contexts and the
    environment.

    **Input**: any message. If the node has no template, `msg.template` is used.

    **Output**: the message with the property set to the rendered text, optionally parsed as JSON or
    YAML. A *catch* node can handle parse errors.
    """

    spec = NodeSpec(
        type="template",
        category="function",
        color="#F3B567",
        icon="template",
        reaches="nothing",
        shares="nothing",
        forwards=True,
        gives={"=field": ByField("output", {"str": ("string",)})},
        keeps=True,
        tags=("mustache", "text", "format", "html"),
        form={
            "field": hint("Output property"),
            "format": hint(
                "Highlight",
                "",
                widget="choice",
                labels={
                    "handlebars": "Mustache",
                    "html": "HTML",
                    "json": "JSON",
                    "javascript": "JavaScript",
                    "css": "CSS",
                    "markdown": "Markdown",
                    "python": "Python",
                    "sql": "SQL",
                    "yaml": "YAML",
                    "text": "none",
                },
            ),
            "template": hint(language="=format", complete="mustache"),
            "syntax": hint(
                "Format", labels={"mustache": "Mustache template", "plain": "Plain text"}
            ),
            "output": hint(
                "Output as",
                "",
                labels={"str": "Plain text", "json": "Parsed JSON", "yaml": "Parsed YAML"},
            ),
        },
    )
    shows_empty_name: ClassVar[bool] = True
    absent: ClassVar[Mapping[str, Any]] = {"template": ""}

    field: Text = typed_field(
        "payload", title="Property", type_field="fieldType", types=("msg", "flow", "global")
    )
    fieldType: Annotated[Literal["msg", "flow", "global"], AnyChoice] = hidden_field("msg")  # noqa: N815 - Node-RED's name
    format: Text = hidden_field("handlebars")
    syntax: Annotated[Literal["mustache", "plain"], AnyChoice] = Field(
        default="mustache", title="Syntax"
    )
    template: Text = code_field(
        "This is the payload: {{payload}} !", title="Template", language="mustache"
    )
    output: Literal["str", "json", "yaml"] = Field(
        default="str", title="Output", description="How the text is parsed."
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the empty fields of older flows, so that the defaults apply."""
        optional = ("field", "fieldType", "syntax", "output")
        return {key: value for key, value in raw.items() if value or key not in optional}

    @checked
    def _check(self) -> Template:
        check_input(self.field, self.fieldType, what="field")
        if self.syntax == "mustache" and not has_environment(self.template):
            try:
                compile_template(self.template, lambda name: UNDEFINED)
            except ExpressionError as error:
                raise ValueError(f"template: {explained(error)}") from None
        return self

    @property
    def sees_only_message(self) -> bool:
        contexts = "flow" in self.template or "global" in self.template
        return self.fieldType == "msg" and bool(self.template) and not contexts

    def starts_late(self) -> bool:
        return True

    @property
    def passes_once(self) -> bool:
        return self.fieldType == "msg"

    def start(self, ctx: Context) -> Receive:
        read, put, send = self._reader(ctx), self._putter(ctx), ctx.send
        own = self.template != ""
        json, plain = self.output == "json", self.syntax != "mustache"
        render = renderer(self.template, ctx, json=json, plain=plain)
        plainly = own and self.output == "str" and self.fieldType == "msg"
        inner = platform(ctx)

        def note_markdown(msg: Message, template: Any, text: Any) -> None:
            if not plain and self.output == "str" and isinstance(template, str):
                escaped = _markdown(template, msg, ctx)
                if escaped != text:
                    msg[MARKDOWN] = {text: escaped}

        if plainly and is_plain_property(self.field):
            field = self.field

            def receive_text(msg: Message) -> None:
                text = render(msg)
                if inner.feeds_markdown:
                    note_markdown(msg, self.template, text)
                msg[field] = text
                send(msg)

            return receive_text
        if plainly:
            store = plain_errors(compile_target(self.field, "msg", ctx))

            def receive_text_deep(msg: Message) -> None:
                text = render(msg)
                if inner.feeds_markdown:
                    note_markdown(msg, self.template, text)
                store(msg, text)
                send(msg)

            return receive_text_deep

        def receive(msg: Message) -> None:
            if own or "template" not in msg:
                text = render(msg)
            else:
                text = renderer(msg["template"], ctx, json=json, plain=plain)(msg)
            if inner.feeds_markdown:
                note_markdown(msg, self.template or msg.get("template"), text)
            if put(msg, read(text)):
                send(msg)

        return receive

    def _reader(self, ctx: Context) -> Callable[[Any], Any]:
        parse = {"json": parse_json, "yaml": yaml_reader(ctx)}.get(self.output)
        return plain_errors(parse) if parse else lambda text: text

    def _putter(self, ctx: Context) -> Put:
        """Return a setter that returns whether to send the message."""
        put = compile_target(self.field, self.fieldType, ctx)
        if self.fieldType == "msg":
            put = plain_errors(put)
        is_valid = self.fieldType in ("msg", "flow", "global")  # Node-RED drops it otherwise
        return lambda msg, value: (put(msg, value) or True) if is_valid else False


def renderer(template: Any, ctx: Context, *, json: bool, plain: bool) -> Render:
    """Return a function that renders a template. An invalid template raises for every message.

    Args:
        template: Normally a string, but ``msg.template`` can be any value.
        json: The result will be parsed as JSON.
        plain: Return the template without rendering it.
    """
    if plain:
        return lambda msg: template
    if not isinstance(template, str):
        if truthy(template):
            return raising(ExpressionError("this.tail.search is not a function"))
        return raising(
            ExpressionError(
                f'Invalid template! Template should be a "string" but "{type_name(template)}" was '
                "given as the first argument for mustache#render(template, view, partials)"
            )
        )
    try:
        return compile_template(template, _look_up(ctx), json=json)
    except ExpressionError as error:
        return raising(error)


def _markdown(template: str, msg: Message, ctx: Context) -> str:
    """Render a template with character references for all that is markup in a ``{{value}}``."""
    escaped_names = {name for kind, name in tokenize(template) if kind == "name"}

    def write(name: str, value: Any) -> str:
        text = "" if value is None or value is UNDEFINED else to_text(value)
        return _MARKUP.sub(lambda x: f"&#{ord(x[0])};", text) if name in escaped_names else text

    return compile_template(template, _look_up(ctx), write=write)(msg)


def plain_errors(call: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function so that its errors omit the class name, as in Node-RED."""

    def plain(*arguments: Any) -> Any:
        try:
            return call(*arguments)
        except ThrownError as error:
            raise ExpressionError(str(error)) from None

    return plain


def _look_up(ctx: Context) -> LookUp:
    """Return a resolver for ``env.NAME``, ``flow.path`` and ``global[store].path``."""

    def look_up(name: str) -> Any:
        if name.startswith("env.") and len(name) > 4:
            return environment_text(name[4:], ctx)
        match = _CONTEXT.match(name)
        if match is None:
            return ""
        store = ctx.context("flow" if match[1] == "flow" else "global")
        return store.get(match[4], match[3] or DEFAULT_STORE)

    return look_up
