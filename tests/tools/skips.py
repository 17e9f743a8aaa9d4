"""A pytest plugin: in CI a skipped test fails, unless its reason is expected there."""

import os

import pytest

EXPECTED = (
    "this machine has no Landlock or no seccomp",
    "needs network namespaces",
    "the kubelet rig needs",
    "needs Wine on x86-64",
    "buildah needs a mount namespace",
)
"""What depends on the kernel of the CI host. Everything else is installed by ``make test``."""


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return _judged((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    return _judged((yield))


def _judged(report):
    if os.environ.get("CI") and report.skipped and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2]
        if not any(expected in reason for expected in EXPECTED):
            report.outcome = "failed"
            report.longrepr = f"{reason}\nThis skip is not expected in CI; see {__file__}."
    return report
