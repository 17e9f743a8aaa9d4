"""Creates Node.js sidecars for function nodes, with the permissions that the settings allow."""

import json
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from vgd_kernel.model.services import FlowLimits
from vgd_kernel.services.confinement import landlock, seccomp
from vgd_kernel.services.confinement.layers import WITHOUT_FORK, Layers, refusal
from vgd_kernel.services.nodejs.executable import NodeJs, find_nodejs
from vgd_kernel.services.nodejs.functions import launcher
from vgd_kernel.services.nodejs.functions.confined import ConfinedProcess
from vgd_kernel.services.nodejs.functions.sidecar import FunctionSidecar
from vgd_kernel.services.nodejs.process import SCRIPTS, Launch
from vgd_kernel.system.host import CAN_FORK, CAN_PASS_SOCKETS, HAS_KERNEL_SANDBOX, whole_environment
from vgd_kernel.toolkit.js.sidecar import ConfinedSidecar, Sidecar, SidecarListener
from vgd_kernel.toolkit.security.confinement import TEMPORARY, Level, Policy

_HERE = Path(__file__).parent


@dataclass(frozen=True, slots=True)
class FunctionSidecarFactory:
    """Implements `vgd_kernel.toolkit.js.sidecar.Sidecars`.

    Attributes:
        node: The executable; if empty, `find_nodejs` chooses one.
        may_use_network: Whether code may open connections and ports.
        memory_mib: The heap size; including buffers, the process may use twice as much.
        palette: The palette manager's folder, for packages that are not next to the flows.
        least_level: The machine's minimum sandbox level, which applies whatever a policy asks for.
    """

    node: str = ""
    may_use_network: bool = True
    memory_mib: int = 1024
    silence_s: float = 10.0
    palette: Path | None = None
    least_level: Level = "process"

    def check(self) -> None:
        """Raise an error unless a suitable Node.js is installed."""
        find_nodejs(self.node)

    def create(
        self, limits: FlowLimits, environment: Mapping[str, str], listener: SidecarListener
    ) -> Sidecar:
        nodejs = find_nodejs(self.node)
        folder = Path(limits.module_folder).absolute()
        options = [f"--max-old-space-size={self.memory_mib}", "--no-warnings"]
        rights = {"files": limits.code_files, "network": self.may_use_network}
        variables = dict(environment)
        if not all(rights.values()):  # else the commands that code may start can do anything
            options += self._permissions(None if limits.code_files else folder)
            variables.pop("NODE_OPTIONS", None)
        launch = Launch(
            nodejs,
            _HERE / "host.js",
            (
                str(folder),
                str(self.palette or ""),
                *(name for name, is_granted in rights.items() if is_granted),
            ),
            tuple(options),
            folder=Path(limits.code_folder) if limits.code_folder else None,
            environment=variables,
            silence_s=self.silence_s,
        )
        return FunctionSidecar(launch, listener, 2 * self.memory_mib * 2**20)

    def confined(
        self,
        policy: Policy,
        limits: FlowLimits,
        environment: Mapping[str, str],
        listener: SidecarListener,
        *,
        needs_nodejs: bool,
    ) -> ConfinedSidecar:
        folder = Path(limits.module_folder).absolute()
        policy = policy.at_least(self.least_level)
        if not self.may_use_network:
            policy = replace(policy, network=())
        readable = map(str, self._code_folders(folder) if needs_nodejs else ())
        launcher = launcher_for(policy, readable, is_isolate=not needs_nodejs)
        nodejs = find_nodejs(self.node) if needs_nodejs else NodeJs(Path(sys.executable), ())
        variables = {name: text for name, text in environment.items() if name != "NODE_OPTIONS"}
        if zone := whole_environment().get("TZ"):  # for dates; sandboxed Python has it too
            variables.setdefault("TZ", zone)

        def launch_in(scratch: str) -> Launch:
            launch = Launch(
                nodejs,
                _HERE / "host.js",
                folder=Path(scratch),
                environment={**variables, "TMPDIR": str(Path(scratch, TEMPORARY))},
                silence_s=max(policy.time_s, 2.0),  # tolerate a busy machine
                launcher=launcher,
            )
            if not needs_nodejs:
                return launch
            options = (
                *(f"--max-old-space-size={policy.memory_mib}", "--no-warnings"),
                "--openssl-config=/dev/null",  # it cannot read the system's, and would end
                *self._permissions(folder),
                f"--allow-fs-read={Path(scratch).resolve()}",
                f"--allow-fs-write={Path(scratch).resolve() / '.*'}",  # it is discarded
            )
            arguments = (str(folder), str(self.palette or ""), "policy")
            return replace(launch, options=options, arguments=arguments)

        return ConfinedProcess(launch_in, listener, policy, is_isolate=not needs_nodejs)

    def _permissions(self, only_below: Path | None) -> Iterator[str]:
        """Yield the options of Node.js's permission model: no commands, threads or addons."""
        yield "--permission"
        # On Windows, our channel is a named pipe, so only confinement.js can refuse the network.
        if self.may_use_network or not CAN_PASS_SOCKETS:
            yield "--allow-net"
        if only_below is None:
            yield from ("--allow-fs-read=*", "--allow-fs-write=*")
            return
        for folder in self._code_folders(only_below):
            yield f"--allow-fs-read={folder / '*'}"

    def _code_folders(self, home: Path) -> set[Path]:
        """Return the folders of our scripts, and of the packages that flows in a folder find."""
        packages = [place / "node_modules" for place in (home, *home.parents)]
        folders = [SCRIPTS, _HERE, *filter(Path.is_dir, packages)]
        if self.palette is not None:  # also while it is empty: packages come while flows run
            folders.append(self.palette / "node_modules")
        return {*folders, *map(Path.resolve, folders)}


