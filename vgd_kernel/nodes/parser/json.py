"""The json node: reads and writes JSON."""

from collections.abc import Callable, Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    ByField,
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    text_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Flag, PathText
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.parser._schema import Finding, compile_schema, findings_text
from vgd_kernel.toolkit.js.values import to_json_text, to_text, truthy, type_name
from vgd_kernel.toolkit.values.typed_inputs import compile_input, compile_target, parse_json

_TEXT = (str, bytes, bytearray)


class Json(Node):
    """Converts between a JSON string and an object, in either direction.

    **Input**: a string or buffer to parse, or an object, array, number or boolean to serialize.
    With *Always convert to a JSON string* or *Always convert to an object*, a value that is already
    in that form is passed on unchanged. So is a message without the property.
    A byte order mark is ignored, except in Node-RED's runtime.

    If `msg.schema` contains a JSON Schema, the value is validated against it. If the value is
    valid, `msg.schema` is removed. Otherwise `msg.schemaError` lists the errors.

    **Output**: the message with the converted property. A *catch* node can handle parse and
    validation errors.
    """

    spec = NodeSpec(
        type="json",
        category="parser",
        color="#DEBD5C",
        icon="file",
        reaches="nothing",
        shares="nothing",
        gives={"=property": ByField("action", {"str": ("string",)})},
        keeps=True,
        tags=("parse", "text", "convert", "schema", "validate"),
        form={
            "action": hint(
                description="",
                labels={
                    "": "Convert between JSON string and object",
                    "str": "Always convert to a JSON string",
                    "obj": "Always convert to an object",
                },
            ),
            "property": hint("Property msg."),
            "pretty": hint(when={"action": ["", "str"]}),
        },
    )
    passes_once: ClassVar[bool] = True
    always_returns: ClassVar[bool] = True

    property: PathText = text_field("payload", title="Property")
    action: Literal["", "str", "obj"] = Field(
        default="",
        title="Action",
        description="Empty: both directions; str: to a string; obj: to an object.",
    )
    pretty: Flag = Field(default=False, title="Format the JSON string")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        entry = {key: value for key, value in raw.items() if value or key != "property"}
        return {**entry, "action": entry.get("action") or ""}

    def start(self, ctx: Context) -> Receive:
        path, send = self.property, ctx.send
        get, put = compile_input(path, "msg", ctx), compile_target(path, "msg", ctx)
        to_object, to_string = self.action != "str", self.action != "obj"
        indent = 4 if self.pretty else None
        check = _SchemaCache()

        def receive(msg: Message) -> None:
            validate = check.of(msg)
            value = get(msg)
            if value is UNDEFINED:
                send(msg)
                return
            is_text = isinstance(value, _TEXT)
            if not is_text and type_name(value) not in ("object", "boolean", "number"):
                ctx.log("Ignored unsupported payload type", level="warn", msg=msg)
                return
            parsed = _parsed(to_text(value)) if is_text and (to_object or validate) else value
            if is_text and to_object:
                put(msg, parsed)
            if validate is not None:
                _require(msg, validate(parsed))
            if not is_text and to_string:
                put(msg, _written(value, indent))
            send(msg)

        return receive


class _SchemaCache:
    """Caches the most recently compiled schema."""

    def __init__(self) -> None:
        self._text = ""
        self._validate: Callable[[Any], list[Finding]] | None = None

    def of(self, msg: Message) -> Callable[[Any], list[Finding]] | None:
        """Return the validator for ``msg.schema``, or None if it is not set."""
        schema = msg.get("schema")
        if not truthy(schema):
            return None
        text = to_json_text(schema)
        if self._validate is None or text != self._text:
            self._validate = None
            self._validate, self._text = compile_schema(schema), text
        return self._validate


def _require(msg: Message, findings: list[Finding]) -> None:
    if findings:
        msg["schemaError"] = findings
        raise ExpressionError(f"JSON Schema error: {findings_text(findings)}")
    del msg["schema"]


def _parsed(text: str) -> Any:
    try:
        return parse_json(text.removeprefix("\ufeff"))  # RFC 8259 allows ignoring a BOM
    except ExpressionError as error:
        raise ExpressionError(str(error)) from None  # without the class, as in Node-RED


def _written(value: Any, indent: int | None) -> str:
    try:
        return to_json_text(value, indent)
    except ValueError, TypeError, RecursionError:
        raise ExpressionError("Failed to convert payload") from None
