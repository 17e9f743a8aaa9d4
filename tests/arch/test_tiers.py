"""Each test is in exactly one tier, and a unit test needs nothing that a machine may lack."""

import json
import logging
import os
import subprocess
import sys
import threading
from pathlib import Path

import programs
import pytest
import rotation
import tiers
from _pytest.logging import catching_logs

pytestmark = pytest.mark.starts("python")

TESTS = """
import contextlib, multiprocessing, os, subprocess, sys
import pytest
from hypothesis import given, strategies

def python():
    subprocess.run([sys.executable, "-S", "-c", ""], check=True)

def test_plain(): pass
def test_undeclared(): python()
def test_missing():
    with contextlib.suppress(FileNotFoundError):
        subprocess.run(["/nowhere/nginx"])
def test_spawned(): multiprocessing.get_context("spawn").Process(target=int).start()
def test_forked(): os.fork() or os._exit(0)
def test_skipped(): pytest.skip("needs network namespaces")
@pytest.mark.starts("python")
def test_declared(): python()
@pytest.mark.starts("python")
def test_another_than_declared(): os.system("true")
@pytest.mark.starts("nginx")
def test_declared_but_not_everywhere(): pass

@pytest.mark.integration
def test_integration(): python()
@pytest.mark.integration
def test_expected_skip(): pytest.skip("needs network namespaces")
@pytest.mark.integration
def test_unexpected_skip(): pytest.skip("needs etcd")
@pytest.mark.needs("tinyproxy")
def test_missing_program(): pass
@pytest.mark.exhaustive
def test_exhaustive(): pass
@pytest.mark.exhaustive
def test_exhaustive_undeclared(): python()
@given(strategies.none())
def test_generated(value): pass
@given(strategies.none())
def test_generated_undeclared(value): os.system("true")

@pytest.mark.long
@pytest.mark.integration
def test_long(): python()
"""
ABSENT = "import programs; programs.PACKAGES['tinyproxy'] = programs.Package('absent', 'its-deb')"

UNIT = {
    "plain": "passed",
    "undeclared": "failed",
    "missing": "failed",
    "spawned": "failed",
    "forked": "failed",
    "skipped": "failed" if sys.platform == "linux" else "skipped",
    "declared": "passed",
    "another_than_declared": "failed",
    "declared_but_not_everywhere": "failed",
}
ROTATING = {
    "exhaustive": "passed",
    "exhaustive_undeclared": "failed",
    "generated": "passed",
    "generated_undeclared": "failed",
}
INTEGRATION = {
    "integration": "passed",
    "expected_skip": "skipped",
    "unexpected_skip": "failed",
    "missing_program": "failed",
    **ROTATING,
}


def run_pytest(folder, tests, *options):
    """Return the rows of the result log, and the output."""
    (folder / "test_all.py").write_text(tests)
    (folder / "conftest.py").write_text(ABSENT)
    tools = str(Path(programs.__file__).parent)
    variables = {"CI": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONPATH": tools}
    command = [sys.executable, "-m", "pytest", "-p", "tiers", "--results=results", *options]
    run = subprocess.run(
        command, cwd=folder, env=os.environ | variables, capture_output=True, text=True
    )
    return list(map(json.loads, (folder / "results").read_text().splitlines())), run.stdout


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("options", "expected", "message"),
    [
        (["--tier=unit"], UNIT, "This unit test started python."),
        (["--tier=integration"], INTEGRATION, "sudo apt-get install its-deb"),
        (["--tier=long"], ROTATING | {"long": "passed"}, "3 passed"),
        ([], UNIT | INTEGRATION, "1 deselected"),
    ],
    ids=["unit", "integration", "long", "default"],
)
def test_a_tier_selects_its_tests_and_enforces_its_rules(options, expected, message, tmp_path):
    rows, printed = run_pytest(tmp_path, TESTS, *options)
    assert {name.partition("::test_")[2]: outcome for name, outcome, *_ in rows} == expected
    assert message in printed


@pytest.mark.exhaustive
def test_rotation_leaves_out_only_generated_and_corner_cases(tmp_path, monkeypatch):
    monkeypatch.setenv("ROTATION", "2")
    rows, _ = run_pytest(tmp_path, TESTS, "--rotate")
    left_out = (UNIT | INTEGRATION).keys() - {name.partition("::test_")[2] for name, *_ in rows}
    assert left_out == ROTATING.keys() - rotation.due("test_all.py", list(ROTATING))
    assert len(left_out) >= 3


@pytest.mark.exhaustive
def test_the_first_test_of_a_file_of_corner_cases_runs_in_every_turn(tmp_path, monkeypatch):
    monkeypatch.setenv("ROTATION", "2")
    tests = """
import pytest
pytestmark = pytest.mark.exhaustive
@pytest.mark.parametrize("number", range(6))
def test_it(number): pass
"""
    rows, _ = run_pytest(tmp_path, tests, "--rotate")
    assert (rows[0][0], len(rows)) == ("test_all.py::test_it[0]", 2)


@pytest.mark.exhaustive
def test_only_the_first_cases_of_a_table_are_unit_tests(tmp_path):
    tests = """
import pytest
@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("case", [pytest.param("server", marks=pytest.mark.integration), *"abc"])
def test_it(case): pass
"""
    rows, _ = run_pytest(tmp_path, tests, "--tier=unit")
    assert [name for name, *_ in rows] == ["test_all.py::test_it[a]", "test_all.py::test_it[b]"]


@pytest.mark.exhaustive
def test_a_failure_is_logged_with_its_phase_and_message(tmp_path):
    tests = """
import pytest
@pytest.fixture
def leaky():
    yield
    raise OSError("left open")
def test_it(leaky): pass
"""
    ((_, outcome, _, reason),), _ = run_pytest(tmp_path, tests)
    assert (outcome, reason) == ("failed", "teardown: OSError: left open")


@pytest.mark.parametrize(
    ("source", "is_collected"),
    [
        ("pytestmark = pytest.mark.exhaustive", False),
        ("pytestmark = [pytest.mark.timeout(9), pytest.mark.needs('nginx')]", False),
        ("pytestmark = pytest.mark.starts('python')", True),
        ("pytestmark = [pytest.mark.integration] if IS_SLOW else []", True),
        ("pytestmark = [pytest.mark.integration", True),
        ("class TestSome:\n    pytestmark = pytest.mark.long", True),
    ],
)
def test_the_unit_tier_leaves_out_only_files_marked_as_a_whole(source, is_collected, tmp_path):
    (file := tmp_path / "test_it.py").write_text(f"import pytest\n{source}\n")
    assert tiers.may_have_tests(file, "unit") == is_collected


def test_a_user_without_root_is_told_what_to_install(monkeypatch):
    monkeypatch.setitem(programs.PACKAGES, "absent", programs.Package("absent", "a-deb b-deb"))
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(programs.MissingProgramError, match="sudo apt-get install a-deb b-deb"):
        programs.install("absent")


def test_logs_are_captured_while_another_thread_adds_a_logger():
    """The thread starts while pytest is attaching its handler, and gets time to finish."""
    adding = threading.Thread(target=logging.getLogger, args=["vgd-test-added"])
    silent = logging.getLogger("vgd-test-silent")

    def add_handler(handler):
        adding.start()
        adding.join(0.1)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(silent, "propagate", False)
        patch.setattr(silent, "addHandler", add_handler)
        with catching_logs(logging.NullHandler()):
            adding.join()
    assert "vgd-test-added" in logging.root.manager.loggerDict
