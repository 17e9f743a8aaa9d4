"""A cause that is known at the start is raised at once; the timeouts here outlast the test's."""

import sys

import pytest

from vgd_kernel import Flow
from vgd_kernel.model import installed
from vgd_kernel.model.errors import CallError, FlowError, UnknownNodeError

pytestmark = pytest.mark.exhaustive

NEVER_S = 3600
BROKEN = "import no_such_module\ndef handle(msg):\n    return msg"


@pytest.fixture
def hide(monkeypatch):
    """Return what makes the libraries of a node type impossible to import."""

    def hide_modules(type):
        for name in installed().get(type).spec.modules:
            monkeypatch.setitem(sys.modules, name.partition(".")[0], None)

    return hide_modules


def test_a_call_names_the_missing_extra(hide):
    flow = Flow("Bills")
    flow.add("inject") >> flow.add("read table", path="bills.csv") >> flow.add("debug")
    hide("read table")
    with pytest.raises(CallError, match=r'pip install "visualgriddev\[tables\]"'):
        flow.call({}, timeout_s=NEVER_S)


def test_an_offer_names_the_missing_extra(hide):
    flow = Flow("Shop")
    flow.add("tool", name="quote", any_payload=True) >> flow.add("link out", mode="return")
    hide("offer")
    offer = flow.offer("mcp")
    try:
        for use in (lambda: offer.url, offer.calls):
            with pytest.raises(FlowError, match=r'pip install "visualgriddev\[agents\]"'):
                use()
    finally:
        flow.live.stop()


def test_only_a_call_that_takes_the_broken_branch_fails():
    flow = Flow("Branches")
    rules = [{"t": "true"}, {"t": "else"}]
    switch, out = flow.add("switch", property="payload", rules=rules), flow.add("debug")
    broken = flow.add("python", name="broken", code=BROKEN)
    flow.add("inject") >> switch
    flow.wire(switch.id, out.id, port=0)
    flow.wire(switch.id, broken.id, port=1)
    broken >> out
    with flow.run() as run:
        assert run.call(True, timeout_s=NEVER_S)["payload"] is True
        with pytest.raises(CallError, match="no_such_module"):
            run.call(False, timeout_s=NEVER_S)
        with pytest.raises(UnknownNodeError, match="no_such_module"):
            run.send("broken", 1)


def test_a_tool_and_a_chat_name_the_node_that_was_left_out():
    flow = Flow("Desk")
    tool = flow.add("tool", name="quote", any_payload=True, timeout_s=NEVER_S)
    tool >> flow.add("python", code=BROKEN) >> flow.add("link out", mode="return")
    flow.add("chat in") >> flow.add("python", code=BROKEN) >> flow.add("chat out")
    offer = flow.offer("langchain")
    try:
        with pytest.raises(FlowError, match="no_such_module"):
            flow.chat().ask("hello", timeout_s=NEVER_S)
        assert "no_such_module" in offer.langchain_tools()[0].invoke({"payload": 1})
    finally:
        flow.live.stop()
