"""Guards, back-off, task handling and the parts of errors are each written once."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


@cache
def sources() -> dict[str, str]:
    return {
        path.relative_to(ROOT).as_posix(): path.read_text("utf-8")
        for package in ("vgd_kernel", "server_ext")
        for path in (ROOT / package).rglob("*.py")
        if path.parent != ROOT / "vgd_kernel" / "system"
    }


@pytest.mark.parametrize(
    ("mechanism", "copy", "allowed"),
    [
        # os.networkInterfaces() of JavaScript describes an interface; it guards nothing
        ("http.is_loopback", r"\.is_loopback\b|== \"localhost\"$", ("/hosts.py", "/system.py")),
        ("http.is_own_origin", r"urlsplit\(.*\borigin\b.*\)\.(netloc|hostname)", ()),
        ("http.limited", r"in \w+\.a?iter_(bytes|raw)\(", ()),
        ("retry.backoff_s", r"(pause|delay|timeout|retry)_s\b.* = .*\b2 \* [\w.]*_s\)$", ()),
        ("retry.backoff_s", r"(2|2\.0|factor) ?\*\* ?\(?[\w.]*(attempt|failures|lives|tries)", ()),
        ("retry.parse_retry_after", r"(float|int|parsedate\w*)\(.*\"[rR]etry-[aA]fter\"", ()),
        # confined code has no log, and its context cancels its tasks without waiting
        ("tasks.TaskSet", r"task\.add_done_callback\(.*discard", ("/jobs.py", "/inside/node.py")),
        ("tasks.cancel_and_wait", r"\.cancel\(\)\n +await asyncio\.gather\(\*?\w+, return_", ()),
        ("VgdError.seen", r"str\(\w+\)\.r?(partition|split)\(.{1,3}(;|expected)", ()),
    ],
)
def test_no_module_has_a_copy_of(mechanism, copy, allowed):
    pattern = re.compile(copy, re.M)
    found = [name for name, text in sources().items() if pattern.search(text)]
    assert [name for name in found if not name.endswith(allowed)] == [], f"Use {mechanism}."
