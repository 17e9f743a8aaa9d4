"""The notebook node: runs a Jupyter notebook for every message."""

import asyncio
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from itertools import combinations
from pathlib import Path
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.jobs.nodes._joiner import branches_of
from vgd_kernel.features.jobs.nodes._steps import (
    PARAMETERS_FORM,
    Values,
    compile_values,
    handler,
    memory_of,
)
from vgd_kernel.model import UNDEFINED, Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import ExpressionError, FlowError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.message import RUN_IDS
from vgd_kernel.model.services import RESUMED_SINCE, NotebookResult, NotebookRunner, StepRun
from vgd_kernel.system.live_files import file_digest, write_ahead_log
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.branches import leading_to
from vgd_kernel.toolkit.runtime.folders import Input, folder_of, inputs_named, refuse_url
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.path_templates import Lookup, expand_path, is_template
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.guard import Reach, guard_of

_WRITERS = ("write table", "file")
"""Node types that may compute a file's name, which they pass on in ``msg.filename``."""


class Notebook(Node):
    """Runs a Jupyter notebook with papermill, in its own process.

    Notebooks that are wired together form a pipeline. Those without an incoming wire start when you
    run the flow. The others wait for all the branches that lead to them, except branches that were
    not taken. Independent triggers, such as two webhooks, start a notebook separately.

    Each notebook runs on the kernel that it was saved with, so steps can use different conda or
    virtual environments. That kernel must be installed where the flow runs. If Jupytext is
    installed, the notebook can be a `.py` file. Its kernel is the one in its header, or else
    `python3`.

    **Input**: the parameters (the notebook's cell tagged `parameters`) come from the form,
    otherwise by name from `payload`, otherwise from the results of earlier notebooks.
    `msg.notebook` may name another notebook.

    **Output**: `payload` has the results that the notebook recorded with
    `vgd_kernel.result(name, value)`, `run` its executed copy (`output`), its `duration` in seconds
    and whether it was `cached`, `steps` the results of every notebook so far, by node. Results are
    passed on as JSON.

    **After a failure**, *Run* and a resumed job reuse a notebook's run, with a warning, unless its
    code, its parameters or a file that it is known to use has changed, or an earlier step has run
    again. List other data in *Input files*, and pass the due time as a parameter if only an
    installed package reads it. A missing notebook or a failed cell raises an error that a *catch*
    node can handle.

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

    notebook: Text = text_field("", title="Notebook", description="An .ipynb or Jupytext .py file.")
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

    @property
    def is_idempotent(self) -> bool:
        return True  # as for other Python code, and for a job that was interrupted

    def written_targets(self) -> Iterable[tuple[str, str]]:
        return [(self.output, "")] if self.output else []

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
            refuse_url(self.output)
            item = item_of(ctx)
            output = expand_path(self.output, ctx.env, ctx.time()) if item else self.output
            is_memoized = self.reuse == "always" and not is_followed_by_reader(ctx)
            memory.copies.pop(ctx.id, None)
            if recorder := recorder_of(ctx):
                await asyncio.to_thread(_record_inputs, recorder, locate(str(path)), self.inputs)
            try:
                done = await runner.run(
                    Path(locate(str(path))),
                    values(msg),
                    offered=offered,
                    output=Path(locate(output)) if output else None,
                    inputs=self.inputs,
                    since=None if item and item.is_chosen else since(),
                    progress=lambda text: ctx.status("blue", "dot", text),
                    step=StepRun(
                        item.run_id if item else platform(ctx).run_id,
                        await lineage_of(ctx, msg),
                        is_memoized=is_memoized,
                        may_repeat=self.reuse == "always" or not is_continued,
                        ambiguous=ambiguous_results(ctx, msg),
                        warn=lambda text: ctx.log(text, level="warn", msg=msg),
                        continued_s=unfinished_s or float("inf"),
                        nested_log=memory.nested_log,
                        is_variable=lambda name: ctx.env(name) is not UNDEFINED,
                        item_count=item.count if item else 0,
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


def _record_inputs(recorder: Any, notebook: str, inputs: Iterable[str]) -> None:
    for name in inputs:
        path = str(Path(notebook).parent / name)
        recorder.read(path, time.time())


async def lineage_of(ctx: Context, msg: Message) -> list[str]:
    """Return the runs of all earlier steps, and the settings and files of other earlier nodes.

    A cached run is reused only after the same work.
    """
    carried = msg.get(RUN_IDS)
    runs = dict(carried) if isinstance(carried, dict) else {}
    settings, files = [], list[Input]()
    upstream = platform(ctx).upstream()
    for id, node in sorted(upstream.items()):
        config = node.config
        if (
            config is None
            or id == ctx.id
            or builtin_type(config) == "inject"
            or (declares(type(config), "is_silent") and config.is_silent)
        ):
            continue
        if not config.spec.step:
            settings.append(config.model_dump_json(exclude={"name"}))
            files += (Input(f"{it.name}.py") if it.is_module else it for it in config.input_files())
            paths = _expanded_paths(config, node.env, ctx.time())
            settings += paths
            files += inputs_named(*paths)
            if builtin_type(config) in _WRITERS and isinstance(name := msg.get("filename"), str):
                files += inputs_named(name, access="write")
        elif run_id := getattr(ctx.shared(id), "run_id", ""):
            runs.setdefault(id, run_id)  # a node in between may have replaced the message
    needed = {each.step for each in branches_of(upstream, ctx.id) if each.always_sends} - {""}
    is_cut_off = any(node.is_wired and not node.senders for node in upstream.values())
    if needed - runs.keys() or (is_cut_off and ctx.env(RESUMED_SINCE) == "inf"):
        settings.append(platform(ctx).run_id)  # this run began midway, after unknown work
    locate = folder_of(ctx.service).path.joinpath
    stamps = await asyncio.to_thread(_stamps, files, locate) if files else []
    return [*sorted(map(str, runs.values())), *settings, *stamps]


def _expanded_paths(config: Node, lookup: Lookup, now_s: float) -> list[str]:
    """Return the paths and URLs that a node's templates stand for in this run."""
    templates = [file.name for file in config.input_files() if file.is_template]
    templates += (value for _, value in config if isinstance(value, str) and "://" in value)
    paths = []
    for template in filter(is_template, templates):
        with suppress(FlowError):  # its own node reports that
            paths.append(expand_path(template, lookup, now_s))
    return paths


