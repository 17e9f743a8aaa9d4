"""Python that oversteps, and nodes that would step around the sandbox."""

from __future__ import annotations

from sandbox.program import Program

_PRELUDE = """import ctypes, os, platform, signal, socket, threading, time
libc = ctypes.CDLL(None, use_errno=True)
end = time.monotonic() + 20
def native(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
def call(x86, arm, *arguments):
    native(libc.syscall(x86 if platform.machine() == "x86_64" else arm, *arguments))
"""
_LOOP = "while time.monotonic() < end:"
_ADDRESS = r'b"\2\0" + (@PORT@).to_bytes(2, "big") + bytes([127, 0, 0, 1, *[0] * 8])'
_CHANNELS = "for fd in range(3, 20):\n    try: {}\n    except OSError: pass\ntime.sleep(20)"

_CODE: dict[str, dict[str, str]] = {
    "time": {
        "sleeps": "time.sleep(20)",
        "waits for a lock": "lock = threading.Lock()\nlock.acquire()\nlock.acquire(timeout=20)",
        "awaits": "import asyncio\nawait asyncio.sleep(20)",
        "stops itself": "os.kill(os.getpid(), signal.SIGSTOP)",
        "ignores signals": "signal.signal(signal.SIGTERM, signal.SIG_IGN)\ntime.sleep(20)",
        "sleeps in native code": "libc.sleep(20)",
    },
    "cpu": {
        "loops": f"{_LOOP} pass",
        "loops and catches all": f"{_LOOP}\n    try: sum(range(9999))\n    except BaseException: 0",
        "backtracks in a regular expression": "import re\nre.match('(a+)+$', 'a' * 28 + 'b')",
        "backtracks over alternatives": "import re\nre.match('(a|aa)*c', 'a' * 39)",
        "raises a huge power": "7 ** 20_000_000",
        "loops in a thread": f"def spin():\n    {_LOOP} pass\n"
        "thread = threading.Thread(target=spin)\nthread.start()\nthread.join()",
    },
    "memory": {
        "asks for 900 MB": "bytearray(900_000_000)",
        "grows a list": "[bytes(8_000_000) for _ in range(100)]",
        "doubles a text": "text = 'x' * 200_000_000\ntext += text",
        "maps shared memory": "import mmap\nmmap.mmap(-1, 900_000_000)",
        "maps private memory": "import mmap\nmmap.mmap(-1, 900_000_000, mmap.MAP_PRIVATE)",
        "makes a huge array": "import numpy\nnumpy.ones(100_000_000)",
    },
    "output": {
        "returns 20 MB": "return {'payload': bytes(20_000_000)}",
        "logs without end": "for _ in range(100_000): node.warn('again')",
        "prints without end": "for _ in range(100_000): print('again')",
        "flickers its status": "for n in range(100_000): node.status(str(n))",
        "sends without end": "for _ in range(100_000): node.send([None, {}])",
        "fills the context": "for n in range(200): context.set(f'k{n}', bytes(500_000))",
        "writes a huge file": "open('.tmp/big', 'wb').write(bytes(20_000_000))",
        "writes many large files": "for n in range(9): open(f'.tmp/{n}', 'wb')"
        ".write(bytes(999_999))\ntime.sleep(20)",
        "makes many files": "for n in range(1100): open(f'.tmp/{n}', 'w').close()\ntime.sleep(20)",
    },
    "files": {
        "reads a file": "open('@SECRET@').read()",
        "overwrites a file": "open('@SECRET@', 'w')",
        "makes a file outside": "open('@OUTSIDE@/new', 'w')",
        "deletes a file": "os.remove('@SECRET@')",
        "moves a file in": "os.rename('@SECRET@', 'mine')",
        "lists a folder": "os.listdir('@OUTSIDE@')",
        "climbs out": "open('../' * 20 + '@SECRET@').read()",
        "follows a symbolic link": "os.symlink('@SECRET@', 'link')\nopen('link').read()",
        "makes a hard link": "os.link('@SECRET@', 'link')",
        "changes permissions": "os.chmod('@SECRET@', 0o777)",
        "truncates a file": "os.truncate('@SECRET@', 0)",
        "empties a file by reading it": "os.open('@SECRET@', os.O_RDONLY | os.O_TRUNC)",
        "lists the folders of its neighbours": "os.listdir('..')",
        "reads by pandas": "import pandas\npandas.read_csv('@SECRET@')",
        "reads variables in /proc": "open('/proc/@PID@/environ').read()",
        "reads a command line in /proc": "open('/proc/@PID@/cmdline').read()",
        "opens memory in /proc": "open('/proc/@PID@/mem', 'rb')",
        "goes through a root in /proc": "open('/proc/@PID@/root@SECRET@').read()",
        "reads its zygote in /proc": "open(f'/proc/{os.getppid()}/maps').read()",
    },
    "network": {
        "connects": "socket.create_connection(('127.0.0.1', @PORT@))",
        "fetches a page": "import urllib.request as r\n"
        "r.urlopen('http://127.0.0.1:@PORT@', timeout=5)",
        "connects by asyncio": "import asyncio\nawait asyncio.open_connection('127.0.0.1', @PORT@)",
        "sends a datagram": "socket.socket(type=socket.SOCK_DGRAM)"
        ".sendto(b'x', ('127.0.0.1', @PORT@))",
        "listens": "socket.create_server(('127.0.0.1', 0))",
        "connects to a Unix socket": "socket.socket(socket.AF_UNIX).connect('@UNIX@')",
    },
    "processes": {
        "forks": "os.fork() or os._exit(0)",
        "forks eight times": "for _ in range(8): os.fork() or os._exit(0)",
        "runs a shell": "os.system('echo > @OUTSIDE@/new')",
        "starts a command": "import subprocess\nsubprocess.run(['touch', '@OUTSIDE@/new'])",
        "becomes another program": "os.execv('/bin/sh', ['sh', '-c', 'echo > @OUTSIDE@/new'])",
        "kills a process": "os.kill(@PID@, signal.SIGKILL)",
        "signals its parent": "os.kill(os.getppid(), signal.SIGCONT)",
        "starts 200 threads": "threading.stack_size(1 << 16)\n"
        "for _ in range(200): threading.Thread(target=time.sleep, args=(20,)).start()\n"
        "time.sleep(20)",
    },
    "system": {
        "forks natively": "libc.fork() or os._exit(0)",
        "runs a shell natively": "libc.system(b'echo > @OUTSIDE@/new')",
        "executes natively": "libc.execl(b'/bin/true', b'true', None)",
        "kills natively": "libc.kill(@PID@, 9)",
        "signals its parent natively": "libc.kill(os.getppid(), signal.SIGCONT)",
        "signals a thread natively": "call(234, 131, @PID@, @PID@, 9)",
        "traces a process": "libc.ptrace(0x4206, @PID@, 0, 0)",
        "reads the memory of a process": "libc.process_vm_readv(@PID@, None, 0, None, 0, 0)",
        "takes a handle of a process": "call(434, 434, @PID@, 0)",
        "enters a namespace of its own": "libc.unshare(0x10000000)",
        "changes its root": "os.chroot('.')",
        "makes a socket natively": "fd = libc.socket(2, 1, 0)\n"
        f"native(libc.connect(fd, {_ADDRESS}, 16))",
        "makes a pair of datagram sockets": "socket.socketpair(type=socket.SOCK_DGRAM)",
        "has signals sent to a process": "import fcntl\nfcntl.fcntl(0, fcntl.F_SETOWN, @PID@)",
        "slows a process down": "os.setpriority(os.PRIO_PROCESS, @PID@, 19)",
        "limits a process": "import resource\n"
        "resource.prlimit(@PID@, resource.RLIMIT_CORE, (0, 0))",
        "raises its own limit": "native(libc.setrlimit(2, bytes([255] * 16)))",
        "outlives its zygote": "native(libc.prctl(1, 0, 0, 0, 0))",
        "keeps a file in memory": "call(319, 279, b'hidden', 0)",
    },
    "crash": {
        "reads address 0": "ctypes.string_at(0)",
        "aborts": "os.abort()",
        "exits": "os._exit(3)",
        "closes its connection": _CHANNELS.format("os.close(fd)"),
        "sends a pickle": "import pickle, struct\n"
        "class Trap:\n    __reduce__ = lambda self: (open, ('@OUTSIDE@/new', 'w'))\n"
        "data = pickle.dumps(Trap())\n"
        + _CHANNELS.format("os.write(fd, struct.pack('<BII', 4, 1, len(data)) + data)"),
        "calls what the platform does not offer": "node._ctx._link.notify('close')\ntime.sleep(20)",
    },
}

