"""Direct calls into V8 are used only where they work."""

from contextlib import closing

import pytest

from vgd_kernel.services.javascript import MiniRacerFactory, mini_racer
from vgd_kernel.services.javascript.direct import DirectV8
from vgd_kernel.services.javascript.native import native
from vgd_kernel.services.javascript.portable_isolate import PostedV8


@pytest.fixture(autouse=True)
def _not_yet_verified(monkeypatch):
    if native() is None:
        pytest.skip("V8 cannot be called directly on this system")
    monkeypatch.setattr(mini_racer, "verified", mini_racer.verified.__wrapped__)


def interface():
    with closing(MiniRacerFactory().isolate("flow")) as isolate:
        assert isolate.evaluate("6 * 7") == 42
        return type(isolate._v8())


def test_a_wrong_result_selects_the_fallback(monkeypatch, caplog):
    assert interface() is DirectV8
    monkeypatch.setattr(DirectV8, "enter", lambda *_, **__: b"garbled")
    assert interface() is PostedV8
    assert "garbled" in caplog.text
