"""Starting, watching and ending real child processes."""

from __future__ import annotations

import asyncio
import os
import signal
import sys

import psutil
import pytest

from vgd_kernel.system import process
from vgd_kernel.system.process import PIPE, TimeoutExpired

pytestmark = pytest.mark.starts("python", "sh")

PIPES = {"stdin": PIPE, "stdout": PIPE, "stderr": PIPE}
WITH_CHILD = ("sh", "-c", "sleep 300 & echo $!; wait")
IGNORES_SIGTERM = ("sh", "-c", "trap '' TERM; echo ready; exec sleep 300")


class SocketsOnlyLoop(asyncio.SelectorEventLoop):
    """Has neither subprocesses nor pipes, like the selector loop of Windows."""

    _make_subprocess_transport = asyncio.BaseEventLoop._make_subprocess_transport
    _make_read_pipe_transport = asyncio.BaseEventLoop._make_read_pipe_transport
    _make_write_pipe_transport = asyncio.BaseEventLoop._make_write_pipe_transport


@pytest.fixture(params=[asyncio.SelectorEventLoop, SocketsOnlyLoop])
def on_loop(request):
    with asyncio.Runner(loop_factory=request.param) as runner:
        yield runner.run


def test_bytes_pass_through_all_three_pipes(on_loop):
    data = os.urandom(1_000_000)

    async def echo():
        child = await process.start(("sh", "-c", "cat; echo done >&2; exit 3"), **PIPES)
        child.stdin.write(data)
        child.stdin.close()
        return await child.communicate(), child.returncode

    assert on_loop(echo()) == ((data, b"done\n"), 3)


@pytest.mark.parametrize(
    ("command", "grace_s", "name"),
    [(("sh", "-c", "echo; exec sleep 300"), 60, "SIGTERM"), (IGNORES_SIGTERM, 0.05, "SIGKILL")],
)
def test_stop_terminates_and_then_kills(on_loop, command, grace_s, name):
    async def stop():
        child = await process.start(command, **PIPES)
        await child.stdout.readline()
        await child.stop(grace_s)
        return child.returncode

    assert process.signal_name(on_loop(stop())) == name


def test_stop_does_not_wait_for_a_grandchild_that_holds_the_pipes(on_loop):
    async def stop():
        child = await process.start(WITH_CHILD, **PIPES)
        grandchild = psutil.Process(int(await child.stdout.readline()))
        try:
            await child.stop(60)
            assert await child.stdout.read() == b""
            assert process.runs(grandchild)
        finally:
            process.kill_group(child.popen)

    on_loop(stop())


def test_a_cancelled_start_leaves_no_process(on_loop):
    before = set(process.descendants(os.getpid()))

    async def cancel():
        starting = asyncio.ensure_future(process.start(("sleep", "300"), **PIPES))
        await asyncio.sleep(0)
        starting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await starting

    on_loop(cancel())
    assert set(process.descendants(os.getpid())) <= before


def test_run_captures_both_outputs_and_feeds_input():
    done = process.run(("sh", "-c", "cat; echo no >&2; exit 2"), input="yes", text=True)
    assert (done.returncode, done.stdout, done.stderr) == (2, "yes", "no\n")
    assert process.run(("cat",)).stdout == b""


def test_only_a_spawned_process_gets_its_own_session_by_default():
    command = (sys.executable, "-S", "-c", "import os; print(os.getsid(0))")
    assert int(process.run(command).stdout) == os.getsid(0)
    with process.spawn(command, stdout=PIPE) as child:
        assert int(child.stdout.read()) == child.pid


def test_a_timeout_kills_the_whole_session():
    reading, writing = os.pipe()
    with open(reading, "rb") as held:  # noqa: PTH123 - a descriptor
        with pytest.raises(TimeoutExpired):
            process.run(WITH_CHILD, timeout_s=0.2, start_new_session=True, pass_fds=[writing])
        os.close(writing)
        assert held.read() == b""  # ends when no process holds the pipe


def test_a_process_that_does_not_exit_in_time_is_killed():
    with process.spawn(("sleep", "300")) as child:
        process.wait_or_kill(child, 0.01)
        assert child.returncode == -signal.SIGKILL


def test_end_tree_reaches_descendants_in_other_sessions():
    code = "import subprocess as s; c = s.Popen(['sleep', '300'], start_new_session=True); "
    command = (sys.executable, "-S", "-c", code + "print(c.pid, flush=True); c.wait()")
    with process.spawn(command, stdout=PIPE) as child:
        grandchild = psutil.Process(int(child.stdout.readline()))
        assert process.descendants(child.pid) == [grandchild]
        process.kill_tree(child.pid)
        assert child.wait() == -signal.SIGKILL
    assert not process.runs(grandchild)


def test_a_group_ends_when_its_parent_is_killed():
    code = (
        "import os\n"
        "from vgd_kernel.system.process import parent_watch, spawn\n"
        "child = spawn(['sleep', '300'])\n"
        "with parent_watch(child.pid): os.kill(os.getpid(), 9)"
    )
    done = process.run((sys.executable, "-c", code), timeout_s=120)  # `sleep` holds the pipes
    assert done.returncode == -signal.SIGKILL


def test_a_zombie_exists_but_does_not_run():
    with process.spawn(("true",)) as child:
        os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
        assert process.pid_exists(child.pid)
        assert not process.runs(psutil.Process(child.pid))
    assert not process.pid_exists(child.pid)


def test_an_exit_is_described():
    assert process.describe_exit(0) == "exited with code 0"
    assert process.describe_exit(-9) == "was terminated by signal 9"
    assert process.describe_exit(-9, explain_signal=True).startswith(
        "was terminated by signal 9 (Kill"
    )
    assert process.last_lines(b"one\r\ntwo\n\xff\n\n", 2) == "two\n\ufffd"
    assert process.last_lines(b"") == ""


@pytest.mark.parametrize(
    ("steady_s", "delays_s"), [(3600, [0, 0, 0, 1, 2, 4, 8, 16, 30, 30]), (0, [0] * 10)]
)
def test_only_a_process_that_keeps_dying_young_waits_for_its_restart(steady_s, delays_s):
    restarts = process.Restarts(steady_s)
    for delay_s in delays_s:
        restarts.started()
        assert restarts.failed() == delay_s
