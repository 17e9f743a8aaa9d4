"""The global-config node: defines environment variables for the entire flow document."""

from typing import Any

from pydantic import Field

from vgd_kernel.model import Context, Node, NodeSpec, Receive
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint


class GlobalVariable(Item):
    """One environment value of the whole document."""

    name: Text = Field(default="", title="Name")
    type: Text = Field(default="str", title="Type")
    value: Any = Field(default="", title="Value")


class GlobalConfig(Node):
    """Defines environment variables for all nodes in the flow.

    A group, tab or subflow can override these values. A flow needs only one such node.
    """

    spec = NodeSpec(
        type="global-config",
        category="common",
        color="#DDDDDD",
        icon="globe",
        reaches="nothing",
        shares="settings",
        inputs=0,
        outputs=0,
        config=True,
        tags=("environment", "variables", "settings"),
        form={"env": hint(widget="env")},
    )

    env: list[GlobalVariable] = Field(default=[], title="Environment variables")

    def start(self, ctx: Context) -> Receive | None:
        """Do nothing: the engine reads the values before any node starts."""
        return None
