"""The base class of the nodes that run the user's Python code, and the places where it runs."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from pydantic import ValidationInfo, field_validator

from vgd_kernel.model import Context, Message, Node, Receive, RunIn
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import field, tolerant
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.nodes.function._python_code import (
    compile_code,
    is_body,
    load_in_folder,
    load_table_function,
    mentions_files,
    names,
)
from vgd_kernel.nodes.function._python_display import display_from_threads
from vgd_kernel.nodes.function._python_work import (
    PythonWork,
    TableWork,
    ThreadEnvironment,
    ThreadWork,
    loading_first,
)
from vgd_kernel.toolkit.python.code_analysis import python_paths
from vgd_kernel.toolkit.python.environment import installation_of
from vgd_kernel.toolkit.python.table_functions import TableCall, checked_table
from vgd_kernel.toolkit.runtime.folders import Input, folder_of
from vgd_kernel.toolkit.security.confinement import NodeCode, Policy, Sandboxes, policy_of


class PythonCodeNode(Node):
    """A node with the fields ``code`` and ``sandbox``, and the role ``python code``."""

    if TYPE_CHECKING:  # subclasses declare the fields, with their own defaults and order
        code: str
        sandbox: str

    @field_validator("code", check_fields=False)
    @classmethod
    def _check_code(cls, value: str, info: ValidationInfo) -> str:
        if tolerant(info):  # falling back to the default code would hide the error
            return value
        try:
            compile_code(value)
        except ExpressionError as error:
            raise ValueError(str(error)) from None
        return value

    def input_files(self) -> Iterable[Input]:
        """Return the files and modules that the code names."""
        return python_paths(self.code).inputs

    def uses_folder(self) -> bool:
        """Return True: code may open files."""
        return True

    def runs_file_code(self) -> bool:
        """Return whether the code mentions files."""
        return mentions_files(self.code)

    def _worker_policy(self, ctx: Context, run_in: RunIn) -> Policy | None:
        """Return the policy of the code's worker; None if it needs no sandbox or environment."""
        policy = policy_of(ctx, self.sandbox)
        if policy.confined:
            return policy
        if installation_of(ctx) is None:
            return None
        if run_in == "dask":
            raise ExpressionError(
                'Dask tasks cannot use the flow\'s Python environment. Set "Run in" to '
                '"Separate process".'
            )
        return policy

    def _work(self, ctx: Context, run_in: RunIn) -> PythonWork:
        """Return the code as work for a thread, a process or Dask."""
        with field(ctx, "code"):
            compile_code(self.code)
        where = file_name_of(ctx)
        if run_in != "thread":
            return PythonWork(self.code, where, ctx.new_id())
        display, env = display_from_threads(ctx), ThreadEnvironment(ctx)
        return ThreadWork(self.code, where, ctx.new_id(), display, env=env)

    def _off_loop_handler(
        self,
        ctx: Context,
        run_in: RunIn,
        work: PythonWork | TableWork,
        send: Callable[[Message, Any], None],
    ) -> Receive:
        """Return a handler that does the work elsewhere, and passes each result to ``send``."""
        heavy = ctx.service(HeavyWork)  # type: ignore[type-abstract]  # asked for by protocol
        folder, mentioned = folder_of(ctx.service), python_paths(self.code)
        folder.track_modules(mentioned.modules)
        with folder.entered():
            receive = heavy.handler(ctx, run_in, work, take=lambda msg: msg, send=send)
            if is_body(self.code) or run_in == "dask":  # a cluster may come up later
                return receive
            load = heavy.handler(ctx, run_in, work.load, take=lambda msg: msg, send=lambda *_: None)
        return loading_first(ctx, load, receive)

    def _table_call(self, ctx: Context, run_in: RunIn, arguments: Mapping[str, Any]) -> TableCall:
        """Start the code, and return a function that calls ``handle(*tables, **arguments)``."""
        if (policy := self._worker_policy(ctx, run_in)) is not None:
            with field(ctx, "code"):
                compile_code(self.code)
            sandboxes = ctx.service(Sandboxes)  # type: ignore[type-abstract]  # by protocol
            return sandboxes.table_call(ctx, policy, NodeCode(self.code), arguments)
        if run_in == "loop":
            return self._table_call_on_loop(ctx, arguments)
        work = TableWork(self._work(ctx, run_in))
        receive: Callable[[Message], Any] = self._off_loop_handler(
            ctx, run_in, work, lambda request, result: request.update(result=result)
        )

        async def call(*tables: Any, **named_tables: Any) -> Any:
            request = {"tables": tables, "named_tables": named_tables, "arguments": arguments}
            await receive(request)
            return request["result"]

        return call

    def _table_call_on_loop(self, ctx: Context, arguments: Mapping[str, Any]) -> TableCall:
        with field(ctx, "code"):
            function = load_in_folder(
                self.code, names(ctx), ctx, where=file_name_of(ctx), loader=load_table_function
            )

        async def call(*tables: Any, **named_tables: Any) -> Any:
            result = function(*tables, **named_tables, **arguments)
            return checked_table(await result if inspect.isawaitable(result) else result)

        return call


def file_name_of(ctx: Context) -> str:
    """Return the file name of a node's code in tracebacks; empty for an unnamed node."""
    return ctx.name and f"<node {ctx.name}>"
