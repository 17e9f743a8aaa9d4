"""The job node: runs one of the server's jobs for every message."""

from typing import Any, ClassVar

from pydantic import Field

from vgd_kernel.features.jobs.nodes._steps import PARAMETERS_FORM, Values, compile_values, handler
from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.services import JobStarter, NotebookResult


class Job(Node):
    """Runs a job on the server and waits for it to finish. The run appears in the job's history.

    Wire jobs and notebooks together to build a workflow. See the *notebook* node.

    **Input**: parameters come from the form, otherwise by name from `payload` and from the results
    of earlier steps, otherwise from the job. `msg.job` may name another job.

    **Output**: `payload` has the results of the run, `run` its executed copy (`output`) and its
    `duration` in seconds, `steps` the results of every step so far, by node.

    A missing job or a failed run raises an error that a *catch* node can handle. When the flow
    stops, the run is canceled.
    """

    spec = NodeSpec(
        type="job",
        category="notebook",
        color="#F7C59F",
        icon="clock",
        reaches="starts jobs",
        step=True,
        tags=("schedule", "run", "workflow", "step", "dag"),
        form={"job": hint(), **PARAMETERS_FORM},
        labels=(Label("{job}"),),
    )
    knows_senders: ClassVar[bool] = True
    matches_ids: ClassVar[bool] = True

    job: Text = text_field("", title="Job", description="Job name or ID.")
    parameters: Values = Field(default=[], title="Parameters")

    def can_be_first_step(self) -> bool:
        return bool(self.job)

    def start(self, ctx: Context) -> Receive:
        starter = ctx.service(JobStarter)  # type: ignore[type-abstract]  # asked for by protocol
        values = compile_values(ctx, self.parameters)

        async def perform(msg: Message, offered: dict[str, Any]) -> NotebookResult:
            job = str(msg.get("job") or self.job)
            if not job:
                raise ExpressionError(
                    "No job is selected. Enter a job name or ID in the node, or set msg.job."
                )
            return await starter.run(
                job,
                values(msg),
                offered=offered,
                progress=lambda text: ctx.status("blue", "dot", text),
            )

        return handler(ctx, perform, self.parameters)
