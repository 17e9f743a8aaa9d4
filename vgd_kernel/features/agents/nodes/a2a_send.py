"""``a2a send``: hands a message to an A2A agent and waits for its task, for days if need be."""

from __future__ import annotations

from pydantic import Field

from vgd_kernel.features.agents.nodes._calling import CALLING_FORM, COLOR, CallingNode
from vgd_kernel.features.agents.nodes._open_tasks import OpenTasks
from vgd_kernel.features.agents.nodes._target_config import shared_by
from vgd_kernel.model import Context, NodeSpec, Receive
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import config_field


class A2aSend(CallingNode):
    """Sends `payload` to an A2A agent and hands on its answer, whether that takes seconds or days.

    **Input**: a text, an object (sent as data) or bytes (sent as a file). Messages with the same
    `msg.session` are one conversation.

    **Output 1**, when the task is completed: `payload` is its text, data or file, or a list of
    them; `msg.task` has `id`, `contextId`, `state` and `artifacts`. Answers leave as they come.

    **Output 2**, when the agent needs input: `payload` is its question. Send the message back in
    with the answer in `payload`, for example through *ask a person*, and the task goes on.

    Open tasks outlive edits of the node. They outlive the process in a deployment, also on another
    worker, and with `flow.run(state="FILE")`. While the agent is away, they wait.
    `run.ask(NODE, "tasks")` lists them, and `run.cancel(msgid)` cancels one at the agent.

    A task that fails or is rejected is an error (`ETASK`); errors, retries and dead letters are as
    in *call*. A message is never sent twice once the agent has named its task.
    """

    spec = NodeSpec(
        type="a2a send",
        category="agents",
        color=COLOR,
        icon="robot",
        outputs=2,
        output_labels=("answer", "needs input"),
        modules=("a2a", "httpx2"),
        extra="agents",
        tags=("agent2agent", "remote agent", "task", "delegate"),
        form={"agent": hint(), "days": hint(), **CALLING_FORM},
    )

    agent: str = config_field(
        "a2a agent", title="Agent", required=True, description="Its URL and credentials."
    )
    days: float = Field(
        default=30, gt=0, title="Give up after (days)", description="Then the task is cancelled."
    )

    def start(self, ctx: Context) -> Receive:
        """Go on with the tasks of before, and return the handler."""
        agent = shared_by(ctx, self.agent, "a2a agent")
        return OpenTasks(ctx, self, agent, self.days * 86400).receive


__all__ = ("A2aSend",)
