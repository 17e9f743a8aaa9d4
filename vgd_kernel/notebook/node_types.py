"""The decorator that defines node types in a notebook: ``@vgd.node`` and ``@flow.node``."""

from collections.abc import Callable
from typing import Any, overload

from vgd_kernel.model.function_node import NodeClass, function_node
from vgd_kernel.model.registry import Registry, installed


@overload
def node(function: Callable[..., Any], /) -> NodeClass: ...


@overload
def node(*, registry: Registry | None = None, **facts: Any) -> Callable[..., NodeClass]: ...


def node(
    function: Callable[..., Any] | None = None, /, *, registry: Registry | None = None, **facts: Any
) -> NodeClass | Callable[..., NodeClass]:
    """Turn a function into a node type and add it to the palette, replacing any old version.

    A flow that you deploy or schedule takes the function along. To share the type itself, use
    `vgd_kernel.model.function_node` in a package with a ``vgd.nodes`` entry point.

    Args:
        function: The function, when the decorator is used without parentheses.
        registry: The registry to add the type to. Defaults to the palette shared by all flows.
        facts: ``type``, ``category``, ``color``, ``icon``, ``label``, ``outputs``, ``run_in`` and
            ``tags``.

    Returns:
        The node class, for use as in ``flow.add(scale(factor=3))``.
    """

    def decorate(function: Callable[..., Any]) -> NodeClass:
        cls = function_node(**facts)(function)
        (registry if registry is not None else installed()).add(cls, replace=True)
        return cls

    return decorate(function) if function is not None else decorate
