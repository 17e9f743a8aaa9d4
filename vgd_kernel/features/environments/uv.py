"""Finds and runs uv."""

import asyncio
import re
import shutil
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

from vgd_kernel.model.errors import FlowError
from vgd_kernel.settings import process_environment
from vgd_kernel.system.process import PIPE, describe_exit, start

MAX_ERROR_LENGTH = 1200


class PackageError(FlowError):
    """Packages or files cannot be locked, fetched or installed."""


def find_uv() -> str:
    """Return the path of the uv executable.

    Raises:
        PackageError: It is not installed.
    """
    with suppress(ImportError, FileNotFoundError):
        from uv import find_uv_bin

        return find_uv_bin()
    if program := shutil.which("uv"):
        return program
    raise PackageError(
        "uv, which installs Python packages, is missing on this machine. Run `pip install uv`, or "
        "use a container image that includes it, such as the server image."
    )


def has_uv() -> bool:
    """Return whether uv is installed; the small install and the worker images lack it."""
    with suppress(PackageError):
        return bool(find_uv())
    return False


async def run_uv(
    *arguments: str | Path,
    folder: Path | None = None,
    variables: Mapping[str, str] | None = None,
    is_configured: bool = True,
    timeout_s: float = 3600,
    on_messages: Callable[[str], object] | None = None,
) -> str:
    """Run uv and return its output; canceling the call ends it.

    Args:
        is_configured: Whether this machine's ``uv.toml`` and ``UV_*`` variables apply.
        on_messages: Gets its warnings and other messages in full.

    Raises:
        PackageError: It failed; the text has no passwords.
    """
    environment = process_environment()
    if not is_configured:
        environment = {k: v for k, v in environment.items() if not k.startswith("UV_")}
        environment["UV_NO_CONFIG"] = "1"
    environment |= {"UV_PYTHON_DOWNLOADS": "never", "UV_NO_WRAP": "1", **(variables or {})}
    verbosity = "--no-progress" if on_messages else "--quiet"
    command = [find_uv(), verbosity, "--no-cache", "--color=never", *arguments]
    try:
        process = await start(command, stdout=PIPE, stderr=PIPE, env=environment, cwd=folder)
    except OSError as error:
        raise PackageError(f"uv cannot be started: {error}.") from None
    try:
        output, errors = await asyncio.wait_for(process.communicate(), timeout_s)
    except TimeoutError:
        raise PackageError(f"uv did not finish within {timeout_s:g} s.") from None
    finally:
        await process.stop()
    if on_messages:
        on_messages(errors.decode(errors="replace"))
    if process.returncode:
        words = re.sub(r"[×╰├│─▶]|^error:|(?<=://)[^/\s]*@", "", errors.decode(errors="replace"))
        text = (
            " ".join(words.split())[:MAX_ERROR_LENGTH] or f"uv {describe_exit(process.returncode)}"
        )
        raise PackageError(f"{text.rstrip('.')}.")
    return output.decode()
