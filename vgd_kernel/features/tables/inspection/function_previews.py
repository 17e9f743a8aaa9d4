"""Previews a *pipe* step without the side effects of its code.

A form previews every draft, and also the steps before it, so the code runs in a sandbox that can
neither use the flow's files nor connect to anything. If that is not enough for the code, or this
machine has no such sandbox, later steps use the table from the last run.
"""

import ast
from collections.abc import Callable
from typing import Any

from vgd_kernel.engine.planning.compile import NodePlan, Plan
from vgd_kernel.features.tables.nodes.pipe import Pipe
from vgd_kernel.features.tables.preview import FieldError, NeedsRunError
from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.errors import MessageError
from vgd_kernel.nodes.function._python_trial import try_table_function
from vgd_kernel.services.confinement.service import TABLES
from vgd_kernel.toolkit.python.environment import declarations
from vgd_kernel.toolkit.python.table_functions import TableCall
from vgd_kernel.toolkit.security.confinement import CodeError, Policy, SandboxError, Sandboxes

_LIMITS = Policy(confined=True, least_level="kernel", time_s=10, memory_mib=2048, output_mib=256)

_NEEDS_RUN = "Run the flow to see the result."
_NO_ACCESS = (
    "The preview shows the input, because it runs the function without files, the network or your "
    f"own modules and packages. {_NEEDS_RUN}"
)


def sandboxed_call(
    config: Pipe, node: NodePlan, plan: Plan, policy: Policy, sandboxes: Callable[[], Sandboxes]
) -> TableCall:
    """Return a call of a node's function that raises `NeedsRunError` if it cannot be previewed."""

    async def call(*tables: Any, **named_tables: Any) -> Any:
        if declarations(each.entry for each in plan.nodes.values()):
            raise NeedsRunError(_NO_ACCESS)
        is_confined = policy.confined or bool(config.sandbox)
        variables = _named_variables(config.code, node, plan, hides_process=is_confined)
        try:
            service = sandboxes()
        except KeyError:  # this editor has no services
            raise NeedsRunError(_NO_ACCESS) from None
        try:
            worker = service.open(_LIMITS.stricter(policy), dict, modules=TABLES)
            try:
                arguments = named_tables | config.keyword_arguments()
                result = await worker.call(
                    try_table_function, config.code, list(tables), arguments, variables
                )
            finally:
                await worker.close()
        except CodeError as error:
            raise FieldError(str(error), field="code") from None
        except (SandboxError, MessageError) as error:
            text = f"The preview shows the input, because its sandbox stopped: {error.seen}."
            raise NeedsRunError(f"{text} {_NEEDS_RUN}") from None
        if result is None:
            raise NeedsRunError(_NO_ACCESS)
        return result

    return call


def _named_variables(
    code: str, node: NodePlan, plan: Plan, *, hides_process: bool
) -> dict[str, Any]:
    """Return the values of the environment variables whose names are strings in the code."""
    constants = (each for each in ast.walk(ast.parse(code)) if isinstance(each, ast.Constant))
    variables = {}
    for name in {each.value for each in constants if isinstance(each.value, str)}:
        value = plan.environment.get(node.entry, name)
        of_process = plan.environment.process.get(name.replace("$parent.", ""), UNDEFINED)
        if value is not UNDEFINED and not (hides_process and value == of_process):
            variables[name] = value
    return variables