def ambiguous_results(ctx: Context, msg: Message) -> dict[str, str]:
    """Return a warning for each result name whose value differs between parallel steps."""
    upstream, warnings = platform(ctx).upstream(), {}
    steps = {id: results for id, results in msg["steps"].items() if id in upstream}
    for one, other in combinations(steps, 2):
        if one in leading_to(upstream, other) or other in leading_to(upstream, one):
            continue
        for name in steps[one].keys() & steps[other].keys():
            if repr(steps[one][name]) != repr(steps[other][name]):
                warnings[name] = (
                    f'"{upstream[one].label}" and "{upstream[other].label}" pass different values '
                    f"for the parameter {name!r}, and only one is used. Rename one of the results."
                )
    return warnings


def is_followed_by_reader(ctx: Context) -> bool:
    """Return whether the messages of a node lead to a step, or a node that reads files."""
    reached = [ctx.id]
    for id in reached:  # it grows
        for receiver, config in platform(ctx).receivers(id):
            files = config.input_files() if config else ()
            if (config and config.spec.step) or any(file.access == "read" for file in files):
                return True
            if receiver not in reached:
                reached.append(receiver)
    return False


def _stamps(files: Iterable[Input], locate: Callable[[str], Path]) -> list[str]:
    stamps = []
    for each in dict.fromkeys(files):
        path = locate(each.name)
        try:
            if each.access == "read" or not path.is_file():
                status = (write_ahead_log(path) or path).stat()
                stamps.append(f"{status.st_size} {status.st_mtime_ns}")
            else:  # it is written anew in each run
                stamps.append(file_digest(path))
        except OSError, ValueError:
            stamps.append("")  # a pattern or a missing file, which its own node reports
    return stamps
