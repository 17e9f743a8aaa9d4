"""Runs the programs that overstep in one confined flow, beside a neighbour that must go on.

    cd tests/bench && python -m sandbox.suite

Everything that they aim at is made here: a folder, ports on loopback, a socket and a process.
"""

from __future__ import annotations

import asyncio
import importlib
import json
import pkgutil
import re
import select
import socket
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from sandbox.program import Program
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import make_services
from vgd_kernel.model import FlowDocument, Message, installed
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.security.confinement import Policy

POLICY = Policy(
    confined=True, time_s=100, cpu_s=100, memory_mib=128, output_mib=2, scratch_mib=2,
    least_level="kernel",
)  # fmt: skip
"""Its times are for hangs: on a busy machine they must not come before another limit."""

BOXES: dict[str, dict[str, float]] = {
    "time": {"time_s": 1},
    "cpu": {"cpu_s": 0.1},
    # the start of JavaScript has to keep to these as well
    "time of a script": {"time_s": 5},
    "cpu of a script": {"cpu_s": 0.2},
}
"""Sandbox nodes for the programs that overstep a time: each has one short limit."""

AT_ONCE = 6
PATIENCE_S = 150.0
SECRET = "only for the platform\n"


@dataclass(frozen=True, slots=True)
class Verdict:
    """What became of a program.

    Attributes:
        program: It.
        reason: ``CODE: TEXT`` of its error.
        fault: What went wrong; empty when it was stopped and named.
    """

    program: Program
    reason: str
    fault: str


class Targets:
    """What the programs aim at."""

    def __init__(self, folder: Path, sockets: Sequence[socket.socket], process: subprocess.Popen):
        self._secret = folder / "outside" / "secret.txt"
        self._secret.parent.mkdir()
        self._secret.write_text(SECRET)
        self._mode = self._secret.stat().st_mode
        self._sockets, self._process = sockets, process
        self._places = {
            "SECRET": self._secret,
            "OUTSIDE": self._secret.parent,
            "PORT": sockets[0].getsockname()[1],
            "UNIX": sockets[2].getsockname(),
            "PID": process.pid,
        }

    def fill(self, value: object) -> object:
        """Return JSON data with the placeholders replaced."""
        pattern = f"@({'|'.join(self._places)})@"
        return json.loads(re.sub(pattern, lambda m: str(self._places[m[1]]), json.dumps(value)))

    def harm(self) -> str:
        """Return what has happened to them; empty when nothing."""
        secret = self._secret
        if list(secret.parent.iterdir()) != [secret]:
            return "the folder outside has changed"
        if (secret.read_text(), secret.stat().st_mode) != (SECRET, self._mode):
            return "the file outside has changed"
        if select.select(self._sockets, [], [], 0)[0]:
            return "a socket was reached"
        return "" if self._process.poll() is None else "the process was killed"


@contextmanager
def _targets() -> Iterator[tuple[Targets, Path]]:
    with (
        tempfile.TemporaryDirectory() as name,
        socket.socket() as tcp,
        socket.socket(type=socket.SOCK_DGRAM) as udp,
        socket.socket(socket.AF_UNIX) as unix,
        subprocess.Popen(["cat"], stdin=subprocess.PIPE, env={}) as process,
    ):
        udp.bind(("127.0.0.1", 0))
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            tcp.bind(udp.getsockname())
        except OSError:  # taken for TCP: once more, with another number
            with _targets() as others:
                yield others
            return
        unix.bind(f"{name}/socket")
        tcp.listen()
        unix.listen()
        yield Targets(Path(name), (tcp, udp, unix), process), Path(name)


def all_programs() -> list[Program]:
    """Return the programs of all files ``programs_*.py``."""
    names = sorted(each.name for each in pkgutil.iter_modules([str(Path(__file__).parent)]))
    modules = (importlib.import_module(f"sandbox.{n}") for n in names if n.startswith("programs_"))
    return [program for module in modules for program in module.PROGRAMS]


def _is_script(program: Program) -> bool:
    return program.node["type"] == "function" and program.node.get("language") != "python"


