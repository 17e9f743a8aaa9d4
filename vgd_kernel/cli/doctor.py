"""``vgd doctor``: check that this installation works."""

import argparse
import importlib
import json
import platform
import sys
from collections.abc import Callable, Iterator
from functools import cache, partial
from importlib import metadata
from importlib.util import find_spec
from typing import Literal, NamedTuple

from packaging.requirements import Requirement

from vgd_kernel.feature import features, part_names
from vgd_kernel.model.registry import installed
from vgd_kernel.toolkit.python.libraries import install_command, known_remedy, no_wheel_advice

NAME = "doctor"
HELP = "check that node types, features and the server extension load in this environment"
PERMISSION = ""

_PACKAGE = "visualgriddev"
_CORE_LIBRARIES = ("aiohttp", "distributed", "py_mini_racer", "uvicorn", "zmq")
"""The core's counterpart of `Feature.libraries`; they are checked if they are installed."""

_PARTS = ("settings", "run_services", "client", "flow_checks", "questions", "worker_part")


class Check(NamedTuple):
    """One line of the report. An ``absent`` optional package is not a failure."""

    status: Literal["ok", "absent", "warning", "failed"]
    name: str
    detail: str = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare no arguments."""


def run(arguments: argparse.Namespace) -> int:
    """Print each check as it ends; return 1 if one failed."""
    has_failed = False
    groups = _versions, _node_types, _parts, _collaboration
    for check in (check for group in groups for check in group()):
        has_failed |= check.status == "failed"
        line = f"{check.status:<8} {check.name}: {check.detail}".removesuffix(": ")
        print(json.dumps(check._asdict()) if arguments.json else line, flush=True)
    return int(has_failed)


@cache
def _version(package: str) -> str:
    try:
        return metadata.version(package)
    except metadata.PackageNotFoundError:
        return ""


def _versions() -> Iterator[Check]:
    python = f"Python {platform.python_version()} in {sys.prefix}"
    yield Check("ok", f"VisualGridDev {_version(_PACKAGE)}", python)
    requirements = [Requirement(line) for line in metadata.requires(_PACKAGE) or ()]
    extras = {*metadata.metadata(_PACKAGE).get_all("Provides-Extra", ())} - {"dev", "docs"}
    problems = {}
    for each in requirements:
        version, marker = _version(each.name), each.marker
        if version and each.specifier.contains(version, prereleases=True):
            continue
        state = f"version {version} is not supported" if version else "not installed"
        detail = f'{state}. Run pip install "{each.name}{each.specifier}".'
        if marker is None or marker.evaluate({"extra": ""}):
            problems[each.name] = Check("failed", each.name, detail)
        elif version and any(marker.evaluate({"extra": extra}) for extra in extras):
            problems.setdefault(each.name, Check("warning", each.name, detail))
    yield from problems.values() or [Check("ok", "package versions")]


def _node_types() -> Iterator[Check]:
    registry = installed()
    types = registry.shown
    failures = [Check("failed", "node types", text) for text in registry.broken.values()]
    yield from failures or [Check("ok", f"{len(types)} node types")]
    extras = {name: cls.spec.extra for cls in types.values() for name in cls.spec.modules}
    libraries = (name for feature in features().values() for name in feature.libraries)
    extras |= {name: "" for name in (*_CORE_LIBRARIES, *libraries) if find_spec(name)}
    for module, extra in sorted(extras.items()):
        if advice := no_wheel_advice(module):
            yield Check("absent", module, advice)
        elif find_spec(module.partition(".")[0]) is None:
            advice = f" To use the nodes that need it, run {install_command(extra)}."
            yield Check("absent", module, "not installed." + (advice if extra else ""))
        else:
            yield _loads(module, partial(importlib.import_module, module))


def _parts() -> Iterator[Check]:
    names = [name for part in _PARTS for name in part_names(part)]
    checks = [_loads(name, partial(importlib.import_module, name)) for name in names]
    yield from [check for check in checks if check.status != "ok"] or [Check("ok", "features")]
    for name, library, load in (
        ("notebook canvas", "anywidget", _load_canvas),
        ("server extension", "jupyter_server", _load_server),
    ):
        absent = Check("absent", name, f"{library} is not installed.")
        yield _loads(name, load) if find_spec(library) else absent


def _collaboration() -> Iterator[Check]:
    """Report whether reopened documents can lose text; see `vgd_server.edit_history`."""
    version = _version("jupyter-collaboration")
    if not version or not find_spec("jupyter_server_ydoc"):
        return
    name = f"jupyter-collaboration {version}"
    try:
        from jupyter_core.paths import jupyter_config_path
        from jupyter_server.extension.config import ExtensionConfigManager

        settings = ExtensionConfigManager(read_config_path=jupyter_config_path())
        enabled = settings.get_jpserver_extensions()
    except (ImportError, OSError, ValueError) as error:
        yield Check("warning", name, f"Jupyter's settings could not be read: {error}")
        return
    if not enabled.get("jupyter_server_ydoc"):
        yield Check("ok", name, "turned off")
    elif enabled.get("vgd_server"):
        yield Check("ok", name, "the server extension repairs the gaps in its edit history")
    else:
        detail = (
            "a reopened notebook can lose code, because the server extension that repairs its "
            "edit history is turned off. Run jupyter server extension enable vgd_server."
        )
        yield Check("warning", name, detail)


def _load_canvas() -> None:
    importlib.import_module("vgd_kernel").Flow().canvas.close()


def _load_server() -> None:
    for name in ("vgd_server.app", *part_names("server")):
        importlib.import_module(name)
    importlib.import_module("vgd_server.routes").routes()


def _loads(name: str, load: Callable[[], object]) -> Check:
    try:
        load()
    except Exception as error:  # noqa: BLE001 - an import may raise anything
        detail = f"{type(error).__name__}: {error}. {known_remedy(error)}".removesuffix(". ")
        return Check("failed", name, detail)
    return Check("ok", name)
