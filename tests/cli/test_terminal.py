"""A terminal obeys no name."""

import logging

import pytest

from vgd_kernel.cli.main import report
from vgd_kernel.cli.remote import print_rows
from vgd_kernel.cli.serve import _Lines
from vgd_kernel.cli.terminal import visible
from vgd_kernel.model.errors import FlowError

NAME = "pump\x1b[2J\r\x9b31m\u202e"
SHOWN = r"pump\x1b[2J\r\x9b31m\u202e"


def test_names_in_lists_errors_and_logs_show_their_control_characters(capsys):
    print_rows([{"name": f"{NAME}\nfake  row", "of": {NAME: 1}}], ("name", "of"), as_json=False)
    report(FlowError(f'no node "{NAME}".\nTry another.'), as_json=False)
    printed = capsys.readouterr()
    assert printed.out.splitlines()[1:] == [rf"{SHOWN}\nfake  row  {SHOWN}=1"]
    assert printed.err == f'vgd: no node "{SHOWN}".\nTry another.\n'
    record = logging.LogRecord("x", logging.INFO, "", 1, "%s started", (NAME,), None)
    assert _Lines().format(record).endswith(f" - [info] {SHOWN} started")


@pytest.mark.parametrize("name", ["Müllerstraße 5", "温度", "👩‍🔧 crew", "a\u00a0b"])
def test_names_in_any_script_are_printed_as_they_are(name):
    assert visible(name) == name
