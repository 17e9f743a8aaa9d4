"""Answers a notebook canvas's palette manager requests, or forwards them to a space's server."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.community.installed import own_palette
from vgd_kernel.features.community.palette.requests import CHANGING, READING
from vgd_kernel.notebook.server import connect
from vgd_kernel.settings import whole_environment

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend


def attach(backend: CanvasBackend) -> None:
    """Add the ``packages.NAME`` request handlers; see `community.palette.manager`."""
    backend.questions.add(
        {f"packages.{name}": partial(_ask, name) for name in (*READING, *CHANGING)}
    )


async def _ask(question: str, /, space: bool = False, **arguments: Any) -> dict[str, Any]:
    return await asyncio.to_thread(_answer, question, arguments, in_space=space)


def _answer(question: str, arguments: Mapping[str, Any], *, in_space: bool) -> dict[str, Any]:
    if in_space:
        return connect().packages(question, arguments, in_space=True)
    answer = own_palette().answer(question, arguments)
    if question == "list":
        answer["hasSpace"] = bool(whole_environment().get("VGD_HUB_SERVICE"))
    return answer
