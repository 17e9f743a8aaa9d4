"""The catch node: receives the errors of other nodes."""

from typing import Literal

from pydantic import Field

from vgd_kernel.model import Context, Label, Node, NodeSpec, Receive, nodes_field
from vgd_kernel.model.form import hint


class Catch(Node):
    """Catches errors from nodes on the same tab, so that the flow can handle them.

    **Output**: the message that was being handled when the error occurred, with `error`:

    - `error.message`: the text of the error
    - `error.source`: `id`, `type`, `name` of the node, and `count`: how many times this message has
      failed there

    If the message already had an `error`, it is moved to `_error`.

    **Scope**: all nodes on the tab, the nodes in the same group, or selected nodes. With **Only
    uncaught**, the node catches only errors that no other catch node handles. An uncaught error
    inside a subflow propagates to the tab where the subflow is used.

    Only errors that are associated with a message can be caught. Other errors are logged.
    """

    spec = NodeSpec(
        type="catch",
        category="common",
        color="#E49191",
        icon="catch",
        reaches="nothing",
        shares="nothing",
        inputs=0,
        hears="error",
        tags=("error", "exception", "failure", "error trigger", "try", "error handling"),
        form={
            "scope": hint("Listens to", "", group=True),
            "uncaught": hint(when={"scope": [None]}),
        },
        labels=(
            Label("catch: group", {"scope": ["group"]}),
            Label("catch: {scope.length}"),
            Label("catch: uncaught", {"uncaught": [True]}),
            Label("catch: all"),
        ),
    )

    scope: list[str] | Literal["group"] | None = nodes_field(
        None, title="Nodes", description="Leave empty for all nodes on the tab."
    )
    uncaught: bool = Field(
        default=False,
        title="Only uncaught",
        description="Catch only errors that no other catch node handles.",
    )

    def start(self, ctx: Context) -> Receive:
        return ctx.send
