"""The xml node: reads and writes XML."""

from collections.abc import Mapping
from typing import Any, ClassVar

from vgd_kernel.model import UNDEFINED, Context, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import PathText, Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.parser._xml import XmlWriter, read_xml
from vgd_kernel.toolkit.js.libraries import library
from vgd_kernel.toolkit.js.values import truthy, type_name
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.typed_inputs import compile_input, compile_target

_COMPACT = {"renderOpts": {"pretty": False}}

READING: Mapping[str, Any] = {
    "attrkey": "$",
    "charkey": "_",
    "childkey": "$$",
    "explicitCharkey": False,
    "explicitArray": True,
    "explicitRoot": True,
    "explicitChildren": False,
    "preserveChildrenOrder": False,
    "charsAsChildren": False,
    "includeWhiteChars": False,
    "ignoreAttrs": False,
    "mergeAttrs": False,
    "normalizeTags": False,
    "normalize": False,
    "trim": False,
    "emptyTag": "",
}
"""The parser options and their defaults."""

WRITING: Mapping[str, Any] = {
    "attrkey": "$",
    "charkey": "_",
    "rootName": "root",
    "headless": False,
    "cdata": False,
    "renderOpts": {"pretty": True, "indent": "  ", "newline": "\n"},
    "xmldec": {"version": "1.0", "encoding": "UTF-8", "standalone": True},
}
"""The serializer options, and their defaults when the message has ``options``."""


class Xml(Node):
    """Converts between an XML string and an object, in either direction.

    **Input**: a string to parse, or an object to serialize. Other values are dropped with a
    warning; a message without the property is passed on unchanged.

    In the object, each element is an array under its name. Its attributes are under `$`, its text
    under `_`; an element that contains only text becomes a string: `<a b="1">x<c>y</c></a>` is
    `{"a": {"$": {"b": "1"}, "_": "x", "c": ["y"]}}`. **Attribute key** and **Text key** change
    these keys for parsing. `msg.options` sets other options, such as `explicitArray`, `mergeAttrs`,
    `trim` (parsing), `rootName`, `headless`, `cdata`, `renderOpts` (writing).

    Invalid XML raises an error that a *catch* node can handle. Entities declared in a DTD are not
    supported.
    """

    spec = NodeSpec(
        type="xml",
        category="parser",
        color="#DEBD5C",
        icon="file",
        reaches="nothing",
        shares="nothing",
        accepts={"=property": ("string", "object", "array")},
        tags=("parse", "text", "convert"),
        form={"property": hint("Property msg.")},
    )
    passes_once: ClassVar[bool] = True
    always_returns: ClassVar[bool] = True

    defers_done: ClassVar[bool] = True

    property: PathText = text_field("payload", title="Property")
    attr: Text = text_field("", title="Attribute key", description="Used when parsing. Default: $.")
    chr: Text = text_field("", title="Text key", description="Used when parsing. Default: _.")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the empty property of older flows, so that the default applies."""
        return {key: value for key, value in raw.items() if value or key != "property"}

    def start(self, ctx: Context) -> Receive:
        path, send, sax = self.property, ctx.send, library(ctx, "xml")
        get, put = compile_input(path, "msg", ctx), compile_target(path, "msg", ctx)
        own = {"attrkey": self.attr, "charkey": self.chr}
        keys = {key: value for key, value in own.items() if value}
        waits = platform(ctx).order_is_seen  # Node-RED: xml2js reads in its next turn

        def read(msg: Message, text: str, chosen: dict[str, Any]) -> None:
            try:
                put(msg, read_xml(text, chosen, sax))
            except ExpressionError as error:
                ctx.error(error, msg)
            else:
                send(msg)
                ctx.done(msg)

        def receive(msg: Message) -> None:
            value, options = get(msg), msg.get("options", UNDEFINED)
            if options is None and (isinstance(value, str) or type_name(value) == "object"):
                raise ThrownError(
                    "Cannot set properties of null (setting 'async')", kind="TypeError"
                )
            if isinstance(value, str):
                chosen = merged(READING, options) | keys
                if isinstance(options, dict):  # Node-RED leaves what it used in the message
                    used = {key: chosen[key] for key in ("attrkey", "charkey")}
                    options |= {"async": True, **used}
                if waits:
                    platform(ctx).soon(read, msg, value, chosen)
                else:
                    read(msg, value, chosen)
                return
            if value is None:
                text = "Cannot convert undefined or null to object"
                raise ThrownError(text, kind="TypeError")
            if isinstance(value, (bytes, bytearray)) and value:
                raise ThrownError("Invalid character in name")  # 0, its first key
            if type_name(value) == "object":
                if isinstance(options, dict):
                    options["async"] = False
                chosen = merged(WRITING, options if isinstance(options, dict) else _COMPACT)
                put(msg, XmlWriter(chosen).write(value))
            elif value is not UNDEFINED:
                text = "This node only handles xml strings or js objects."
                ctx.log(text, level="warn", msg=msg)
                ctx.done(msg)
                return
            send(msg)
            ctx.done(msg)

        return receive


def merged(defaults: Mapping[str, Any], own: Any) -> dict[str, Any]:
    """Return the defaults overridden by a message's options. Unknown options are ignored."""
    options = dict(defaults)
    if isinstance(own, Mapping):
        for key, value in own.items():
            if key in defaults:
                options[key] = truthy(value) if isinstance(defaults[key], bool) else value
    return options