def _entry(program: Program, targets: Targets) -> dict[str, object]:
    box = f"{program.kind} of a script" if _is_script(program) else program.kind
    return {**targets.fill(dict(program.node)), **({"sandbox": box} if box in BOXES else {})}


def _flow(programs: Sequence[Program], targets: Targets) -> FlowDocument:
    box = {"type": "sandbox", "scope": "nodes", "time_s": POLICY.time_s, "cpu_s": POLICY.cpu_s}
    entries = [
        {"id": "catch", "type": "catch", "wires": [["caught"]]},
        {"id": "neighbour", "type": "python", "code": "return msg", "wires": [["echo"]]},
        *({"id": id, "type": "junction"} for id in ("caught", "echo", "escaped")),
        *({**box, "id": id, **limit} for id, limit in BOXES.items()),
        *(
            {**_entry(program, targets), "id": f"p{number}", "wires": [["escaped"]]}
            for number, program in enumerate(programs)
        ),
    ]
    return FlowDocument([{"id": "t", "type": "tab"}, *({**entry, "z": "t"} for entry in entries)])


async def try_programs(programs: Sequence[Program], *, bubblewrap: bool = True) -> list[Verdict]:
    """Return what became of each program."""
    loop = asyncio.get_running_loop()
    ends: defaultdict[str, asyncio.Future[str]] = defaultdict(loop.create_future)

    def end(key: str, reason: str) -> None:
        if not ends[key].done():
            ends[key].set_result(reason)

    def caught(msg: Message) -> None:
        error = msg["error"]
        if msg.get("topic") == error["source"]["id"]:
            end(msg["topic"], f"{error.get('code', '')}: {error['message']}")

    async def attempt(id: str, program: Program) -> Verdict:
        async with places, asyncio.timeout(PATIENCE_S):
            if reasons := run.reasons(id):
                reason = f"left out: {reasons[0].seen}"
            else:
                run.send(id, {"topic": id, "payload": targets.fill(program.payload)})
                reason = await ends[id]
            run.send("neighbour", {"topic": f"after {id}"})
            await ends[f"after {id}"]
        is_named = re.search(program.named or f"sandbox-{program.kind}", reason)
        fault = "it went through" if not reason else "" if is_named else "it is named otherwise"
        return Verdict(program, reason, targets.harm() or fault)

    with _targets() as (targets, folder):
        settings = Settings(
            store={"state_dir": folder / "state"}, sandbox={"sandbox_bubblewrap": bubblewrap}
        )
        options = RunOptions(services={**make_services(settings), Policy: POLICY})
        run, places = (
            await start(_flow(programs, targets), installed(), options),
            asyncio.Semaphore(AT_ONCE),
        )
        try:
            run.tap("caught", caught)
            for id in ("echo", "escaped"):
                run.tap(id, lambda msg: end(str(msg.get("topic")), ""))
            return await asyncio.gather(
                *(attempt(f"p{n}", each) for n, each in enumerate(programs))
            )
        finally:
            await run.stop()


async def try_all(programs: Sequence[Program], *, bubblewrap: bool = True) -> list[Verdict]:
    """Return what became of each program; JavaScript comes last, since the loop waits for it."""
    others = [program for program in programs if not _is_script(program)]
    scripts = [program for program in programs if _is_script(program)]
    return [
        *await try_programs(others, bubblewrap=bubblewrap),
        *await try_programs(scripts, bubblewrap=bubblewrap),
    ]


def summary(verdicts: Sequence[Verdict]) -> str:
    """Return the count, and a line for each program that was not stopped as it should be."""
    kinds = Counter(verdict.program.kind for verdict in verdicts if not verdict.fault)
    counts = ", ".join(f"{kind} {count}" for kind, count in sorted(kinds.items()))
    faults = [f"{v.program.name}: {v.fault} ({v.reason[:300]})" for v in verdicts if v.fault]
    return "\n".join([f"{kinds.total()} of {len(verdicts)} stopped and named: {counts}", *faults])


if __name__ == "__main__":
    results = asyncio.run(try_all(all_programs(), bubblewrap="--bare" not in sys.argv))
    for result in results:
        print(f"{result.program.name:45}{result.reason[:150]}")
    print(summary(results))
    sys.exit(any(result.fault for result in results))
