"""The rules that all tests run under."""

import ast
import errno
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

import dialing
import patience
import ports
import pytest
from ports import closed_port, free_port
from waiting import wait_until

TESTS = Path(__file__).parents[1]


@pytest.mark.starts("python")
def test_another_process_gets_no_port_that_was_handed_out_here():
    first = free_port(2)
    code = f"import runpy; runpy.run_path({ports.__file__!r})['_claim']({first + 1})"
    other = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert other.stderr.splitlines()[-1].startswith(("BlockingIOError", "PermissionError"))


def test_the_closed_port_refuses_and_cannot_be_taken():
    with socket.socket() as client, socket.socket() as rival:
        assert client.connect_ex(("127.0.0.1", closed_port())) == errno.ECONNREFUSED
        with pytest.raises(OSError, match="in use"):
            rival.bind(("127.0.0.1", closed_port()))


def test_a_port_below_the_pool_is_not_dialed(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        monkeypatch.setattr(dialing, "PORTS", range(address[1] + 1, 65536))
        with pytest.raises(ConnectionRefusedError, match="no test has set up"):
            socket.create_connection(address)
    assert dialing.refused.pop() == f"127.0.0.1:{address[1]}"


def test_a_wait_that_runs_out_names_its_goal_and_the_last_error():
    with pytest.raises(AssertionError, match="for a quotient") as failure:
        wait_until(lambda: 1 / 0, "a quotient", within_s=0, despite=ZeroDivisionError)
    assert isinstance(failure.value.__cause__, ZeroDivisionError)


def test_the_home_folder_is_a_temporary_one():
    assert Path.home().name.startswith("vgd-home-")
    assert Path(os.environ["XDG_CACHE_HOME"]).is_relative_to(TESTS.parent)


def test_a_unit_test_cannot_download_a_model():
    code = "socket.create_connection(address)"
    with socket.create_server(("127.0.0.1", 0)) as server, pytest.MonkeyPatch.context() as patch:
        patch.setattr(dialing, "PORTS", range(65536, 65537))
        names = {"__name__": "huggingface_hub.x", "socket": socket, "address": server.getsockname()}
        with pytest.raises(ConnectionRefusedError, match="no test has set up"):
            exec(code, names)
    assert dialing.refused.pop()


def test_limits_are_raised():
    assert patience.server_variables() == {"VGD_SILENT_AFTER_S": "240", "VGD_HEALING": "off"}


@pytest.mark.defaults
def test_limits_are_not_raised_under_the_mark():
    assert patience.server_variables() == {}


def marks_of_each_test(source):
    body = ast.parse(source).body
    assignments = (ast.unparse(node) for node in body if isinstance(node, ast.Assign))
    shared = "".join(text for text in assignments if text.startswith("pytestmark"))
    for node in body:
        if getattr(node, "name", "").startswith("test_"):
            yield " ".join([shared, *map(ast.unparse, node.decorator_list)])


def test_every_feature_has_a_test_with_the_defaults_that_is_not_long():
    texts = (file.read_text("utf-8") for file in TESTS.rglob("test_*.py"))
    tests = (each for text in texts if ".defaults(" in text for each in marks_of_each_test(text))
    sources = "".join(each for each in tests if "mark.long" not in each)
    marks = "".join(re.findall(r"pytest\.mark\.defaults\((.*?)\)", sources))
    features = TESTS.parent.glob("vgd_kernel/features/*/__init__.py")
    assert set(re.findall(r"\w+", marks)) == {file.parent.name for file in features}


def test_the_guards_that_long_tests_name_exist():
    sources = "".join(file.read_text("utf-8") for file in TESTS.rglob("test_*.py"))
    marks = "".join(re.findall(r"pytest\.mark\.long\((.*?)\)", sources, re.S))
    guards = re.findall(r'"(.*?)"', marks)
    assert guards
    assert [guard for guard in guards if not (TESTS / guard).exists()] == []
