"""The tool node: makes the nodes behind it something that an agent can call."""

from __future__ import annotations

from typing import Self

from pydantic import Field

from vgd_kernel.features.ai.nodes._model_forms import COLOR, TOOL
from vgd_kernel.features.ai.nodes._wired_tool import WiredTool
from vgd_kernel.model import Context, Node, NodeSpec, code_field, text_field
from vgd_kernel.model.fields import checked
from vgd_kernel.model.schemas import Property, check_rows, parse_schema
from vgd_kernel.model.tools import Effect


class Tool(Node):
    """Makes the nodes behind it a tool that an *agent* can call.

    **Output**: one message for each call, with the checked arguments in `payload`. The answer is
    the `payload` that reaches a *link out* node in *return* mode, as for a *link call*. An error
    ends the call at once and the model is told, unless a *catch* node leads to such a return.

    **Name** and **description** tell the model when to call it.

    **Parameters**: with rows, `payload` is an object with these properties. Without rows they come
    from the node that is wired to it, by the type of payload that it takes. A Python function,
    or a *python* node with `def handle(city: str)`, gives its name, docstring and parameters, and
    what it returns is the answer; one whose only parameter is `msg` gets the message. A function
    that `@flow.node` has made a node gives its first parameter (or the fields of that, for a
    `TypedDict`, dataclass or pydantic model), and those with neither a default nor a value.

    **Effect**: a tool that *changes something* needs a person's approval once retrieved text has
    entered the conversation, because such text can hold instructions. Results with `msg.sources`
    count as retrieved text; tick **returns outside text** for web pages, mail and the like.
    """

    spec = NodeSpec(
        type="tool",
        category="ai",
        color=COLOR,
        icon="tool",
        inputs=0,
        tags=("function calling", "agent", "llm"),
        form=TOOL,
    )

    description: str = text_field(
        title="Description", description="Tells the model when to call it."
    )
    parameters: list[Property] = Field(
        default=[], title="Parameters", description="None: those of the node behind it."
    )
    effect: Effect = Field(default="changes", title="Effect")
    untrusted: bool = Field(default=False, title="Returns outside text")
    timeout_s: float = Field(default=60, gt=0, title="Time-out (seconds)")
    any_payload: bool = Field(default=False, title="Without known parameters, take any payload")
    json_schema: str = code_field(title="Parameters as JSON Schema", language="json")

    @checked
    def _check_parameters(self) -> Self:
        check_rows(self.parameters)
        if self.json_schema.strip():
            parse_schema(self.json_schema)
        return self

    def start(self, ctx: Context) -> None:
        """Offer the tool to the nodes that name this one."""
        ctx.share(WiredTool(ctx, self))
