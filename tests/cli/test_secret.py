"""``vgd secret set`` reads its value from a pipe."""

import io

import pytest

from vgd_kernel.cli import secret


@pytest.mark.parametrize("value", ["tulip", "-----BEGIN KEY-----\nabc\n-----END KEY-----"])
def test_a_piped_value_keeps_all_its_lines(value, monkeypatch):
    monkeypatch.setattr("sys.stdin", io.StringIO(value + "\n"))
    assert secret._ask("value") == value