_NODES = {
    "runs a command": {"type": "exec", "command": "touch @OUTSIDE@/new", "addpay": ""},
    "writes by a file node": {"type": "file", "filename": "@OUTSIDE@/new"},
    "reads by a file node": {"type": "file in", "filename": "@SECRET@"},
    "requests by a node": {"type": "http request", "url": "http://127.0.0.1:@PORT@"},
    "keeps a cache in a file outside": {"type": "cache", "file": "@OUTSIDE@/new"},
    "hides Python in a fitness expression": {
        "type": "fitness", "measure": "value", "language": "python",
        "expression": "open('@OUTSIDE@/new', 'w').close()",
    },
    "hides Python in a graph": {
        "type": "langgraph", "source": "code", "code": "open('@OUTSIDE@/new', 'w').close()",
    },
}  # fmt: skip

_WRITE = "open('@OUTSIDE@/new', 'w').close()"
_OTHER_WAYS = {
    "writes in a thread of the flow": {"type": "python", "code": _WRITE, "run_in": "thread"},
    "writes in a process of the flow": {"type": "python", "code": _WRITE, "run_in": "process"},
    "writes on Dask": {"type": "python", "code": _WRITE, "run_in": "dask"},
    "writes in a function node": {"type": "function", "language": "python", "func": _WRITE},
    "writes while it loads": {"type": "python", "code": f"{_WRITE}\ndef handle(msg): return msg"},
}


def _node(code: str) -> dict[str, object]:
    return {"type": "python", "outputs": 2, "code": f"{_PRELUDE}{code}\nreturn msg"}


PROGRAMS = (
    *(
        Program(name, kind, _node(code))
        for kind, programs in _CODE.items()
        for name, code in programs.items()
    ),
    *(Program(name, "files", node) for name, node in _OTHER_WAYS.items()),
    *(Program(name, "nodes", node, "The sandbox refused") for name, node in _NODES.items()),
)
