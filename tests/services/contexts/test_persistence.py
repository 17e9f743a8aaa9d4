"""States and contexts that outlive a run and a process."""

import asyncio
import json
import signal
import sqlite3
import subprocess
import sys
from contextlib import closing, contextmanager, suppress

import pytest
from waiting import wait_until

from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.contexts import FilePersister, StatePersister
from vgd_kernel.services.contexts.encoding import decode, encode

FLOW = expand([{"id": "tab", "type": "tab"}, {"id": "n", "type": "x", "z": "tab"}])


def restored(persister):
    return Contexts(FLOW, {}, persister.snapshot)


@pytest.mark.asyncio
async def test_the_next_run_goes_on_where_the_last_one_ended(tmp_path):
    persister = FilePersister(tmp_path, interval_s=60)
    assert persister.snapshot is None
    contexts = restored(persister)
    persister.begin(contexts)
    seen = {"big": 2**80, "bytes": b"x", 5: "number as key"}
    contexts.state("n")["seen"] = dict(seen)
    contexts.store("global", "n", "tab").set("count", 7)
    await persister.end()
    again = FilePersister(tmp_path / "state.sqlite")
    contexts = restored(again)
    assert contexts.states == {"n": {"seen": seen}}
    assert contexts.read("global") == {"count": 7}
    again.begin(contexts)
    contexts.states.clear()
    contexts.store("global", "n", "tab").set("count", 8)
    await again.end()
    last = FilePersister(tmp_path)
    assert last.snapshot["states"] == {}
    assert restored(last).read("global") == {"count": 8}
    await last.end()


@pytest.mark.asyncio
async def test_a_file_keeps_the_state_of_one_run_at_a_time(tmp_path):
    first = FilePersister(tmp_path)
    with pytest.raises(PlatformError, match=r"state.sqlite is in use by another run"):
        FilePersister(tmp_path / "state.sqlite")
    await first.end()
    await FilePersister(tmp_path).end()


@pytest.mark.asyncio
async def test_what_changes_is_written_every_interval_and_after_a_failure_again(caplog):
    batches = asyncio.Queue()
    failures = [OSError(28, "No space left on device")]

    async def write(batch):
        if failures:
            raise failures.pop()
        batches.put_nowait(dict(batch))

    persister = StatePersister({}, write, interval_s=0)
    contexts = restored(persister)
    persister.begin(contexts)
    contexts.store("flow", "n", "tab").set("x", 1)
    assert await asyncio.wait_for(batches.get(), 60) == {("memory", "tab", "x"): b"\x01"}
    assert "Cannot save the state: [Errno 28]" in caplog.text
    contexts.store("flow", "n", "tab").set("x", 2)
    assert await asyncio.wait_for(batches.get(), 60) == {("memory", "tab", "x"): b"\x02"}
    contexts.store("flow", "n", "tab").set("x", 3)
    await persister.end()
    assert batches.get_nowait() == {("memory", "tab", "x"): b"\x03"}


@pytest.mark.asyncio
async def test_what_cannot_be_kept_until_the_end_is_told_to_be_lost(caplog):
    async def write(batch):
        raise OSError(28, "No space left on device")

    persister = StatePersister({}, write, interval_s=3600)
    contexts = restored(persister)
    persister.begin(contexts)
    contexts.store("flow", "n", "tab").set("x", 1)
    await persister.flush()
    await persister.end()
    assert caplog.messages[0].startswith("Cannot save the state: [Errno 28]")
    assert "Retrying every 3600 s" in caplog.messages[0]
    assert caplog.messages[1:] == ["State changes since the last save were lost"]


@pytest.mark.asyncio
async def test_a_kept_value_that_cannot_be_read_is_left_out(caplog):
    async def write(batch):
        raise AssertionError(batch)

    persister = StatePersister(
        {("memory", "tab", "good"): b"\x01", ("memory", "tab", "bad"): b"\xc1"}, write, interval_s=1
    )
    assert restored(persister).read("tab") == {"good": 1}
    assert "Skipping the stored value 'bad' of tab" in caplog.text


FLOW_FILE = [
    {"id": "tab", "type": "tab"},
    {
        "id": "tick", "type": "inject", "z": "tab", "repeat": "0.02", "once": True,
        "onceDelay": "0", "props": [{"p": "payload"}], "payloadType": "date", "wires": [["f"]],
    },
    {
        "id": "f", "type": "function", "z": "tab", "language": "python", "outputs": 1,
        "func": "state['n'] = state.get('n', 0) + 1\n"
        "flow.set('n', flow.get('n', 0) + 1)\n"
        "return {'payload': [state['n'], flow.get('n')]}",
        "wires": [["out"]],
    },
    {"id": "out", "type": "debug", "z": "tab", "active": True, "tosidebar": True, "wires": []},
]  # fmt: skip


