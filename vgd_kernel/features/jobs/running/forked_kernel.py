"""The kernel of a run that comes from the warm parent, and the provisioner that launches it.

The run's process forks a *spare* before it has read its task or started a thread. The spare waits
for the command and the environment of a kernel, and then runs that command's module.
"""

import json
import os
import runpy
import sys
import uuid
from importlib.machinery import PathFinder
from pathlib import Path
from typing import IO, Any, cast

from jupyter_client.connect import KernelConnectionInfo
from jupyter_client.manager import AsyncKernelManager
from jupyter_client.provisioning.local_provisioner import LocalProvisioner

from vgd_kernel.features.jobs.running.kernel_imports import differing_names
from vgd_kernel.system import posix
from vgd_kernel.system.forking import ForkedChild, replace_streams
from vgd_kernel.system.host import whole_environment
from vgd_kernel.toolkit.telemetry.tracing import TRACE_VARIABLE

_LAUNCHERS = ("ipykernel_launcher", "vgd_kernel")

_FOR_DEBUGGERS = "-Xfrozen_modules=off"
"""``ipykernel install`` adds this option, which matters only to the debugger."""

_RUN_PACKAGES = ("vgd_kernel", "papermill", "nbclient")
"""The parent has imported these for the run's process. A notebook gets them anew."""


class _Spare(ForkedChild):
    """A process that can become a kernel.

    Attributes:
        orders: Takes its one order. It exits if this closes without one.
        environment: The variables with which its libraries were imported.
        packages: Its top-level modules that a file in a notebook's folder would hide.
    """

    def __init__(self, pid: int, orders: IO[bytes]) -> None:
        super().__init__(pid)
        self.orders = orders
        self.environment = whole_environment()
        self.packages = {name.partition(".")[0] for name in sys.modules}
        self.packages -= sys.stdlib_module_names

    def can_run(self, environment: dict[str, str], folder: Path) -> bool:
        """Return whether a new interpreter would import the same libraries in the same way."""
        variables = differing_names(environment, self.environment) - {TRACE_VARIABLE}
        if not all(name.startswith("VGD_") for name in variables) or self.poll() is not None:
            return False
        names = self.packages & {file.name.partition(".")[0] for file in folder.iterdir()}
        specs = (PathFinder.find_spec(name, [str(folder)]) for name in names)
        return not any(spec and spec.origin for spec in specs)  # a local module comes first


_spares: list[_Spare] = []


def has_spare() -> bool:
    return bool(_spares)


def fork_spare(*, close: int) -> dict[str, Any] | None:
    """Fork the spare. In it, close a descriptor, and return the order for `run_kernel`."""
    reading, writing = os.pipe()
    if pid := posix.fork():
        os.close(reading)
        _spares.append(_Spare(pid, os.fdopen(writing, "wb")))
        return None
    posix.setsid()  # interrupts go to a kernel's process group
    os.close(writing)
    os.close(close)
    with Path(os.devnull).open("rb") as nothing:
        replace_streams(nothing.fileno(), 2, 2)
    with os.fdopen(reading, "rb") as orders:
        line = orders.readline()
    if not line.endswith(b"\n"):
        os._exit(0)
    return cast("dict[str, Any]", json.loads(line))


def end_spare() -> None:
    """End the spare, unless it has become a kernel."""
    while _spares:
        spare = _spares.pop()
        spare.orders.close()
        spare.wait()


def run_kernel(order: dict[str, Any]) -> None:
    """Run the kernel as ``python -m`` does. The caller returns, so that Python exits as usual."""
    os.environ.update(order["environment"])
    os.chdir(order["folder"])
    # `random` reseeds itself after a fork, but these would be the same in all runs
    if numpy_random := sys.modules.get("numpy.random"):
        numpy_random.seed()
    if multiprocessing := sys.modules.get("multiprocessing"):
        multiprocessing.current_process().authkey = os.urandom(32)
    for name in [name for name in sys.modules if name.partition(".")[0] in _RUN_PACKAGES]:
        del sys.modules[name]
    sys.argv[:] = order["arguments"]
    if not sys.flags.safe_path:
        sys.path.insert(0, order["folder"])
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)


def module_arguments(command: list[str]) -> list[str]:
    """Return what follows ``-m`` if a command starts an IPython kernel on this Python, else []."""
    program, own = Path(command[0]), Path(sys.executable)
    is_own = program.parent == own.parent and program.resolve() == own.resolve()
    match [word for word in command[1:] if word != _FOR_DEBUGGERS]:
        case ["-m", module, *arguments] if is_own and module in _LAUNCHERS:
            return [module, *arguments]
    return []


class ForkingProvisioner(LocalProvisioner):
    """Turns the spare into the kernel, or else starts one as usual."""

    async def launch_kernel(self, cmd: list[str], **kwargs: Any) -> KernelConnectionInfo:
        arguments, environment, folder = module_arguments(cmd), kwargs["env"], Path.cwd()
        if not (arguments and _spares and _spares[0].can_run(environment, folder)):
            end_spare()
            return await super().launch_kernel(cmd, **kwargs)
        spare, environment = _spares.pop(), {**environment, "JPY_PARENT_PID": str(os.getpid())}
        order = {"arguments": arguments, "environment": environment, "folder": str(folder)}
        with spare.orders:
            spare.orders.write(json.dumps(order).encode() + b"\n")
        self.process, self.cwd = cast(Any, spare), folder  # it has the methods of a Popen
        self.pid = self.pgid = spare.pid
        return self.connection_info


class ForkingKernelManager(AsyncKernelManager):
    """Launches its kernel with the `ForkingProvisioner`."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.kernel_id = str(uuid.uuid4())
        self.provisioner = ForkingProvisioner(
            kernel_id=self.kernel_id, kernel_spec=self.kernel_spec, parent=self
        )
