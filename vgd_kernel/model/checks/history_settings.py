"""The flow check that warns about invalid history settings."""

from collections.abc import Iterator

from vgd_kernel.model.checks.view import View, make_problem
from vgd_kernel.model.document.history_limits import history_setting, read_limits
from vgd_kernel.model.errors import FlowError, Problem


def check_history(view: View) -> Iterator[Problem]:
    """Yield a warning for each tab whose setting cannot be used."""
    for entry in view.document:
        if (setting := history_setting(entry)) is not None:
            try:
                read_limits(setting)
            except FlowError as error:
                seen, action = "no run history is kept", str(error)
                yield make_problem(
                    entry, "vgd.history", seen, "a valid setting", action, code="config"
                )
