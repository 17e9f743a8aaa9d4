"""Records the cases again on a real Node-RED, and rewrites those whose result has changed.

PYTHONPATH=tests/tools:tests/bench python -m nodered_cases.record [PATTERN ...]
"""

import argparse
import asyncio
import contextlib
import json
import os
import re
import socket
import sys
import tempfile
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

from nodered.install import Installation, install
from ports import free_port

from nodered_cases.actions import FILE_ACTIONS, NETWORK_ACTIONS, read_file, write_file
from nodered_cases.case import Case
from nodered_cases.fixtures import prepared
from nodered_cases.judge import changes, judge
from nodered_cases.player import searchable_path
from vgd_kernel.system.process import DEVNULL, start

CASES = Path(__file__).parents[2] / "nodered"
CASE_TIMEOUT_S = 90
ATTEMPTS = 3
"""How many new processes in a row must give a new result before it replaces the old one."""

Record = dict[str, Any]


class NodeRed:
    """A Node-RED process that plays one case at a time; see ``recorder.cjs``."""

    def __init__(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, port: str, log: Path
    ) -> None:
        self._reader, self._writer, self._port, self._log = reader, writer, port, log

    async def play(self, case: Case) -> Record:
        """Return the record of a case.

        Raises:
            OSError: Node-RED ended, or did not finish in time.
        """
        async with (
            asyncio.timeout(CASE_TIMEOUT_S),
            prepared(case, HTTP=self._port) as (filled, fixtures),
        ):
            for file in filled.get("files", []):
                write_file(file, fixtures.folder)
            self._tell(test=filled)
            async with asyncio.TaskGroup() as actions:
                while (line := await self._reader.readline()).startswith(b'{"number"'):
                    actions.create_task(self._act(**json.loads(line), folder=fixtures.folder))
            if not line:
                raise ConnectionError(f"Node-RED has ended:\n{self._log.read_text('utf-8')}")
            return json.loads(line)["record"] | fixtures.record()

    def _tell(self, **message: Any) -> None:
        self._writer.write(json.dumps(message).encode() + b"\n")

    async def _act(self, number: int, step: Mapping[str, Any], folder: Path) -> None:
        result: Any = None
        if step["do"] == "read":
            result = [read_file(path, folder) for path in step["paths"]]
        elif step["do"] in FILE_ACTIONS:
            await FILE_ACTIONS[step["do"]](step, folder)
        else:
            result = await NETWORK_ACTIONS[step["do"]](step, self._port)
        self._tell(number=number, result=result)


@contextlib.asynccontextmanager
async def node_red(installation: Installation) -> AsyncIterator[NodeRed]:
    """Start Node-RED in an empty folder, without the proxies of this environment."""
    ours, theirs = socket.socketpair()
    port, script = str(free_port()), Path(__file__).with_name("recorder.cjs")
    with tempfile.TemporaryDirectory(prefix="vgd-node-red-") as folder:
        log = Path(folder, "errors.log")
        with theirs, log.open("wb") as errors:
            fd = theirs.fileno()
            process = await start(
                (installation.node, script, str(fd), installation.red.parent, folder, port),
                cwd=folder,
                env={"PATH": searchable_path(os.environ), "HOME": folder, "TZ": "UTC"},
                pass_fds=(fd,),
                stdout=DEVNULL,
                stderr=errors,
            )
        reader, writer = await asyncio.open_connection(sock=ours, limit=2**28)
        try:
            yield NodeRed(reader, writer, port, log)
        finally:
            writer.close()
            await process.stop()


async def _confirm(installation: Installation, pending: Iterator[Case], same: set[str]) -> None:
    """Play cases in one process, and add the names of those with their old result to ``same``."""
    while True:
        with contextlib.suppress(OSError):  # the case is played again alone
            async with node_red(installation) as runtime:
                for case in pending:
                    if not judge(case, await runtime.play(case)):
                        same.add(case["name"])
                return


async def _record_alone(installation: Installation, case: Case) -> Case | str:
    """Return a case with the result of new processes, or the reason why it has none."""
    renewed, why = case, ""
    for attempt in range(ATTEMPTS):
        try:
            async with node_red(installation) as runtime:
                record = await runtime.play(case)
        except OSError as error:
            return f"{type(error).__name__}: {error}"
        if not judge(case, record):
            return case
        if attempt == 0:
            renewed = {**case, **changes(case, record)}
        why = why or judge(renewed, record)
    return f"The result varies: {why}" if why else renewed


def _write(file: Path, case: Case | None, version: str) -> None:
    """Write the version, and a new result if there is one, in the layout that the file has."""
    text = file.read_text("utf-8")
    if case is not None:
        layout: Any = {"indent": 1} if text.startswith("{\n") else {"separators": (",", ":")}
        fields = {key: value for key, value in case.items() if value is not None}
        fields["node_red_version"] = fields.pop("node_red_version", version)
        text = json.dumps(fields, ensure_ascii=False, **layout) + "\n"
    text = re.sub(r'("node_red_version": ?)"[^"]*"', rf'\1"{version}"', text)
    file.write_text(text, "utf-8", errors="backslashreplace", newline="\n")


async def record(files: Sequence[Path], together: int) -> int:
    """Record the cases in ``files``, and return how many have no steady result."""
    installation = install()
    version = json.loads(installation.red.with_name("package.json").read_bytes())["version"]
    cases = {file: json.loads(file.read_bytes()) for file in files}
    pending, same = iter(cases.values()), set[str]()
    processes = range(min(together, len(cases) // 10))
    await asyncio.gather(*(_confirm(installation, pending, same) for _ in processes))
    for file, case in cases.items():
        if case["name"] in same:
            _write(file, None, version)

    # Load and earlier cases can change a result, so the others are played alone.
    changed = failed = 0
    for file, case in cases.items():
        if case["name"] in same:
            continue
        renewed = await _record_alone(installation, case)
        if isinstance(renewed, str):
            failed += 1
            print(f"failed   {case['name']}: {renewed}", flush=True)
        elif renewed is case:
            _write(file, None, version)
        else:
            changed += 1
            print(f"changed  {case['name']}", flush=True)
            _write(file, renewed, version)
    print(f"Node-RED {version}: {len(cases)} cases, {changed} changed, {failed} failed")
    return failed


def main() -> int:
    """Run the command; return 1 if a case has no steady result."""
    parser = argparse.ArgumentParser(prog="python -m nodered_cases.record", description=__doc__)
    parser.add_argument("patterns", nargs="*", default=["*"], help="names, such as 'csv-*'")
    parser.add_argument("--together", type=int, default=6, metavar="N", help="Node-RED processes")
    options = parser.parse_args()
    files = sorted(CASES.glob("*/*.json"))
    files = [file for file in files if any(fnmatch(file.stem, each) for each in options.patterns)]
    if not files:
        parser.error("no case has such a name")
    return 1 if asyncio.run(record(files, options.together)) else 0


if __name__ == "__main__":
    sys.exit(main())
