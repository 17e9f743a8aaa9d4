"""Serializes exceptions from sandboxed code and identifies the rule that caused them."""

from __future__ import annotations

import errno
import os
import traceback
from collections.abc import Iterator
from itertools import islice
from typing import Any

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.reporting.reports import STACK_FRAMES
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.security.confinement import SandboxError, Violation, how_to_grant
from vgd_kernel.services.confinement.inside.hooks import RefusedError

MAX_CHARACTERS = 10_000

_NATIVE = (
    "The sandbox blocks libraries that open the flow's files in native code. Pass open(PATH, "
    "'rb') instead of the path."
)
_HIDDEN = (errno.EACCES, errno.EPERM, errno.ENOENT, errno.EROFS, errno.EXDEV)
_RULES: dict[Violation, str] = {
    "files": (
        "the sandbox refused this; sandboxed code can use only regular files in its scratch "
        "folder and granted paths, through open(). "
    )
    + how_to_grant("read", "PATH"),
    "output": "the file exceeds the size limit of the scratch folder",
    "processes": "sandboxed code has reached its thread limit",
    "system": "the sandbox does not allow this system call",
}


def texts_of(error: BaseException) -> dict[str, Any]:
    """Return an exception's message and traceback, as ``error`` and ``stack``."""
    failure = {"error": error_text(error)[:MAX_CHARACTERS], "stack": ""}
    if not isinstance(error, FlowError):
        lines = traceback.format_exception(error, limit=-STACK_FRAMES)
        failure["stack"] = "".join(lines)[-MAX_CHARACTERS:]
    return failure


def describe(error: BaseException, scratch: str, import_refusal: str = "") -> dict[str, Any]:
    """Return ``error`` and ``stack``, and ``kind`` when the sandbox is why it was raised.

    ``import_refusal`` says why the flow's folder is not granted; it is empty when it is.
    """
    failure = texts_of(error)
    causes = tuple(islice(_causes(error), 20))
    for cause in causes:
        if isinstance(cause, (RefusedError, SandboxError)):
            text = failure["error"].replace("RefusedError: [Errno 1] ", "")
            return {**failure, "error": text, "kind": cause.kind}
    for cause in causes:
        if hasattr(cause, "is_granted"):  # the file itself is the problem
            return failure
        if refusal := getattr(cause, "refusal", None):
            is_included = str(refusal) in failure["error"]
            text = (
                str(refusal) if cause is error or is_included else f"{failure['error']}. {refusal}"
            )
            return {**failure, "error": text, "kind": "files"}
        if isinstance(cause, ModuleNotFoundError) and import_refusal:
            text = f"{failure['error']}. It is not installed. If it is next to the flow: "
            return {**failure, "error": text + import_refusal, "kind": "files"}
        if isinstance(cause, OSError) and cause.filename is None and _is_native(cause):
            return {**failure, "error": f"{failure['error']}. {_NATIVE}", "kind": "files"}
    for cause in causes:
        if kind := _violation(cause, scratch):
            return {**failure, "error": f"{failure['error']}: {_RULES[kind]}", "kind": kind}
    return failure


def _is_native(error: OSError) -> bool:
    """Return whether native code failed to open a file; such errors have no filename."""
    return error.errno in (errno.ENOENT, errno.EACCES)


def is_out_of_memory(error: BaseException) -> bool:
    return any(
        isinstance(cause, MemoryError) or getattr(cause, "errno", None) == errno.ENOMEM
        for cause in islice(_causes(error), 20)
    )


def _causes(error: BaseException | None) -> Iterator[BaseException]:
    while error is not None:
        yield error
        error = error.__cause__ or error.__context__


def _violation(error: BaseException, scratch: str) -> Violation | None:
    if isinstance(error, RuntimeError) and "can't start new thread" in str(error):
        return "processes"
    if not isinstance(error, OSError):
        return None
    if error.errno == errno.EFBIG:
        return "output"
    paths = [path for path in (error.filename, error.filename2) if isinstance(path, (str, bytes))]
    if paths and error.errno in _HIDDEN:
        places = (os.path.abspath(os.fsdecode(path)) for path in paths)  # noqa: PTH100 - no links
        is_own = all(place.startswith(f"{scratch}/") for place in places)
        return None if is_own and error.errno == errno.ENOENT else "files"
    return "system" if error.errno == errno.EPERM else None
