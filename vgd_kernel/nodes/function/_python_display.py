"""``display(value)`` for user code: shows a value below the node, as a notebook would."""

import asyncio
import base64
import io
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

from vgd_kernel.model import Context
from vgd_kernel.toolkit.values.serialize import to_jsonable

PLOTLY = "application/vnd.plotly.v1+json"

Display = Callable[..., None]
"""Takes values of any kind; None is not shown."""


def display_of(ctx: Context) -> Display:
    """Return ``display`` for code that runs with the flow."""

    def display(*values: Any) -> None:
        for value in values:
            for bundle in _bundles(value):
                ctx.display(bundle)

    return display


def display_from_threads(ctx: Context) -> Display:
    """Return ``display`` for code that runs in threads beside the flow."""
    loop = asyncio.get_running_loop()

    def display(*values: Any) -> None:
        for value in values:
            for bundle in _bundles(value):  # rendered now, before the code can change it
                loop.call_soon_threadsafe(ctx.display, bundle)

    return display


def _bundles(value: Any) -> list[dict[str, Any]]:
    """Return the MIME bundles that a notebook would show for a value or its figures."""
    if isinstance(value, ModuleType) and hasattr(value, "get_fignums"):  # matplotlib.pyplot
        return [_drawn(value.figure(number)) for number in value.get_fignums()]
    part = value
    while isinstance(part, (list, tuple)) and part:
        part = part[-1]  # `plot` returns lines, `subplots` a figure and its axes
    figure = getattr(part, "figure", None)  # of axes, lines, texts; a figure names itself
    if hasattr(figure, "savefig"):
        return [_drawn(figure)]
    return [] if value is None else [_bundle(value)]


def _drawn(figure: Any) -> dict[str, Any]:
    """Render a Matplotlib figure as PNG and close it, as a notebook does."""
    file = io.BytesIO()
    figure.savefig(file, format="png", bbox_inches="tight")
    if pyplot := sys.modules.get("matplotlib.pyplot"):
        pyplot.close(figure)
    return {"image/png": base64.b64encode(file.getvalue()).decode("ascii")}


def _bundle(value: Any) -> dict[str, Any]:
    if hasattr(value, "to_plotly_json"):  # by itself it would open a browser
        return {PLOTLY: to_jsonable(value.to_plotly_json())}
    try:
        from IPython.core.formatters import format_display_data
    except ImportError:  # workers may not have IPython
        return {"text/plain": repr(value)}
    bundle: dict[str, Any] = format_display_data(value)[0]
    return bundle
