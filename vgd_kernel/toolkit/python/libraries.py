"""Helpers for installed Python packages: entry points, availability checks and slow imports.

A missing optional library gets an error with its install command, and slow libraries are preloaded
in a thread.
"""

from __future__ import annotations

import contextlib
import sys
from functools import cache, lru_cache
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import REST_RUNS, NodeConfigError, Problem
from vgd_kernel.toolkit.python.garbage import importing

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint, EntryPoints

    from vgd_kernel.model.node import NodeSpec


_IMAGE = "_vgd_image"
"""A module that only the container images have; ``assemble.sh`` writes it."""

_WITHOUT_WHEEL = ("onnxruntime",) if sys.version_info >= (3, 15) else ()
"""Libraries that the extras omit on this version of Python; pyproject.toml has their markers."""


def entry_points(group: str) -> list[EntryPoint]:
    """Return a group's entry points. All packages are read again only if a folder has changed."""
    versions = []
    for folder in sys.path:
        with contextlib.suppress(OSError):
            versions.append((folder, Path(folder).stat().st_mtime_ns))
    return list(_entry_points(*versions).select(group=group))


@lru_cache(maxsize=1)
def _entry_points(*_versions: object) -> EntryPoints:
    from importlib.metadata import entry_points

    return entry_points()


def is_image() -> bool:
    """Return whether this is one of the container images, which are read-only."""
    return find_spec(_IMAGE) is not None


def install_command(extra: str) -> str:
    """Return the command that adds an extra of the package to this installation."""
    if not is_image():
        return f'pip install "visualgriddev[{extra}]"'
    image = import_module(_IMAGE)
    extras = f"{image.EXTRAS},{extra}".lstrip(",")
    return f"server_ext/deploy/build.sh --build-arg {image.ARGUMENT}={extras} and use the new image"


def no_wheel_advice(*modules: str) -> str:
    """Return advice if one of the modules is missing and no extra would install it, or else ""."""
    for name in modules:
        if name in _WITHOUT_WHEEL and not _is_installed(name):
            return (
                f"{name} has no wheel for Python 3.15 or later, so the extras omit it. "
                "To use it, install VisualGridDev with Python 3.14."
            )
    return ""


def is_missing(error: ImportError) -> bool:
    """Return whether a package is not installed, as opposed to installed and failing to load."""
    package = (error.name or "").partition(".")[0]
    if not (package and isinstance(error, ModuleNotFoundError)):
        return False
    module = sys.modules.get(package)  # a namespace package, such as google, has no file
    return not (_is_there(package) if module is None else getattr(module, "__file__", None))


def known_remedy(error: BaseException) -> str:
    """Return the remedy for a conflict that packages do not declare to pip, if it is one."""
    if "pyarrow requires NumPy 2" in str(error):
        return 'To keep NumPy 1, run pip install "pyarrow<26".'
    return ""


def import_failure(error: ImportError, extra: str) -> str:
    """Return the cause and the remedy for a failed import of a library of an extra."""
    if is_missing(error):
        return f"{error.name} is not installed. Run {install_command(extra)}."
    if remedy := known_remedy(error):
        return f"An installed package failed to load: {error}. {remedy}"
    return (
        f"An installed package failed to load: {error}. Run `vgd doctor` to check its version, or "
        f"{install_command(extra)}."
    )


def need_libraries(spec: NodeSpec, node: str) -> None:
    """Check that the modules that a node type needs are installed, without importing them.

    Raises:
        NodeConfigError: Some are missing. The problem says what to install.
    """
    names = dict.fromkeys(name.partition(".")[0] for name in spec.modules)
    missing = [name for name in names if not _is_installed(name)]
    if not missing:
        return
    command = install_command(spec.extra) if spec.extra else f"pip install {' '.join(missing)}"
    if is_image() and not spec.extra:
        command = "a container image that includes them"
    action = f"{REST_RUNS}; install them with {command}."
    package_advice = f"Install the packages with {command}."
    if advice := no_wheel_advice(*missing):
        action = f"{REST_RUNS}. {advice}"
        package_advice = advice
    problem = Problem(
        severity="error",
        node=node,
        type=spec.type,
        field="",
        seen=f"Missing Python packages: {', '.join(missing)}",
        expected="",
        action=action,
        code="missing-library",
        package_advice=package_advice,
    )
    raise NodeConfigError((problem,))


def _is_installed(name: str) -> bool:
    return sys.modules.get(name) is not None or _is_there(name)


def _is_there(name: str) -> bool:
    return name not in sys.modules and find_spec(name) is not None


@cache
def import_in_background(name: str) -> Thread:
    """Start importing a library in a thread, once, and return the thread.

    Importing it on the first message would block all flows of the process, for seconds in the case
    of pandas. Another import of it in the meantime waits for this one.
    """
    loading = Thread(target=_load, args=(name,), name=f"import {name}")
    loading.start()
    return loading


def prepare_for_openai() -> None:
    """Import httpx, or wait for the thread that is importing it. Call it before using openai.

    That SDK takes httpx from ``sys.modules`` if it is there, and fails if it is half imported.
    """
    import_module("httpx")


def preload(name: str) -> bool:
    """Import a module that nothing needs yet, and return whether that worked."""
    try:
        with importing():
            import_module(name)
    except Exception:  # noqa: BLE001 - the code that needs the module reports the error
        return False
    return True


def _load(name: str) -> None:
    with contextlib.suppress(ImportError), importing():  # its user reports the error
        import_module(name)
