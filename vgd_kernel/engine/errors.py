"""The text of an error, as logs, traces and catch nodes get it."""

from __future__ import annotations

import traceback

from vgd_kernel.model.errors import FlowError, RequestError

CODE = "<node"
"""Begin of the file name of code that stands in a node."""


def error_text(error: str | BaseException) -> str:
    """Return the text of an error: our own as it is, others with the name of their type."""
    if isinstance(error, str):
        return error
    if isinstance(error, FlowError):
        return str(error)
    if isinstance(error, RequestError):
        return f"{error.name}: {error}"
    text = f"{type(error).__name__}: {error}" if str(error) else type(error).__name__
    return f"{text}{_line(error)}"


def _line(error: BaseException) -> str:
    """Return where in the code of a node an error came up, as Node-RED's function nodes say it."""
    lines = [
        line
        for frame, line in traceback.walk_tb(error.__traceback__)
        if frame.f_code.co_filename.startswith(CODE)
    ]
    return f" (line {lines[-1]})" if lines else ""
