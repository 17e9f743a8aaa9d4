"""Differences between operating systems live in `system`, and other code does not rely on Linux."""

import ast
import re
from functools import cache
from pathlib import Path

import pytest

pytestmark = pytest.mark.exhaustive

ROOT = Path(__file__).parents[2]

# what to do instead, what the fault looks like, an example, and where it is none
RULES = [
    (
        "ask system.host for a capability",
        r"\bsys\.platform\b|\bos\.(name|uname)\b|\bplatform\.system\(|from sys import .*platform"
        r"|psutil\.(LINUX|WINDOWS|MACOS|POSIX)|\bPLATFORM( [!=]=| (not )?in |\.startswith)"
        r"|\b(has|get)attr\((os|posix|select|signal|socket), \"",
        'if os.name == "nt":',
        (),
    ),
    (
        "use system.posix",
        r"^ *(import|from) (fcntl|grp|msvcrt|pwd|resource|termios|winreg)\b",
        "import fcntl",
        (),
    ),
    ("use system.sockets.allow_rebinding", r"SO_REUSEADDR", "socket.SO_REUSEADDR", ("/_udp.py",)),
    ("use system.paths.relative_path", r"path\.relpath\(", "os.path.relpath(a)", ()),
    ("use system.paths.split_command", r"shlex\.split\(", "shlex.split(line)", ()),
    ("use system.process.BROKEN_PIPE", r"suppress\(BrokenPipe", "suppress(BrokenPipeError)", ()),
    ("use system.process.venv_python", r'"bin" / "python|/ "bin/python', 'a / "bin/python"', ()),
    (
        "use strftime codes that Windows has",
        r"(strftime\(f?\"[^\"\n]*|\{[\w.]+:[^}\"\n]*)%([-_^][a-zA-Z]|[klP])",
        'f"{day:%-d %b}"',
        (),
    ),
]


@cache
def sources():
    return {
        path.relative_to(ROOT).as_posix(): path.read_text("utf-8")
        for package in ("vgd_kernel", "server_ext")
        for path in (ROOT / package).rglob("*.py")
        if "node_modules" not in path.parts
    }


@pytest.mark.parametrize(("remedy", "fault", "example", "exempt"), RULES, ids=[r[0] for r in RULES])
def test_modules_outside_system(remedy, fault, example, exempt):
    pattern = re.compile(fault, re.MULTILINE)
    assert pattern.search(example)
    faults = [
        f"{name}: {match[0]}"
        for name, text in sources().items()
        if not any(part in name for part in ("vgd_kernel/system/", *exempt))
        and (match := pattern.search(text))
    ]
    assert faults == [], remedy


def missing_options(call):
    """Return the options for which a call would take the defaults of Windows: cp1252 and CRLF."""
    name = ast.unparse(call.func) if isinstance(call.func, ast.Name) else ""
    method = getattr(call.func, "attr", "")
    options = {each.arg: each.value for each in call.keywords}
    if method in ("read_text", "write_text"):
        mode, names = method[0], ("data", "encoding")[method == "read_text" :]
    elif name == "open" or method in ("open", "fdopen"):
        names = ("file", "mode", "buffering", "encoding")[method == "open" :]
        mode = (options | dict(zip(names, call.args, strict=False))).get("mode")
        mode = "r" if mode is None and name else getattr(mode, "value", None)
    else:
        return set()
    if not (isinstance(mode, str) and re.fullmatch(r"[rwax]t?\+?", mode)):
        return set()
    needed = {"encoding"} if mode == "r" else {"encoding", "newline"}
    return needed - {*options, *names[: len(call.args)]}


def test_text_files_have_the_same_bytes_on_every_system():
    for example in ("open(a)", "a.read_text()", "a.write_text(b, 'utf-8')", "a.open('w')"):
        assert missing_options(ast.parse(example).body[0].value), example
    faults = [
        f"{name}:{node.lineno} lacks {sorted(missing)}"
        for name, text in sources().items()
        if re.search(r"(open|read_text|write_text)\(", text)
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Call) and (missing := missing_options(node))
    ]
    assert faults == []
