"""Decides from health reports whether to keep or roll back a new version. No I/O or clock."""

import msgspec

from vgd_kernel.features.upgrades.versions import Trial

REPORT_S = 1.0
"""How often the version on trial reports."""

SILENT_S = 5.0
"""When a trial fails, a report older than this is no longer taken as the cause."""


class Report(msgspec.Struct, frozen=True):
    """A health report from the version on trial.

    Attributes:
        number: Changes with every report.
        is_connected: Whether the server has accepted it, and is connected.
        is_canceled: Whether the administrator has canceled the upgrade.
        flows: The faults of each running flow, by node.
        expected: The flows that the server still wants here, each with what it knows about it.
        invalid: The faulty nodes of each flow that this version cannot load, so they never recover.
    """

    number: int
    is_connected: bool = False
    is_canceled: bool = False
    flows: dict[str, dict[str, str]] = {}
    expected: dict[str, str] = {}
    invalid: dict[str, list[str]] = {}


def permanent_problem_in(report: Report, trial: Trial) -> str:
    """Return a regression that waiting cannot fix, or an empty string."""
    for name, failed_before in trial.flows.items():
        for node in report.invalid.get(name, ()):
            if node not in failed_before:
                return f'flow "{name}" does not work. {report.flows[name][node]}'.rstrip(". ")
    return ""


def problem_in(report: Report, trial: Trial) -> str:
    """Return a regression compared with the old version, or an empty string."""
    if not report.is_connected:
        return "it is not connected to the server"
    for name, failed_before in trial.flows.items():
        if name in report.expected and name not in report.flows:
            return f'flow "{name}" is not running. {report.expected[name]}'.rstrip(". ")
        for node, text in report.flows.get(name, {}).items():
            if node not in failed_before:
                return f'flow "{name}" does not work. {text}'.rstrip(". ")
    return ""


class TrialMonitor:
    """Passes a version that has reported no problem for the soak time.

    Attributes:
        has_passed: Whether the version stays.
        failure: Why it is rolled back; empty until then.
    """

    def __init__(self, trial: Trial) -> None:
        self.has_passed = False
        self.failure = ""
        self._trial = trial
        self._last: Report | None = None
        self._reported_s = 0.0
        self._healthy_since_s: float | None = None
        self._problem = "it did not finish starting"

    def observe(self, report: Report | None, elapsed_s: float) -> None:
        """Evaluate the latest report. Only a fresh one can pass, since the process may hang."""
        trial = self._trial
        if report is not None and report.is_canceled:
            self.failure = "The upgrade was canceled."
            return
        if report is not None and (problem := permanent_problem_in(report, trial)):
            self.failure = f"The new version is broken: {problem}."
            return
        if report is not None and report != self._last:
            self._last, self._reported_s, self._problem = (
                report,
                elapsed_s,
                problem_in(report, trial),
            )
            if self._problem:
                self._healthy_since_s = None
            elif self._healthy_since_s is None:
                self._healthy_since_s = elapsed_s
            else:
                self.has_passed = elapsed_s - self._healthy_since_s >= trial.soak_s
        limit_s = trial.timeout_s + (0 if self._problem else trial.soak_s + SILENT_S)
        if not self.has_passed and elapsed_s > limit_s:
            is_silent = self._last is not None and elapsed_s - self._reported_s > SILENT_S
            cause = "it stopped responding" if is_silent or not self._problem else self._problem
            self.failure = f"The new version was not healthy within {trial.timeout_s:g} s: {cause}."
