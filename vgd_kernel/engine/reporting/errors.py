"""Formats errors for logs, traces and catch nodes."""

import traceback

from vgd_kernel.model.errors import FlowError, RequestError

CODE = "<node"
"""The prefix of the file name under which a node's code is compiled."""


def error_text(error: str | BaseException) -> str:
    """Return an error's message, prefixed with its type unless it is a `FlowError`."""
    if isinstance(error, str):
        return error
    if isinstance(error, FlowError):
        return str(error)
    if isinstance(error, RequestError):
        return f"{error.name}: {error}"
    text = f"{type(error).__name__}: {error}" if str(error) else type(error).__name__
    return f"{text}{_line(error)}"


def _line(error: BaseException) -> str:
    """Return the line of node code that raised, in the format of Node-RED's function node."""
    lines = [
        line
        for frame, line in traceback.walk_tb(error.__traceback__)
        if frame.f_code.co_filename.startswith(CODE)
    ]
    return f" (line {lines[-1]})" if lines else ""
