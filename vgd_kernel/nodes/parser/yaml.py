"""The yaml node: reads and writes YAML."""

from collections.abc import Mapping
from typing import Any, ClassVar

from vgd_kernel.model import UNDEFINED, Context, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import PathText
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.libraries import yaml_reader, yaml_writer
from vgd_kernel.toolkit.js.values import type_name
from vgd_kernel.toolkit.values.typed_inputs import compile_input, compile_target


class Yaml(Node):
    """Converts between a YAML string and an object, in either direction.

    **Input**: a string to parse, or an object, array or DataFrame to serialize. Other values are
    dropped with a warning; a message without the property is passed on unchanged.

    **Output**: the message with the converted property. Invalid YAML raises an error that a *catch*
    node can handle.
    """

    spec = NodeSpec(
        type="yaml",
        category="parser",
        color="#DEBD5C",
        icon="file",
        reaches="nothing",
        shares="nothing",
        accepts={"=property": ("string", "object", "array", "table")},
        tags=("parse", "text", "convert"),
        form={"property": hint("Property msg.")},
    )
    passes_once: ClassVar[bool] = True
    always_returns: ClassVar[bool] = True

    property: PathText = text_field("payload", title="Property")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the empty property of older flows, so that the default applies."""
        return {key: value for key, value in raw.items() if value or key != "property"}

    def start(self, ctx: Context) -> Receive:
        path, send = self.property, ctx.send
        parse_yaml, dump_yaml = yaml_reader(ctx), yaml_writer(ctx)
        get, put = compile_input(path, "msg", ctx), compile_target(path, "msg", ctx)

        def receive(msg: Message) -> None:
            value = get(msg)
            if isinstance(value, str):
                put(msg, parse_yaml(value))
            elif isinstance(value, (bytes, bytearray)):
                ctx.log("Ignored non-object payload", level="warn", msg=msg)
                return
            elif type_name(value) == "object":
                try:
                    text = dump_yaml(value)
                except TypeError, RecursionError:
                    raise ExpressionError("Failed to convert payload") from None
                put(msg, text)
            elif value is not UNDEFINED:
                ctx.log("Ignored unsupported payload type", level="warn", msg=msg)
                return
            send(msg)

        return receive
