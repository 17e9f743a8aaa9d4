"""The notebook variable node: sends a DataFrame or another value from the notebook."""

from collections.abc import Iterable
from typing import Any, ClassVar

from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text, has_environment
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService, FiresOn, hidden_field
from vgd_kernel.toolkit.runtime.notebook_variables import VARIABLE_TYPE, Variables, snapshot_prefix
from vgd_kernel.toolkit.runtime.platform_context import platform

_START_DELAY_S = 0.1
"""The same delay as inject's, so that the code that started the flow can subscribe first."""


class NotebookVariable(Node):
    """Sends the value of a notebook variable, such as a DataFrame.

    In Python, `flow.add(df)` adds this node. Each run gets a copy of the current value, so the flow
    never changes the variable.

    Saving, exporting, deploying or scheduling the flow stores a snapshot of the value with its
    exact types, up to 5 MB compressed. The snapshot is used only where the variable does not exist,
    and the status then says so.

    **Input**: optional. If the input is not connected, the node sends the value when the flow
    starts and when you click its button.

    **Output**: the value in `payload`.
    """

    spec = NodeSpec(
        type=VARIABLE_TYPE,
        category="common",
        color="#A6BBCF",
        icon="notebook",
        reaches="nothing",
        roles=("input",),
        button="press",
        labels=(Label("{variable}"),),
        keeps=True,
        form={"variable": hint(widget="offered")},
        tags=("dataframe", "df", "pandas", "kernel", "source", "value"),
    )
    always_returns: ClassVar[bool] = True

    variable: Text = text_field(title="Variable", description="Its name in the notebook.")
    snapshot: str = hidden_field("")

    def is_source(self) -> bool:
        return True

    def is_pure(self) -> bool:
        return True

    def fires_on(self) -> FiresOn:
        return "start"

    def examine(self, service: FindService) -> Iterable[tuple[str, Exception]]:
        """Yield an error if there is neither the variable nor a snapshot."""
        variables: Variables = service(Variables)
        has_snapshot = self.snapshot.startswith(snapshot_prefix(self.variable))
        if not (has_snapshot or has_environment(self.variable) or variables.has(self.variable)):
            yield "variable", FlowError(variables.why_missing(self.variable))

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the names of the notebook's variables that hold data."""
        variables: Variables = service(Variables)
        return variables.names()

    def start(self, ctx: Context) -> Receive:
        """Copy the value immediately, because the cell that started the flow may change it."""
        variables = ctx.service(Variables)  # type: ignore[type-abstract]  # by protocol

        def read() -> Any:
            try:
                value = variables.read(self.variable, self.snapshot)
            except FlowError as error:
                ctx.status("red", "ring", "no value")
                ctx.report_fault(str(error))
                raise
            origin = "" if variables.has(self.variable) else " (snapshot)"
            ctx.status("green", "dot", _describe(value) + origin)
            ctx.report_ready()
            return value

        def receive(msg: Message) -> None:
            msg["payload"] = read()
            ctx.send(msg)

        if not platform(ctx).senders:
            first: Message = {"_msgid": ctx.new_id()}
            try:
                first["payload"] = read()
            except FlowError as error:
                platform(ctx).after_start(_START_DELAY_S, ctx.error, error, first)
            else:
                platform(ctx).after_start(_START_DELAY_S, ctx.send, first)
        return receive


def _describe(value: Any) -> str:
    if not hasattr(value, "columns") or len(getattr(value, "shape", ())) != 2:
        return type(value).__name__
    rows, columns = value.shape
    height = "1 row" if rows == 1 else f"{rows:,} rows"
    width = "1 column" if columns == 1 else f"{columns:,} columns"
    return f"{height}, {width}"
