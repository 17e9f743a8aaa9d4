"""A module behaves in a fork as it does in a new interpreter."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.integration

CHILD = """
import atexit, os, sys

atexit.register(print, "exit handler")
print(__name__, sys.argv[1:], sys.path, os.getcwd(), os.getsid(0) == os.getpid())
print(sys.stdin.read())
raise ValueError("the reason")
"""

PARENT = """
import sys
from vgd_kernel.system.forking import fork_module, is_fork_safe
from vgd_kernel.system.process import PIPE, spawn, wait_or_kill

how, ending = sys.argv[1:]
print("buffered before the start")
with open("log", "w+b") as log:
    if how == "fork" and is_fork_safe():
        child = fork_module("child", cwd="work", stderr=log)
    else:
        assert how == "spawn" or sys.platform != "linux"
        command = [sys.executable, "-P", "-m", "child"]
        child = spawn(command, cwd="work", stdin=PIPE, stdout=PIPE, stderr=log)
    with child:
        print(child.poll())
        if ending == "kill":
            wait_or_kill(child, 0)
        else:
            child.stdin.write(b"input")
            child.stdin.close()
            print(child.stdout.read().decode())
    log.seek(0)
    print(child.returncode, log.readlines()[-1:])
"""


@pytest.mark.parametrize(
    ("ending", "last_line"), [("raise", r"1 [b'ValueError: the reason\n']"), ("kill", "-9 []")]
)
def test_a_fork_has_the_streams_folder_and_exit_code_of_a_new_process(tmp_path, ending, last_line):
    (tmp_path / "work").mkdir()
    (tmp_path / "child.py").write_text(CHILD)
    environment = {**os.environ, "PYTHONPATH": str(tmp_path), "PYTHONUNBUFFERED": ""}

    def output(how):
        command = [sys.executable, "-c", PARENT, how, ending]
        return subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)

    forked = output("fork")
    assert forked == output("spawn")
    assert forked.splitlines()[-1] == last_line
