"""Loads a new version in a fresh process, and warns if it loads only where it was added.

That process starts in an empty folder, and sees only installed packages, as a worker does. It
costs a few seconds and a second copy in memory, so it is skipped for a version that can name no
module of its own: ONNX, Hugging Face, and estimators made of scikit-learn's own parts.
"""

import ast
import importlib.util
import json
import logging
import sys
import tempfile
from pathlib import Path

import msgspec

from vgd_kernel.features.serving.errors import brief
from vgd_kernel.features.serving.loading import load
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.versions import Version
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system import process

TIMEOUT_S = 300.0
"""Long enough to import a large framework and read a 2 GiB file on a busy machine."""

_LOADED_ANYWAY = frozenset({"numpy", "scipy", "sklearn", *sys.stdlib_module_names})
"""The packages of every process that can load a scikit-learn model."""

_REMEDY = (
    "A version stores the functions and classes that the notebook or script itself defines, but "
    "no other modules or files. Define them there and pass the estimator or function to "
    "ModelRegistry.add(), or install the module as a package wherever the model runs."
)

logger = logging.getLogger(__name__)


class _Trial(msgspec.Struct):
    """The work of the fresh process: modules to find, or else a version's file to load."""

    version: Version
    file: str
    modules: list[str] = []


def check_elsewhere(registry: Registry, version: Version, *, is_own_function: bool = False) -> None:
    """Warn if a version fails to load in a fresh process.

    Args:
        is_own_function: The version is a function of this process. Any other Python model is a
            file, which adding must not run, so only its imports are looked up.
    """
    recipe = version.recipe
    trial = _Trial(version, str(registry.file(version.sha256).absolute()))
    if recipe.kind == "python" and not is_own_function:
        trial.modules = sorted(_imports_of(registry.read(version)) - sys.stdlib_module_names)
        is_needed = bool(trial.modules)
    else:
        packages = {name.partition(".")[0] for name in recipe.trusted}
        is_needed = is_own_function or bool(packages - _LOADED_ANYWAY)
    if not is_needed:
        return
    try:
        failure = _run(trial)
    except (OSError, process.TimeoutExpired) as error:
        logger.warning(
            "Version %d of %s was added, but could not be tested in a new process: %s.",
            version.version, version.name, brief(error),
        )  # fmt: skip
        return
    if failure:
        warn_not_portable(version, f"{failure} {_REMEDY}")


def warn_not_portable(version: Version, reason: str) -> None:
    """Report that a version was added although other processes cannot load it."""
    logger.warning(  # `warnings` would end scripts under -W error
        "Version %d of %s was added, but it does not load in a new process, so jobs and workers "
        "may fail to use it. %s",
        version.version, version.name, reason,
    )  # fmt: skip


def _imports_of(content: bytes) -> set[str]:
    """Return the packages that a Python file always imports."""
    modules = []
    for statement in ast.parse(content).body:
        if isinstance(statement, ast.Import):
            modules += [alias.name for alias in statement.names]
        elif isinstance(statement, ast.ImportFrom) and statement.module:
            modules.append(statement.module)
    return {module.partition(".")[0] for module in modules}


def _run(trial: _Trial) -> str:
    """Return why a trial failed; empty if it succeeded."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as empty:
        command = (sys.executable, "-P", "-m", __name__)
        request = msgspec.json.encode(trial)
        child = process.run(command, input=request, cwd=empty, timeout_s=TIMEOUT_S)
    if child.returncode == 0:
        return ""
    try:
        return str(json.loads(child.stdout.splitlines()[-1])["failure"])
    except LookupError, TypeError, ValueError:  # it crashed
        last_line = child.stderr.decode(errors="replace").strip().rpartition("\n")[2]
        return f"The process ended with code {child.returncode}. {last_line}".strip()


def _failure_of(trial: _Trial) -> str:
    if trial.modules:
        missing = [name for name in trial.modules if importlib.util.find_spec(name) is None]
        return f"It imports {', '.join(missing)}, which is not installed." if missing else ""
    try:
        load(Path(trial.file).read_bytes(), trial.version.recipe, trial.version.signature.features)
    except VgdError as error:
        return f"{str(error).rstrip('.')}."
    return ""


if __name__ == "__main__":
    if failure := _failure_of(msgspec.json.decode(sys.stdin.buffer.read(), type=_Trial)):
        sys.stdout.write(f"\n{json.dumps({'failure': failure})}\n")  # the model may print too
        sys.exit(1)
