"""The python node: runs the user's Python code on every message."""

from typing import Literal, Self

from pydantic import Field, model_validator

from vgd_kernel.model import (
    Context,
    NodeSpec,
    OutputsFrom,
    Receive,
    RunIn,
    code_field,
    run_in_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import field
from vgd_kernel.nodes.function._python_code import (
    is_body,
    load_in_folder,
    names,
    receiver,
    router,
    start_confined,
)
from vgd_kernel.nodes.function._python_node import PythonCodeNode, file_name_of
from vgd_kernel.nodes.function._python_work import bound_to_loop
from vgd_kernel.toolkit.python.table_functions import TableFunctions, takes_table
from vgd_kernel.toolkit.security.confinement import sandbox_field


class Python(PythonCodeNode):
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

    **Tables**: `def handle(df: pd.DataFrame)` receives the table in `payload` and returns a table,
    as in the *pipe* node. Code that names `"payload"` always receives the message.

    **Files and imports**: relative paths are resolved against the flow's folder (`node.folder`),
    and `import helpers` finds `helpers.py` there. A new run or deployment loads it if it changed.

    **A notebook's function** brings along copies of the variables that it uses, as they were when
    the node was added. Its imports follow the rule above.

    **Packages**: declare them in a *python environment* node.

    **Errors**: a *catch* node can handle exceptions that the code raises.

    **Run in**: long-running code blocks the entire flow. Run it in a thread, in a separate process
    (to use several cores) or on the Dask cluster, where it can return futures and Dask collections.
    In these modes the code can access only `msg` (and `env` and `display` in a thread), and cannot
    use `await`.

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
        roles=("python code",),
        outputs=OutputsFrom("outputs"),
        tags=("code", "script", "function", "python script"),
    )

    code: str = code_field("return msg", title="Code", language="python")
    outputs: int = Field(default=1, ge=0, le=64, title="Outputs")
    run_in: RunIn = run_in_field()
    sandbox: str = sandbox_field()

    @model_validator(mode="after")
    def _check_names(self) -> Self:
        try:
            bound = self.run_in != "loop" and bound_to_loop(self.code, self.run_in)
        except ExpressionError:  # a syntax error, which `start` reports
            return self
        if bound == "env":
            raise ValueError(
                f"run_in: {self.run_in!r} is not supported because the code uses env, which is not "
                'available in other processes. Set "Run in" to "Thread", or split the code.'
            )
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

    def runs_file_code(self) -> bool:
        """Return whether the code mentions files and shares its process with other flows."""
        return self.run_in != "process" and super().runs_file_code()

    def copies_table(self) -> bool:
        """Return whether the code is a function of a DataFrame, which runs as *pipe* does."""
        return self.outputs == 1 and takes_table(self.code)

    def starts_late(self) -> bool:
        """Return whether it does nothing before the first message."""
        return is_body(self.code) and self.run_in == "loop"

    def makes_parts(self) -> Literal["result", "stream"]:
        """Return "stream" if the code may send messages one by one, otherwise "result"."""
        return "stream" if "send" in self.code or "yield" in self.code else "result"

    @property
    def serves_many_items(self) -> bool:
        return True

    def start(self, ctx: Context) -> Receive:
        if self.copies_table():
            return self._start_table_step(ctx)
        if (policy := self._worker_policy(ctx, self.run_in)) is not None:
            with field(ctx, "code"):
                return start_confined(ctx, policy, self.code)
        if self.run_in != "loop":
            work, route = self._work(ctx, self.run_in), router(ctx)
            return self._off_loop_handler(ctx, self.run_in, work, route)
        with field(ctx, "code"):
            function = load_in_folder(self.code, names(ctx), ctx, where=file_name_of(ctx))
        return receiver(function, ctx)

    def _start_table_step(self, ctx: Context) -> Receive:
        """Run a function of a DataFrame as *pipe* does: in a thread, unless it needs the loop."""
        run_in = self.run_in
        with field(ctx, "code"):
            if run_in == "loop" and not bound_to_loop(self.code, "thread"):
                run_in = "thread"
        steps = ctx.service(TableFunctions)  # type: ignore[type-abstract]  # asked for by protocol
        return steps.handler(ctx, self._table_call(ctx, run_in, {}))
