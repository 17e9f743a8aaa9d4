"""Launches a sandboxed flow's notebook kernel: confines this process, then executes the kernel.

    python -m vgd_kernel.features.jobs.kernel_launcher RULES_FILE PROGRAM ARGUMENT...

A kernel opens files in native code, so Landlock gets the granted paths themselves (`rules_for`). It
answers on Unix sockets in its scratch folder, connects nowhere and starts no processes.
"""

from __future__ import annotations

import json
import os
import shutil
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, TypedDict

from vgd_kernel.services.confinement import landlock, seccomp
from vgd_kernel.services.confinement.view import LOADERS, View, import_path
from vgd_kernel.services.confinement.zygotes import VARIABLES
from vgd_kernel.system.host import HAS_KERNEL_SANDBOX
from vgd_kernel.toolkit.security.confinement import SandboxError

if TYPE_CHECKING:
    from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard

_BASICS = ("LANG", "LC_ALL", "LD_LIBRARY_PATH", "PATH", "TZ")
_LEAN = {name: value for name, value in VARIABLES.items() if name != "MPLBACKEND"}
"""Keeps libraries from reserving memory for each core; charts still show in the notebook."""


class Rules(TypedDict):
    """The files and variables that a kernel may use besides libraries and its scratch folder.

    Attributes:
        listable: Folders that it may list.
        variables: Its entire environment.
        limits: The `Policy` fields that limit its time and memory.
    """

    readable: list[str]
    writable: list[str]
    listable: list[str]
    variables: dict[str, str]
    limits: dict[str, float]


def rules_for(guard: PolicyGuard, environment: Mapping[str, str]) -> Rules:
    """Return the rules for what a guard allows now. Blocks.

    Raises:
        SandboxError: This system cannot enforce them.
    """
    if not HAS_KERNEL_SANDBOX:
        raise SandboxError("A sandboxed flow can run a notebook only on Linux.", "refused")
    if guard.output_folder:
        guard.check_path(guard.output_folder, write=True)  # Landlock needs it to exist
    read, written = guard.granted(), guard.granted(write=True)
    return Rules(
        readable=[str(path) for root in read for path in _cover(root, guard, write=False)],
        writable=[str(path) for root in written for path in _cover(root, guard, write=True)],
        listable=list(map(str, read)),
        variables=_LEAN
        | {name: environment[name] for name in _BASICS if name in environment}
        | guard.policy.visible(environment),
        limits={name: getattr(guard.policy, name) for name in ("time_s", "cpu_s", "memory_mib")},
    )


def _cover(path: Path, guard: PolicyGuard, *, write: bool) -> Iterator[Path]:
    """Yield the fewest paths that cover what is allowed; a rule for a folder has no exceptions."""
    if not path.is_dir() or str(path) == guard.output_folder:
        yield path
        return
    try:
        entries = [each for each in path.iterdir() if not each.is_symlink()]
    except OSError:
        return
    allowed = [each for each in entries if guard.allows_path(each, write=write)]
    covers = [part for each in allowed for part in _cover(each, guard, write=write)]
    yield from [path] if covers == entries else covers


def main() -> None:
    """Apply the rules and execute the kernel; never returns."""
    file, name, *arguments = sys.argv[1:]
    rules: Rules = json.loads(Path(file).read_text(encoding="utf-8"))
    scratch, program = str(Path(file).parent), shutil.which(name) or name
    own = ("/proc/self", "/proc/stat", f"{sys.prefix}/pyvenv.cfg", f"{sys.prefix}/etc/ipython")
    variables = rules["variables"] | {"JPY_PARENT_PID": str(os.getppid())}  # it ends with that
    try:
        landlock.restrict(
            View(readable=(*own, *rules["readable"])).all_readable(),
            (os.devnull, *rules["writable"]),
            executable=(program, *LOADERS),
            listable=(*rules["listable"], *import_path()),
            serving=(scratch,),
        )
        seccomp.restrict(executes=True, serves=True)
    except (OSError, AttributeError) as error:  # other systems lack the functions
        sys.exit(f"The sandbox refused to start a kernel without Landlock and seccomp: {error}")
    os.execve(program, [program, *arguments], variables | {"HOME": scratch, "TMPDIR": scratch})  # noqa: S606 - the kernel


if __name__ == "__main__":
    main()
