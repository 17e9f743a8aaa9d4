"""A run's status shows the first warnings of a table step, and says when there are more."""

from vgd_kernel.features.jobs.cli.flow_process import _Watcher
from vgd_kernel.toolkit.runtime.append_log import WARNINGS
from vgd_kernel.toolkit.telemetry.events import LogRecord


def test_a_status_says_that_the_log_has_more_warnings(tmp_path):
    watcher = _Watcher(tmp_path)
    watcher.names, watcher.table_steps = {"read": "a.csv"}, {"read"}
    for text in "ABCDE":
        watcher(LogRecord(node="read", name="a.csv", level="warn", text=text, msgid="", time_s=0))
    lines = (tmp_path / WARNINGS).read_text().splitlines()
    assert lines == ["A", "B", "C", 'The log has more warnings of "a.csv".']
