"""A pytest plugin that assigns each test to a tier, and enforces the rules of that tier.

A test is in the *long* tier if it is marked ``long``. Otherwise it is in the *integration* tier if
it is in one of `INTEGRATION_FOLDERS` or is marked ``integration`` or ``needs``. All other tests are
*unit* tests, which must pass on any machine: they fail if they are skipped, download a model,
or start a program that their ``starts`` mark does not name.

Generated cases (Hypothesis) and tables of corner cases (marked ``exhaustive``) are in the
integration tier only to keep the first one quick, so the rules of unit tests still hold for them,
unless another mark lifts those. They *rotate*: a run of the integration tier has a fifth of them,
and the long tier has them all. ``exhaustive_after(N)`` makes corner cases of all but the first N
cases of a parametrized test.
"""

import ast
import json
import multiprocessing.util
import os
import re
import shutil
import sys
import uuid
from collections import Counter, defaultdict
from pathlib import Path

import dialing
import programs
import pytest
import rotation

TIERS = ("unit", "integration", "long")
INTEGRATION_FOLDERS = ("tests/e2e", "tests/install", "tests/integration")

UNROTATED_FOLDERS = ("tests/arch/", "tests/formats/")
"""Each of their cases is the only guard of a rule, or of something that users have stored."""

UNRESTRICTED_MARKS = ("integration", "long", "needs")
"""A test with one of these marks is exempt from the rules of unit tests."""

EVERYWHERE = frozenset({"make", "node", "python", "sh"})
"""What a unit test may start: the programs that the README asks for, and the POSIX shell."""

SHELL = frozenset({"bash", "cat", "echo", "false", "printf", "seq", "sleep", "test", "true"})
"""Commands that count as ``sh``. So does one that no package has: a test expects that to fail."""

PROBES = frozenset({"file", "gcc", "git", "ld", "ldconfig", "lscpu", "uname"})
"""Any test may start these. Libraries use them to describe the machine or their own version."""

EXPECTED_SKIPS = (
    "this machine has no Landlock or no seccomp",
    "needs network namespaces",
    "the kubelet rig needs",
    "needs Wine on x86-64",
    "buildah needs a mount namespace",
    "this Arrow cannot write string views",
    "this Arrow cannot convert Python's UUIDs",
)
"""Reasons that depend on the CI host's kernel or an old library. In CI, any other skip fails."""

REASON_CHARS = 1000
"""The length of an error in the summary of a run, which may be all that is kept of a long log."""


class ProcessGuard:
    """Notices when the current test starts a program that it does not declare.

    It raises no error, which the code under test might catch before the test waits in vain.

    Attributes:
        allowed: The programs that may start; None allows all.
        unexpected: The others that were started.
    """

    def __init__(self):
        self.allowed = None
        self.unexpected = []

    def install(self):
        sys.addaudithook(self._audit)
        spawn = multiprocessing.util.spawnv_passfds  # it raises no audit event

        def checked_spawn(path, *arguments):
            self._check(path)
            return spawn(path, *arguments)

        multiprocessing.util.spawnv_passfds = checked_spawn

    def _audit(self, event, arguments):
        if event in {"subprocess.Popen", "os.posix_spawn"}:
            self._check(arguments[0])
        elif event in {"os.fork", "os.forkpty", "os.system"}:
            self._check("sh" if event == "os.system" else "python")

    def _check(self, path):
        name = re.sub(r"^python[\d.]*$", "python", Path(os.fsdecode(path)).name)
        if self.allowed is None or name in self.allowed | PROBES:
            return
        is_known = any(name in each.commands.split() for each in programs.PACKAGES.values())
        is_shell = name in SHELL or not (is_known or shutil.which(path))
        if not (is_shell and "sh" in self.allowed):
            self.unexpected.append(name)


guard = ProcessGuard()


def tier_of(item):
    if item.get_closest_marker("long"):
        return "long"
    if has_many_cases(item) or not has_unit_rules(item):
        return "integration"
    return "unit"


def has_many_cases(item):
    """Return whether a test has generated cases, or belongs to a table of corner cases."""
    is_generated = getattr(getattr(item, "obj", None), "is_hypothesis_test", False)
    return is_generated or bool(item.get_closest_marker("exhaustive"))


def rotates(item):
    """Return whether a run of the integration tier may leave a test to other turns."""
    is_always_due = item.nodeid.startswith(UNROTATED_FOLDERS) or item.get_closest_marker("defaults")
    return tier_of(item) == "integration" and has_many_cases(item) and not is_always_due


def has_unit_rules(item):
    """Return whether a test must pass on any machine."""
    is_marked = any(mark.name in UNRESTRICTED_MARKS for mark in item.iter_markers())
    is_in_folder = item.nodeid.startswith(tuple(f"{folder}/" for folder in INTEGRATION_FOLDERS))
    return not (is_marked or is_in_folder)


def may_have_tests(file, tier):
    """Return False if a file's folder or ``pytestmark`` puts all its tests into other tiers.

    This is much quicker than collecting them, which imports all that they use.
    """
    if tier == "unit" and any(map(file.is_relative_to, INTEGRATION_FOLDERS)):
        return False
    later_tiers = {
        "unit": (*UNRESTRICTED_MARKS, "exhaustive"),
        "integration": ("long",),
        "long": (),
    }
    marks = _file_marks(file.read_text("utf-8"))
    return not any(f"pytest.mark.{name}" in marks for name in later_tiers[tier])


