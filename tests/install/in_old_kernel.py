"""Tests of a real ipykernel 6; `test_versions.py` runs them in environments that have it."""

import pytest
from kernels import kernel_manager

FLOW = """
import time
flow = vgd.Flow()
code = "node.warn('from the node'); return {'payload': 42}"
flow.add("inject", repeat="0.1") >> flow.add("python", code=code) >> flow.add("debug", name="out")
flow
"""


@pytest.fixture
def kernel(tmp_path):
    manager = kernel_manager("vgd")
    manager.start_kernel(cwd=str(tmp_path))
    client = manager.blocking_client()
    client.start_channels()
    client.wait_for_ready(timeout=120)
    yield client
    client.stop_channels()
    manager.shutdown_kernel(now=True)


def test_a_canvas_runs_its_flow_during_a_cell_and_the_flow_survives_an_interrupt(kernel):
    messages = []

    def receive(kind, text=""):
        while True:
            messages.append(message := kernel.get_iopub_msg(timeout=60))
            if message["msg_type"] == kind and text in str(message["content"]):
                return message["content"]
            assert message["msg_type"] != "error", message["content"]

    def send(channel, kind, data, **content):
        channel.send(kernel.session.msg(kind, {"comm_id": "page", "data": data, **content}))

    kernel.execute(FLOW)
    view = receive("execute_result")["data"]["application/vnd.jupyter.widget-view+json"]
    assert view["model_id"].endswith("-control")

    kernel.execute("print('busy', flush=True)\nwhile True: time.sleep(0.1)", stop_on_error=False)
    receive("stream", "busy")
    messages.clear()
    for channel in (kernel.shell_channel, kernel.control_channel):
        send(channel, "comm_open", {"widget": view["model_id"]}, target_name="vgd.canvas")
    send(kernel.control_channel, "comm_msg", {"kind": "command", "command": "run"})
    for _ in range(2):
        receive("comm_msg", "from the node")
    # no status calls the kernel idle
    assert "status" not in {message["msg_type"] for message in messages}

    kernel.parent.interrupt_kernel()
    assert receive("error")["ename"] == "KeyboardInterrupt"
    kernel.execute("flow.live.messages('out')[0]['payload']")
    assert receive("execute_result")["data"]["text/plain"] == "42"
    assert sum("'traits'" in str(message["content"]) for message in messages) == 1
    receive("comm_msg", "from the node")


def test_the_handlers_of_the_kernel_are_restored_when_the_last_canvas_is_closed(kernel):
    code = """
from vgd_kernel.model import FlowDocument
from vgd_kernel.notebook.widget import FlowWidget

def handlers(kernel=get_ipython().kernel):
    return dict(kernel.control_handlers), dict(kernel.shell_handlers), kernel._publish_status

before = handlers()
for _ in range(2):
    first, second = (FlowWidget(FlowDocument([]), palette=[]) for _ in range(2))
    assert first.model_id.endswith("-control") and second.model_id.endswith("-control")
    first.close()
    first.close()
    assert handlers() != before
    second.close()
    assert handlers() == before
"""
    reply = kernel.execute_interactive(code, timeout=120)["content"]
    assert reply["status"] == "ok", reply
