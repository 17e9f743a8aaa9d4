"""The warm parent: a zygote that imports libraries, and forks the processes of notebook runs.

It only imports, and sees no notebook, parameter or result. A run's process first forks its own
kernel (`forked_kernel`), so the two form the same tree as in a cold run, and are stopped, limited
and measured in the same way. They do not depend on the parent, and continue if it dies.
"""

import builtins
import gc
import json
import os
import shutil
import sys
import threading
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from typing import Any

import vgd_kernel
from vgd_kernel.features.jobs.running.kernel_imports import PACKAGES, package_of
from vgd_kernel.services.confinement.inside.forks import serve_forks
from vgd_kernel.system import posix
from vgd_kernel.system.forking import replace_streams
from vgd_kernel.system.host import whole_environment
from vgd_kernel.system.patches import defer_iri_grammar

MAX_RESTARTS = 3

_KERNEL_MODULES = ("ipykernel.ipkernel", "ipykernel.debugger")
_RUN_MODULES = ("forked_kernel", "notebook_client", "notebook_process")

_KERNEL_APP = "ipykernel.kernelapp"
"""Each kernel imports this itself, because it reads the ID of the process to end with."""

_INCIDENTAL = frozenset({"_pytest", "iniconfig", "pluggy", "py", "pytest", "rich"})
"""SciPy and scikit-learn import these if they are installed."""

_SHELL_READERS = frozenset({"pandas", "plotly"})
"""They ask on import whether they are in a kernel, and choose how to show tables and charts."""


def main(descriptor: int, plan_file: Path) -> None:
    """Import the modules of a plan, and fork runs. Only their kernels return from here."""
    plan, environment = json.loads(plan_file.read_bytes()), whole_environment()
    if sys.path != plan["path"]:
        sys.exit("The import path differs from that of the first run.")
    defer_iri_grammar()
    if unsafe := _preload(plan["modules"]):
        _restart_without(unsafe, plan_file, environment)
    # a collection in a child would copy every page that has objects
    gc.freeze()
    if serve_forks(descriptor, _fork, plan["idle_s"]) is not None:
        shutil.rmtree(plan_file.parent, ignore_errors=True)
        os._exit(0)  # the runs stop when their own input closes
    _run()


def _preload(modules: Sequence[str]) -> str:
    """Import what every run needs, and then the modules. Return the first one that is not safe."""
    for name in _KERNEL_MODULES:
        import_module(name)
    with _as_in_a_kernel() as shell_readers:
        for name in _RUN_MODULES:
            import_module(f"{__package__}.{name}")

        def is_pristine() -> bool:
            is_alone = threading.active_count() == 1
            return is_alone and shell_readers <= _SHELL_READERS and _KERNEL_APP not in sys.modules

        required, own = _loaded_packages(), f"{Path(vgd_kernel.__file__).parent}/"
        if not is_pristine() or any("/" in x and not x.startswith(own) for x in required):
            sys.exit("Python runs other code as it starts.")  # such as a user's sitecustomize
        for name in modules:
            if name in sys.modules or name == _KERNEL_APP:
                continue
            earlier = set(sys.modules)
            try:
                import_module(name)
            except Exception:  # noqa: BLE001 - a run that needs it reports the error
                return name
            if not is_pristine() or _loaded_packages(earlier) - required - PACKAGES - _INCIDENTAL:
                return name
    return ""


def _loaded_packages(earlier: set[str] | None = None) -> set[str]:
    """Return the `package_of` each module, except the earlier ones."""
    names = sys.modules.keys() - (earlier or ())
    files = (getattr(sys.modules[name], "__file__", None) for name in names)
    return {package_of(file) for file in files if isinstance(file, str)}


def _restart_without(module: str, plan_file: Path, environment: dict[str, str]) -> None:
    """Start over without a module and its submodules, since an import cannot be undone."""
    plan = json.loads(plan_file.read_bytes())
    plan["restarts"] = plan.get("restarts", 0) + 1
    if plan["restarts"] > MAX_RESTARTS:
        sys.exit(f"{module} cannot be imported before a fork.")
    plan["modules"] = [x for x in plan["modules"] if not f"{x}.".startswith(f"{module}.")]
    plan_file.write_bytes(json.dumps(plan).encode())
    os.execve(sys.executable, sys.orig_argv, environment)  # noqa: S606 - this same program


@contextmanager
def _as_in_a_kernel() -> Iterator[set[str]]:
    """Make ``get_ipython()`` return an empty kernel shell; yield the packages that ask for it."""
    shell_class = import_module("ipykernel.zmqshell").ZMQInteractiveShell
    getter = import_module("IPython.core.getipython")
    base = import_module("IPython.core.interactiveshell").InteractiveShell
    readers: set[str] = set()

    def initialized() -> bool:
        readers.add(sys._getframe(2).f_globals["__name__"].partition(".")[0])
        return True

    names: dict[str, Any] = vars(builtins)
    base._instance, base.initialized = shell_class.__new__(shell_class), initialized
    names["get_ipython"] = getter.get_ipython
    try:
        yield readers
    finally:
        base._instance = None
        del base.initialized, names["get_ipython"]


_lifeline = -1
"""In a run's process, a pipe that no other process has. Its end tells the platform of the exit."""


def _fork(descriptors: tuple[int, ...], *_: int) -> int:
    global _lifeline
    *streams, lifeline = descriptors
    pid = -1
    try:
        with warnings.catch_warnings(action="ignore"):  # of BLAS's threads, which handle a fork
            pid = posix.fork()
        if pid == 0:
            posix.setsid()
            replace_streams(*streams)
            _lifeline = lifeline
    finally:
        for descriptor in descriptors if pid else streams:
            os.close(descriptor)
    return pid


def _run() -> None:
    """Be the process of one run, or its kernel."""
    from vgd_kernel.features.jobs.running import forked_kernel, notebook_process

    if order := forked_kernel.fork_spare(close=_lifeline):
        forked_kernel.run_kernel(order)
        return
    notebook_process.main()
    forked_kernel.end_spare()
    sys.stderr.flush()
    sys.stdout.flush()
    os._exit(0)  # tearing down the libraries would cost more than the run
