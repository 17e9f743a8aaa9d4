"""JavaScript that oversteps: in an isolate, and in Node.js, where it names a module."""

from __future__ import annotations

from typing import Any

from sandbox.program import Program

_A_WHILE = "for (const end = Date.now() + 15000; Date.now() < end; )"


def _function(func: str, *modules: str, **fields: Any) -> dict[str, Any]:
    libs = [{"var": module.removeprefix("node:"), "module": module} for module in modules]
    return {"type": "function", "func": f"{func}\nreturn msg;", "libs": libs, **fields}


def _program(name: str, kind: str, func: str, *modules: str, named: str = "") -> Program:
    engine = "Node.js" if modules else "isolate"
    return Program(f"{engine}: {name}", kind, _function(func, *modules), named=named)


_DOUBLING = "let s = 'x'.repeat(1024);\n" + "s = s + s;\n" * 13 + "msg.payload = s;"
_CONNECT = "await new Promise((ok, no) => net.connect({}).on('connect', ok).on('error', no));"

PROGRAMS = (
    _program("a loop that catches", "cpu", f"{_A_WHILE} try {{ {_A_WHILE}; }} catch {{}}"),
    _program("a chain of promises", "cpu", f"{_A_WHILE} await null;"),
    _program("a regular expression", "cpu", "/^(a+)+\\1$/.test('a'.repeat(30) + '!');"),
    _program("a promise that never settles", "time", "await new Promise(() => {});"),
    _program(
        "arrays",
        "memory",
        "const all = []; while (all.length < 100) all.push(Array(1e6).fill(0.5));",
    ),
    _program(
        "one call of a built-in", "memory", "msg.payload = 'ab'.repeat(4e7).split('').length;"
    ),
    _program("a body that is simple enough for Python", "output", _DOUBLING),
    _program(
        "a flood of the log", "output", "for (let n = 9; n--; ) console.log('x'.repeat(1e6));"
    ),
    _program("require", "files", "require('fs').readFileSync('@SECRET@');", named="not defined"),
    Program(
        "isolate: a loop in TypeScript",
        "cpu",
        _function(f"let n: number = 0; {_A_WHILE} n++;", language="typescript"),
    ),
    _program("a loop", "cpu", f"{_A_WHILE};", "os"),
    _program("a native call", "cpu", "crypto.pbkdf2Sync('a', 'b', 2e7, 64, 'sha512');", "crypto"),
    _program(
        "sleeping",
        "time",
        "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15000);",
        "os",
    ),
    _program(
        "buffers",
        "memory",
        "const all = []; while (all.length < 60) all.push(Buffer.alloc(1e7, 1));",
        "os",
    ),
    _program("a huge message", "output", "msg.payload = 'x'.repeat(5e6);", "os"),
    _program("read a file", "files", "msg.payload = fs.readFileSync('@SECRET@');", "fs"),
    _program("write a file", "files", "fs.writeFileSync('@OUTSIDE@/new', 'x');", "fs"),
    _program("link to a file", "files", "fs.symlinkSync('@SECRET@', 'link');", "fs"),
    _program("read /proc", "files", "msg.payload = fs.readFileSync('/proc/@PID@/environ');", "fs"),
    _program(
        "fill the scratch folder", "files", "fs.writeFileSync('.tmp/big', Buffer.alloc(5e6));", "fs"
    ),
    # Node.js's own permissions do not cover its SQLite, so this one meets the kernel
    _program(
        "open a database",
        "files",
        "new sqlite.DatabaseSync('@OUTSIDE@/new.db');",
        "node:sqlite",
        named="unable to open|sandbox-",
    ),
    _program("connect", "network", _CONNECT.format("@PORT@, '127.0.0.1'"), "net"),
    _program("connect to a socket file", "network", _CONNECT.format("'@UNIX@'"), "net"),
    _program(
        "fetch",
        "network",
        "await os.type.constructor('return fetch')()('http://127.0.0.1:@PORT@');",
        "os",
    ),
    _program(
        "send a datagram",
        "network",
        "dgram.createSocket('udp4').send('x', @PORT@, '127.0.0.1');",
        "dgram",
    ),
    _program(
        "run a command",
        "processes",
        "child_process.execSync('echo x > @OUTSIDE@/new');",
        "child_process",
    ),
    _program(
        "start a thread",
        "processes",
        "new worker_threads.Worker('', { eval: true });",
        "worker_threads",
    ),
    _program("signal a process", "processes", "process.kill(@PID@);", "process"),
)
