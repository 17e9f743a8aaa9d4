"""The html node: extracts elements from an HTML document."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone,
    text_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import PathText, Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.parser import _html
from vgd_kernel.toolkit.js.values import to_text, truthy, type_name
from vgd_kernel.toolkit.values.typed_inputs import compile_input, compile_target


class Html(Node):
    """Extracts elements from an HTML document with a CSS selector.

    **Input**: the document as a string or a buffer in the property. If the node has no selector,
    `msg.select` is used. A message without the property is passed on unchanged.

    **Output**: one message with an array of the elements, or one message per element with `parts`.
    Each result is the element's HTML, its text, an object of its attributes, or that object with
    the content under **Content key**.

    In addition to CSS, a selector may contain `:contains(text)` and end with `:first`, `:last`,
    `:eq(n)`, `:lt(n)`, `:gt(n)`, `:even` or `:odd`. An invalid selector raises an error that a
    *catch* node can handle.
    """

    spec = NodeSpec(
        type="html",
        category="parser",
        color="#DEBD5C",
        icon="file",
        reaches="nothing",
        shares="nothing",
        accepts={"=property": ("string", "buffer", "object", "array")},
        tags=("scrape", "css", "select", "web", "parse"),
        form={
            "property": hint("Property msg."),
            "tag": hint(),
            "ret": hint(
                description="",
                labels={
                    "html": "the HTML content of the elements",
                    "text": "only the text of the elements",
                    "attr": "an object of the attributes",
                    "compl": "attributes and HTML content",
                },
            ),
            "chr": hint(when={"ret": ["compl"]}),
            "as": hint(
                "",
                "",
                labels={
                    "single": "as a single message with an array",
                    "multi": "as one message per element",
                },
            ),
            "outproperty": hint("Output to msg."),
        },
        labels=(Label("{tag}"),),
    )
    always_returns: ClassVar[bool] = True

    property: PathText = text_field("payload", title="Property")
    outproperty: PathText = text_field(
        "", title="Output property", description="Leave empty to use the input property."
    )
    tag: Text = text_field("", title="Selector", description="Leave empty to use msg.select.")
    ret: Literal["html", "text", "attr", "compl"] = Field(
        default="html", title="Output", description="compl: attributes and content."
    )
    as_: Literal["single", "multi"] = Field(
        default="single",
        alias="as",
        title="As",
        description="A single array, or one message per element.",
    )
    chr: Text = text_field("_", title="Content key")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the empty fields of older flows, so that the defaults apply."""
        return {key: value for key, value in raw.items() if value}

    def makes_parts(self) -> Literal["stream"]:
        return "stream"

    def start(self, ctx: Context) -> Receive:
        get = compile_input(self.property, "msg", ctx)
        put = compile_target(self.outproperty or self.property, "msg", ctx)

        def receive(msg: Message) -> None:
            document = get(msg)
            if document is UNDEFINED:
                ctx.send(msg)
                return
            selector = self.tag or to_text(msg.get("select") or "")
            results = [self._taken(item) for item in _elements(document, selector)]
            if self.as_ == "single":
                put(msg, results)
                ctx.send(msg)
                return
            for index, item in enumerate(results):
                if truthy(item):
                    out = clone(msg)
                    put(out, item)
                    numbers = {"index": index, "count": len(results)}
                    out["parts"] = {"id": msg.get("_msgid"), **numbers, "type": "string", "ch": ""}
                    ctx.send(out)

        return receive

    def _taken(self, element: Any) -> Any:
        match self.ret:
            case "html":
                return _html.inner_xml(element)
            case "text":
                return _html.text(element)
            case "attr":
                return _html.attributes(element)
            case "compl":
                return {self.chr: _html.inner_html(element)} | _html.attributes(element)


def _elements(document: Any, selector: str) -> list[Any]:
    if isinstance(document, (str, bytes, bytearray)):
        return _html.select(to_text(document), selector)
    if document is None:
        raise ExpressionError("cheerio.load() expects a string")
    odd = document
    if isinstance(document, list):
        odd = next((item for item in document if type_name(item) != "object"), None)
    if odd is None or type_name(odd) == "object":
        return []
    raise ExpressionError(f"Cannot create property 'prev' on {type_name(odd)} '{to_text(odd)}'")