def _file_marks(source):
    """Return the marks that are written in a file's ``pytestmark``, without their arguments."""
    before, assignment, after = source.rpartition("\npytestmark = ")
    if not assignment:
        return []
    paragraph = after.partition("\n\n")[0]  # parsing the tests too would delay the first result
    try:
        statements = ast.parse(before + assignment + paragraph).body
    except SyntaxError:  # when in doubt, the file is collected
        return []
    marks = []
    for statement in statements:
        match statement:
            case ast.Assign([ast.Name("pytestmark")], value):
                marks = value.elts if isinstance(value, ast.List) else [value]
    return [ast.unparse(mark.func if isinstance(mark, ast.Call) else mark) for mark in marks]


def _arguments(item, mark):
    return {argument for each in item.iter_markers(mark) for argument in each.args}


def pytest_addoption(parser):
    parser.addoption("--tier", choices=TIERS, help="run only the tests of this tier")
    parser.addoption(
        "--rotate", action="store_true", help="run only a fifth of the generated and corner cases"
    )
    parser.addoption("--results", type=Path, help="append a line of JSON for each test to a file")


def pytest_configure(config):
    uuid.getnode()  # Dask's client calls it, and the first call may start `ip`
    guard.install()
    if file := config.getoption("results"):
        config.pluginmanager.register(ResultLog(file))


def _left_to_other_turns(items):
    """Yield four fifths of each file's rotating tests.

    If a file has several, and no others, the first one stays: it is the most ordinary.
    """
    files = defaultdict(list)
    for item in items:
        if tier_of(item) != "long":
            files[item.nodeid.partition("::")[0]].append(item)
    for file, tests in files.items():
        cases = list(filter(rotates, tests))
        if len(cases) == len(tests) > 1:
            del cases[0]
        yield from set(cases) - set(rotation.due(file, cases))


def _mark_later_cases(items):
    """Apply ``exhaustive_after``. It counts by tier, so a first case on a server stays as well."""
    counts = Counter()
    for item in items:
        mark = item.get_closest_marker("exhaustive_after")
        if mark and not has_many_cases(item):
            table = (item.function, tier_of(item))
            counts[table] += 1
            if counts[table] > mark.args[0]:
                item.add_marker("exhaustive")


def pytest_collection_modifyitems(config, items):
    """Select one tier. By default, select the long tests only if ``-m`` names them."""
    _mark_later_cases(items)
    has_long = re.search(r"\blong\b", config.getoption("markexpr"))
    tiers = [tier] if (tier := config.getoption("tier")) else TIERS if has_long else TIERS[:2]
    deselected = {item for item in items if tier_of(item) not in tiers}
    if tier == "long":
        deselected -= set(filter(rotates, items))
    elif config.getoption("rotate"):
        deselected.update(_left_to_other_turns(items))
    config.hook.pytest_deselected(items=list(deselected))
    items[:] = [item for item in items if item not in deselected]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    guard.allowed = None
    dialing.may_download = not has_unit_rules(item)
    if has_unit_rules(item):
        guard.allowed = _arguments(item, "starts")
        if others := guard.allowed - EVERYWHERE:
            pytest.fail(f"Not every machine has {', '.join(others)}: use `needs`.", pytrace=False)
    programs.require(*sorted(_arguments(item, "needs")))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if call.excinfo and call.excinfo.errisinstance(programs.MissingProgramError):
        report.longrepr = str(call.excinfo.value)
    if call.when == "teardown":
        guard.allowed = None
    if names := ", ".join(sorted(set(guard.unexpected))):
        guard.unexpected.clear()
        report.outcome = "failed"
        report.longrepr = (
            f"This unit test started {names}. Mark it `integration`, or `needs` with "
            f"the program's name in {programs.__file__}. A quick test may instead use `starts` "
            f"with any of: {', '.join(sorted(EVERYWHERE))}."
        )
    elif report.skipped and has_unit_rules(item) and sys.platform == "linux":
        _fail_skip(report, "A unit test is never skipped. Mark it `integration` or `needs`.")
    return _fail_skip_in_ci(report)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report(collector):
    report = yield
    if collector.config.getoption("tier") == "unit":
        _fail_skip(report, "A file of tests is never skipped as a whole. Mark its tests instead.")
    return _fail_skip_in_ci(report)


def _fail_skip_in_ci(report):
    if os.environ.get("CI"):
        _fail_skip(report, f"This skip is not expected in CI; see {__file__}.", EXPECTED_SKIPS)
    return report


def _fail_skip(report, advice, expected=()):
    if report.skipped and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2]
        if not any(each in reason for each in expected):
            report.outcome = "failed"
            report.longrepr = f"{reason}\n{advice}"


def _reason(report):
    """Return the phase in which a test failed, and its error on one line."""
    crash = getattr(report.longrepr, "reprcrash", None)
    message = crash.message if crash else report.longreprtext
    return f"{report.when}: {' '.join(message.split())[:REASON_CHARS]}"


class ResultLog:
    """Writes the name, outcome, duration and any failure of each test as soon as it ends."""

    def __init__(self, file):
        self._file = file
        self._reports = []

    def pytest_runtest_logreport(self, report):
        self._reports.append(report)
        if report.when == "teardown":
            reports, self._reports = self._reports, []
            outcomes = {"passed" if hasattr(each, "wasxfail") else each.outcome for each in reports}
            outcome = min(outcomes, key=("failed", "skipped", "passed").index)
            reason = next((_reason(each) for each in reports if each.failed), "")
            row = [report.nodeid, outcome, sum(each.duration for each in reports), reason]
            with self._file.open("a", encoding="utf-8") as log:
                log.write(json.dumps(row) + "\n")
