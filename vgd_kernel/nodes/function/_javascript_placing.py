"""Where the JavaScript of a function runs: as Python, in the isolate, companion or a sandbox."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.model import Context, Receive
from vgd_kernel.model.confinement import policy_of
from vgd_kernel.nodes.function._javascript import FileFunction, JavaScriptFunction
from vgd_kernel.nodes.function._javascript_border import border_of
from vgd_kernel.nodes.function._javascript_code import (
    check_modules,
    modules_to_load,
    runs_in_nodejs,
)
from vgd_kernel.nodes.function._javascript_companion import CompanionFunction
from vgd_kernel.nodes.function._javascript_confined import ConfinedFunction
from vgd_kernel.nodes.function._javascript_needs import Needs, without_comments
from vgd_kernel.nodes.function._javascript_simple import SimpleFunction, simple
from vgd_kernel.nodes.function._typescript import without_types

if TYPE_CHECKING:
    from vgd_kernel.nodes.function.function import Function


def start_javascript(config: Function, ctx: Context) -> Receive:
    """Load the code where it runs fastest with all that it needs, and return its handler."""
    config = without_types(config, ctx.service)
    check_modules(config.libs, ctx)
    if (policy := policy_of(ctx, config.sandbox)).confined:
        return ConfinedFunction(config, ctx, policy).receive
    if _starts_with_companion(config, ctx):
        return CompanionFunction(config, ctx).receive
    if (translation := simple(config)) is not None:
        return SimpleFunction(config, ctx, translation).receive
    if not {"fs", "fs/promises"}.isdisjoint(modules_to_load(config.libs)):
        return FileFunction(config, ctx).receive
    return JavaScriptFunction(config, ctx).receive


def _starts_with_companion(config: Function, ctx: Context) -> bool:
    """Tell whether its modules load there, or it reads at its start a context value from there."""
    if runs_in_nodejs(config.libs, ctx.service, confined=False):
        return True
    keys = border_of(ctx).companion_keys if config.initialize else ()
    return bool(keys) and Needs(without_comments(config.initialize), ctx).reads(keys)


__all__ = ("start_javascript",)
