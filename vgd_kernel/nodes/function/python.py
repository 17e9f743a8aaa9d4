"""The python node: runs the user's Python code on every message."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Literal, Self

from pydantic import Field, ValidationInfo, field_validator, model_validator

from vgd_kernel.model import (
    Context,
    Node,
    NodeSpec,
    OutputsFrom,
    Receive,
    RunIn,
    code_field,
    run_in_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import field, tolerant
from vgd_kernel.model.python.code_analysis import python_paths
from vgd_kernel.model.python.environment import installation_of
from vgd_kernel.model.runtime.folders import Input, folder_of
from vgd_kernel.model.security.confinement import policy_of, sandbox_field
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.nodes.function._python_code import (
    compile_code,
    is_body,
    load_in_folder,
    mentions_files,
    names,
    receiver,
    router,
    start_confined,
)
from vgd_kernel.nodes.function._python_display import display_from_threads
from vgd_kernel.nodes.function._python_work import PythonWork, bound_to_loop, loading_first


class Python(Node):
    """Runs Python code on every message.

    Write either the body of a function that receives `msg` and returns the message to send, or a
    module that defines `def handle(msg)`. Imports and helpers in a module run once, at startup. The
    code can use `await`.

    **Returns**: `msg` or a new dict; `None` sends nothing; with several outputs, a list or tuple
    with one item per output (a message, a list of messages, or `None`). To send several messages to
    one output, return `[[first, second]]`.

    **Available objects**: `node` (`send`, `error`, `warn`, `log`, `status`, `done`, `after`,
    `every`, `display`, `on("close", …)`), `context`, `flow`, `global_` (`get`, `set`, `keys`),
    `env("NAME")`, `state`, a dict that survives a restart, and `display(value)`, which shows a
    value below the node, as in a notebook.

    **Files and imports**: relative paths are resolved against the flow's folder (`node.folder`),
    and `import helpers` finds `helpers.py` there. A new run or deployment loads it if it changed.

    **A notebook's function** brings along copies of the variables that it uses, as they were when
    the node was added. Its imports follow the rule above.

    **Packages**: declare them in a *python environment* node.

    **Errors**: a *catch* node can handle exceptions that the code raises.

    **Run in**: long-running code blocks the entire flow. Run it in a thread, in a separate process
    (to use several cores) or on the Dask cluster, where it can return futures and Dask collections.
    In these modes the code can access only `msg` (and `display` in a thread), and cannot use
    `await`.

    **Sandbox**: sandboxed code always runs in its own process, regardless of **Run in**. It can
    access only the allowed files and has no network access. See the *sandbox* node for details.
    """

    spec = NodeSpec(
        type="python",
        category="function",
        color="#FFD986",
        icon="python",
        reaches="nothing",
        shares="nothing",
        outputs=OutputsFrom("outputs"),
        tags=("code", "script", "function", "python script"),
    )

    code: str = code_field("return msg", title="Code", language="python")
    outputs: int = Field(default=1, ge=0, le=64, title="Outputs")
    run_in: RunIn = run_in_field()
    sandbox: str = sandbox_field()

    @field_validator("code")
    @classmethod
    def _check_code(cls, value: str, info: ValidationInfo) -> str:
        if tolerant(info):  # falling back to the default code would hide the error
            return value
        try:
            compile_code(value)
        except ExpressionError as error:
            raise ValueError(str(error)) from None
        return value

    @model_validator(mode="after")
    def _check_names(self) -> Self:
        try:
            bound = self.run_in != "loop" and bound_to_loop(self.code)
        except ExpressionError:  # a syntax error, which `start` reports
            return self
        if bound:
            raise ValueError(
                f"run_in: {self.run_in!r} is not supported because the code uses {bound}, which "
                'is only available in the event loop. Set "Run in" to "Event loop", or split the '
                "code."
            )
        return self

    def is_source(self) -> bool:
        """Return whether the code may send messages from timers or background tasks."""
        return any(name in self.code for name in ("node.every(", "node.after(", "node.spawn("))

    def listens_or_repeats(self) -> bool:
        """Return whether the code may repeat, or wait for events in a background task."""
        return "node.every(" in self.code or "node.spawn(" in self.code

    def input_files(self) -> Iterable[Input]:
        """Return the files and modules that the code names."""
        return python_paths(self.code).inputs

    def uses_folder(self) -> bool:
        """Return True: code may open files."""
        return True

    def runs_file_code(self) -> bool:
        """Return whether the code mentions files and shares its process with other flows."""
        return self.run_in != "process" and mentions_files(self.code)

    def starts_late(self) -> bool:
        """Return whether it does nothing before the first message."""
        return is_body(self.code) and self.run_in == "loop"

    def makes_parts(self) -> Literal["result", "stream"]:
        """Return "stream" if the code may send messages one by one, otherwise "result"."""
        return "stream" if "send" in self.code or "yield" in self.code else "result"

    def start(self, ctx: Context) -> Receive:
        if (policy := policy_of(ctx, self.sandbox)).confined or installation_of(ctx):
            if self.run_in == "dask" and not policy.confined:
                raise ExpressionError(
                    'Dask tasks cannot use the flow\'s Python environment. Set "Run in" to '
                    '"Separate process".'
                )
            with field(ctx, "code"):
                return start_confined(ctx, policy, self.code)
        where = ctx.name and f"<node {ctx.name}>"
        if self.run_in != "loop":
            with field(ctx, "code"):
                compile_code(self.code)
            heavy = ctx.service(HeavyWork)  # type: ignore[type-abstract]  # asked for by protocol
            display = display_from_threads(ctx) if self.run_in == "thread" else None
            work, route = PythonWork(self.code, where, ctx.new_id(), display), router(ctx)
            folder, mentioned = folder_of(ctx.service), python_paths(self.code)
            folder.track_modules(mentioned.modules)
            with folder.for_code(mentioned.paths).entered():
                receive = heavy.handler(
                    ctx,
                    self.run_in,
                    work,
                    take=lambda msg: msg,
                    send=lambda msg, result: route(msg.get("_msgid"), result),
                )
                if is_body(self.code) or self.run_in == "dask":  # a cluster may come up later
                    return receive
                load = heavy.handler(
                    ctx, self.run_in, work.load, take=lambda msg: msg, send=lambda *_: None
                )
            return loading_first(ctx, load, receive)
        with field(ctx, "code"):
            function = load_in_folder(self.code, names(ctx), ctx, where=where)
        return receiver(function, ctx)