_LANDLOCK_KNOWS_PORTS = 4
_CREATE_RULESET, _GET_SECCOMP = 444, 21


def launcher_for(policy: Policy, readable: Iterable[str], *, is_isolate: bool) -> tuple[str, ...]:
    """Return the command prefix that sandboxes a process.

    Raises:
        SandboxError: This machine's sandbox level is below the policy's minimum.
    """
    ports = [] if is_isolate else _ports(policy)
    layers, version = _layers()
    holding = [name for name, why_not in layers.items() if not why_not]
    if ports != [] and 0 < version < _LANDLOCK_KNOWS_PORTS:
        layers = {**layers, "Landlock": "port rules require Linux 6.7"}
    if error := refusal(layers, policy):
        raise error
    rules = launcher.Rules(
        is_isolate=is_isolate,
        layers=holding,
        readable=list(readable),
        ports=ports,
        memory_mib=policy.memory_mib,
        scratch_mib=policy.scratch_mib,
    )
    return sys.executable, "-P", "-m", launcher.__name__, json.dumps(rules)


def _ports(policy: Policy) -> list[int] | None:
    """Return the ports that the policy names; None when a rule leaves its port open."""
    ports = [rule.rpartition("]")[2].partition(":")[2] for rule in policy.network]
    if not all(map(str.isdecimal, ports)):
        return None
    return sorted({int(port) for port in ports if int(port) < 2**16})


@cache
def _layers() -> tuple[Layers, int]:
    """Return the layers of this machine, and its version of Landlock."""
    if not HAS_KERNEL_SANDBOX:
        return {**WITHOUT_FORK, "limits": ""} if CAN_FORK else WITHOUT_FORK, 0
    version = 0
    with suppress(OSError):
        version = landlock.system_call(_CREATE_RULESET, 0, 0, 1)
    has_filter = seccomp.common_steps() and landlock.c_library().prctl(_GET_SECCOMP) >= 0
    return {
        "limits": "",
        "Landlock": "" if version else "this kernel does not support it",
        "seccomp": "" if has_filter else "this kernel or processor does not support it",
        "bubblewrap": "JavaScript does not run inside it",
    }, version