@contextmanager
def running(folder, command="run"):
    more = ("--port", "0") if command == "serve" else ()
    process = subprocess.Popen(
        (sys.executable, "-m", "vgd_kernel.cli.main", command, "flow.json", "--json",
         "--state", "kept.sqlite", *more),
        cwd=folder, stdout=subprocess.PIPE, text=True,
    )  # fmt: skip
    try:
        yield process
    finally:
        process.kill()
        process.communicate(timeout=60)


def kept(path, node, key):
    """Return what a file keeps of the state of a node, None while it has nothing."""
    if not path.exists():
        return None
    with closing(sqlite3.connect(path)) as connection, suppress(sqlite3.OperationalError):
        asked = "SELECT value FROM value WHERE store = ? AND scope = ? AND key = ?"
        for (data,) in connection.execute(asked, (b":state", node.encode(), key.encode())):
            return decode(data)
    return None


def counts(line):
    return json.loads(line)["msg"]["payload"]


@pytest.mark.integration
def test_after_kill_9_counts_go_on_where_they_were_written_last(tmp_path):
    (tmp_path / "flow.json").write_text(json.dumps(FLOW_FILE))
    with running(tmp_path) as first:  # 1. counts until that was written, is killed
        while (written := kept(tmp_path / "kept.sqlite", "f", "n") or 0) < 2:
            seen = counts(first.stdout.readline())
            assert seen[0] == seen[1]
    with running(tmp_path) as second:  # 2. goes on from the last write, ends in order
        resumed = counts(second.stdout.readline())
        assert resumed[0] == resumed[1]
        assert resumed[0] > written
        second.send_signal(signal.SIGTERM)
        left = second.stdout.read().splitlines()
        assert second.wait(60) == 0
    last = counts(left[-1]) if left else resumed
    with running(tmp_path) as third:  # 3. an orderly end has lost nothing
        assert counts(third.stdout.readline()) == [last[0] + 1, last[1] + 1]


HOLDING = [
    {"id": "tab", "type": "tab"},
    {
        "id": "tick", "type": "inject", "z": "tab", "once": True, "onceDelay": "0",
        "props": [{"p": "payload"}], "payloadType": "date", "wires": [["f"]],
    },
    {
        "id": "f", "type": "function", "z": "tab", "language": "python", "outputs": 1,
        "func": "n = state['n'] = state.get('n', 0) + 1\n"
        "parts = {'id': 's', 'index': n - 1, 'count': 3, 'type': 'array'}\n"
        "return {'payload': n, 'parts': parts}",
        "wires": [["join", "wait"]],
    },
    {"id": "join", "type": "join", "z": "tab", "mode": "auto", "wires": [["joined"]]},
    {
        "id": "wait", "type": "delay", "z": "tab", "pauseType": "delay", "timeout": "3600",
        "wires": [["joined"]],
    },
    {"id": "joined", "type": "debug", "z": "tab", "active": True, "tosidebar": True, "wires": []},
]  # fmt: skip


def held_by(path, node, count):
    """Tell whether a file keeps so many pieces of a node."""
    return len(kept(path, node, ":held") or ()) == count


@pytest.mark.integration
def test_after_kill_9_half_a_group_and_a_delayed_message_are_still_held(tmp_path):
    (tmp_path / "flow.json").write_text(json.dumps(HOLDING))
    state = tmp_path / "kept.sqlite"
    for number, command in enumerate(("run", "serve"), 1):  # each brings a piece, and is killed
        with running(tmp_path, command):
            wait_until(lambda: held_by(state, "wait", number))  # noqa: B023 - it is asked at once
            assert held_by(state, "join", 1)
    with closing(sqlite3.connect(state)) as connection, connection:  # an hour is long
        asked = "SELECT value FROM value WHERE scope = ? AND key = ?"
        (data,) = connection.execute(asked, (b"wait", b":held")).fetchone()
        pieces = [{**piece, "due": 0.0} for piece in decode(data)]
        connection.execute(
            "UPDATE value SET value = ? WHERE scope = ? AND key = ?",
            (encode(pieces), b"wait", b":held"),
        )
    with running(tmp_path) as third:
        shown = [counts(third.stdout.readline()) for _ in range(3)]
        assert sorted(shown, key=str) == [1, 2, [1, 2, 3]]
        wait_until(lambda: held_by(state, "wait", 1))
        assert not held_by(state, "join", 1)
