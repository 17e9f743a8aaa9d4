"""The notebook node: runs a Jupyter notebook for every message."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.jobs.nodes._branches import branches_of
from vgd_kernel.features.jobs.nodes._lineage import (
    ambiguous_results,
    is_followed_by_reader,
    lineage_of,
)
from vgd_kernel.features.jobs.nodes._steps import (
    PARAMETERS_FORM,
    Values,
    compile_values,
    handler,
    memory_of,
)
from vgd_kernel.model import UNDEFINED, Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.runtime.folders import Input, folder_of, inputs_named
from vgd_kernel.model.runtime.platform_context import platform
from vgd_kernel.model.security.guard import Reach, guard_of
from vgd_kernel.model.services import RESUMED_SINCE, NotebookResult, NotebookRunner, StepRun


class Notebook(Node):
    """Runs a Jupyter notebook with papermill, in its own process.

    Notebooks that are wired together form a pipeline. Those without an incoming wire start when you
    run the flow. The others wait for all the branches that lead to them, except branches that were
    not taken. Independent triggers, such as two webhooks, start a notebook separately.

    **Input**: the parameters (the notebook's cell tagged `parameters`) come from the form,
    otherwise by name from `payload`, otherwise from the results of earlier notebooks.
    `msg.notebook` may name another notebook.

    **Output**: `payload` has the results that the notebook recorded with
    `vgd_kernel.result(name, value)`, `run` its executed copy (`output`), its `duration` in seconds
    and whether it was `cached`, `steps` the results of every notebook so far, by node.

    **After a failure**, *Run* and a resumed job reuse a notebook's run, with a warning, unless its
    code, its parameters or a file that it is known to use has changed, or an earlier step has run
    again. List other data in *Input files*. A missing notebook or a failed cell raises an error
    that a *catch* node can handle.

    **In a sandboxed flow** the kernel has the flow's paths, no network and no other processes, and
    `runs/` is in the output folder. The sandbox's limits on time, CPU time and memory apply to each
    run of the notebook.
    """

    spec = NodeSpec(
        type="notebook",
        category="notebook",
        color="#F7C59F",
        icon="notebook",
        reaches="files, processes",
        guarded=True,
        modules=("papermill",),
        step=True,
        roles=("runs notebook",),
        tags=("papermill", "jupyter", "run", "parameters", "workflow", "step", "dag"),
        form={
            "notebook": hint(),
            **PARAMETERS_FORM,
            "parameters": {**PARAMETERS_FORM["parameters"], "widget": "parameters"},
            "inputs": hint(widget="texts"),
            "reuse": hint(
                labels={
                    "resumed": "when the flow continues or runs up to a node",
                    "always": "always",
                    "never": "never",
                }
            ),
            "output": hint(),
        },
        labels=(Label("{notebook}"),),
        browse={
            "notebook": Browse(opens=(".ipynb",)),
            "output": Browse("new"),
            "inputs": Browse(many=True, beside="notebook"),
        },
    )
    knows_senders: ClassVar[bool] = True
    matches_ids: ClassVar[bool] = True

    notebook: Text = text_field("", title="Notebook", description="Path to the .ipynb file.")
    parameters: Values = Field(default=[], title="Parameters")
    inputs: list[str] = Field(
        default=[], title="Input files",
        description="Files that the notebook reads, relative to its folder. Use * as a wildcard.",
    )  # fmt: skip
    reuse: Literal["resumed", "always", "never"] = Field(
        default="resumed", title="Reuse an earlier run",
        description=(
            "Applies if the cells, local modules, parameters and input files are unchanged, and no "
            "earlier step has run again."
        ),
    )  # fmt: skip
    output: Text = text_field(
        "",
        title="Executed copy",
        description="Output path. Defaults to runs/ next to the notebook.",
    )

    def can_be_first_step(self) -> bool:
        return bool(self.notebook)

    def input_files(self) -> Iterable[Input]:
        return inputs_named(self.notebook)

    def reach(self) -> Reach:
        return replace(super().reach(), write=[self.output] if self.output else [])

    def start(self, ctx: Context) -> Receive:
        from vgd_kernel.features.jobs.running.parameters import NotebookError

        runner = ctx.service(NotebookRunner)  # type: ignore[type-abstract]  # asked for by protocol
        values = compile_values(ctx, self.parameters)
        locate = folder_of(ctx.service).locate
        guard = guard_of(ctx.service)
        sandboxed: dict[str, Any] = {"guard": guard} if guard.is_active else {}
        memory = memory_of(ctx)
        resumed, continued, oldest = ctx.env(RESUMED_SINCE), memory.continued_s, memory.oldest_s
        unfinished_s = continued if resumed is UNDEFINED else float(resumed)
        is_continued = resumed is UNDEFINED and continued is not None

        def since() -> float | None:
            if self.reuse != "resumed":
                return oldest if self.reuse == "always" else None
            if not is_continued:
                return None if resumed is UNDEFINED else float(resumed)
            branches = branches_of(platform(ctx).upstream(), ctx.id)
            return None if any(branch.listens for branch in branches) else continued  # a new event

        async def perform(msg: Message, offered: dict[str, Any]) -> NotebookResult:
            path = msg.get("notebook") or self.notebook
            if not path:
                raise ExpressionError(
                    "No notebook is selected. Enter the path to a .ipynb file in the node, or set "
                    "msg.notebook."
                )
            is_memoized = self.reuse == "always" and not is_followed_by_reader(ctx)
            memory.copies.pop(ctx.id, None)
            try:
                done = await runner.run(
                    Path(locate(str(path))),
                    values(msg),
                    offered=offered,
                    output=Path(locate(self.output, "write")) if self.output else None,
                    inputs=self.inputs,
                    since=since(),
                    progress=lambda text: ctx.status("blue", "dot", text),
                    step=StepRun(
                        platform(ctx).run_id,
                        await lineage_of(ctx, msg),
                        is_memoized=is_memoized,
                        may_repeat=self.reuse == "always" or not is_continued,
                        ambiguous=ambiguous_results(ctx, msg),
                        warn=lambda text: ctx.log(text, level="warn", msg=msg),
                        continued_s=unfinished_s or float("inf"),
                        nested_log=memory.nested_log,
                        is_variable=lambda name: ctx.env(name) is not UNDEFINED,
                    ),
                    **sandboxed,
                )
            except NotebookError as error:
                memory.copies[ctx.id] = error.output
                raise
            memory.copies[ctx.id] = done.output
            memory.on_result(ctx.id, done.cached)
            return done

        return handler(ctx, perform, self.parameters)
