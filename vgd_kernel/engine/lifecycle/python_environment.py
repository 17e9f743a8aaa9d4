"""Opens the Python environment that a flow declares, and finds the nodes that cannot use it."""

import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.node import Node
from vgd_kernel.toolkit.python.code_analysis import python_paths
from vgd_kernel.toolkit.python.environment import Installation, PythonEnvironments, declarations


async def open_installation(
    entries: Iterable[Mapping[str, Any]], services: Mapping[type, Any], note: Callable[[str], None]
) -> Installation | None:
    """Return the environment of a flow, which may be a failed one; None if it declares none."""
    if not declarations(entries):
        return None
    environments: PythonEnvironments | None = services.get(PythonEnvironments)
    if environments is None:
        return Installation(failure="This run cannot build Python environments.")
    try:
        return await environments.open(list(entries), note)
    except (VgdError, OSError) as error:
        return Installation(failure=str(error))


def check_outsider(config: Node, installation: Installation, ctx: Context) -> None:
    """Check that a node outside the environment does not silently use a local package version.

    Raises:
        FlowError: Its code imports a package that the flow declares.
    """
    if names := sorted(installation.names.intersection(_code_imports(config))):
        raise FlowError(
            f"Its code imports {names[0]}, but only python and function nodes run in the flow's "
            "Python environment. Move that code to a python node."
        )
    if names := sorted(installation.names.intersection(_function_imports(config))):
        ctx.log(
            f"This node uses this process's {names[0]}, not the version that the flow declares. "
            "Use a python node to get that one.",
            level="warn",
        )
    elif "runs notebook" in config.spec.roles and installation.names:
        ctx.log("A notebook uses its kernel's packages, not those of the flow.", level="warn")


def _code_imports(config: Node) -> Iterator[str]:
    for name, field in type(config).model_fields.items():
        extra: Any = field.json_schema_extra
        if isinstance(extra, dict) and extra.get("x-vgd", {}).get("language") == "python":
            yield from python_paths(str(getattr(config, name))).modules


def _function_imports(config: Node) -> Iterator[str]:
    function = getattr(type(config), "function", None)
    if inspect.isfunction(function):
        for name in function.__code__.co_names:
            module = inspect.getmodule(function.__globals__.get(name))
            yield (module.__name__ if module else name).partition(".")[0]
