"""Child processes and framed requests are implemented once, in `vgd_kernel.system`."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

# the module to use: what a copy looks like, and the files that cannot use the module
MECHANISMS = {
    "process": (
        r"create_subprocess_|\bPopen\(|subprocess\.(run|call|check_\w+)\(|from subprocess import"
        r"|os\.kill(pg)?\(|\.children\(recursive|STATUS_ZOMBIE",
        (
            "_source_version.py",  # the build runs it without the package
            "confinement/inside/",  # runs in the sandbox
        ),
    ),
    "rpc": (
        r"readexactly\(4\)|len\((data|text)\)\.to_bytes\(4|from_bytes\(\w+\[:4\]"
        r"|dict\[(int|bytes), asyncio\.Future",
        ("functions/isolate_host.py",),  # runs in the sandbox, without asyncio
    ),
}


@pytest.mark.parametrize("module", MECHANISMS)
def test_no_copy_exists_outside_system(module):
    pattern, exempt = MECHANISMS[module]
    copies = [
        f"{name}: {found[0]}"
        for package in ("vgd_kernel", "server_ext")
        for path in (ROOT / package).rglob("*.py")
        for name in [path.relative_to(ROOT).as_posix()]
        if not any(part in name for part in ("vgd_kernel/system/", *exempt))
        and (found := re.search(pattern, path.read_text("utf-8")))
    ]
    assert copies == [], f"Use vgd_kernel.system.{module}."
