"""Python code that runs beside the flow."""

import asyncio
from unittest.mock import Mock

import pytest

from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.nodes.function._python_work import bound_to_loop, loading_first
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.services.heavy.heavy import Heavy
from vgd_kernel.services.heavy.pool import Pool

MODULE = """
import threading
loaded = []
loaded.append(1)

def handle(msg):
    thread = threading.current_thread().name.startswith("vgd-heavy")
    return [msg, {"payload": [thread, len(loaded)]}]
"""


@pytest.fixture
def services(tmp_path):
    return {HeavyWork: Heavy(Pool(2), ClusterTasks(lambda: "", tmp_path))}


def test_in_a_thread_the_code_does_the_same_and_is_loaded_once(play, services):
    config = {"code": MODULE, "outputs": 2, "run_in": "thread"}
    msgs = [{"payload": n, "_msgid": f"m{n}"} for n in (1, 2, 3)]
    outcome = play("python", config, *msgs, services=services)
    assert outcome.errors == []
    assert [msg["payload"] for msg in outcome.outputs[0]] == [1, 2, 3]
    assert [msg["payload"] for msg in outcome.outputs[1]] == [[True, 1]] * 3
    assert [msg["_msgid"] for msg in outcome.outputs[1]] == ["m1", "m2", "m3"]


def test_an_error_in_a_thread_is_an_error_of_the_node(play, services):
    config = {"code": "return 1 / msg['payload']", "run_in": "thread"}
    outcome = play("python", config, {"payload": 0}, services=services)
    assert outcome.errors == ["ZeroDivisionError: division by zero (line 1)"]


@pytest.mark.parametrize(
    ("code", "bound"),
    [
        ("return msg", ""),
        ("node.status('x')", "node"),
        ("def inner():\n    return env('X')\nreturn inner()", "env"),
        ("import asyncio\nawait asyncio.sleep(0)", "await"),
        ("flow = 1\nreturn {'payload': flow, 'state': msg.state}", ""),
        ("state = {}\ndef handle(msg):\n    return state", ""),
    ],
)
def test_what_keeps_code_with_the_flow_is_found(code, bound):
    assert bound_to_loop(code) == bound


def test_code_that_needs_the_flow_is_refused_elsewhere(play):
    with pytest.raises(
        NodeConfigError, match="the code uses state, which is only available in the event loop"
    ) as found:
        play("python", {"code": "state['n'] = 1", "run_in": "process"}, {})
    assert found.value.problems[0].field == "run_in"


@pytest.mark.asyncio
async def test_a_message_that_arrives_as_the_module_code_ends_waits_its_turn():
    handled, tasks = [], []

    def spawn(work):
        tasks.append(asyncio.create_task(work))

    async def load(msg):
        spawn(handle("first"))
        await asyncio.sleep(0)
        spawn(handle("second"))

    async def receive(msg):
        handled.append(msg)

    handle = loading_first(Mock(spawn=spawn), load, receive)
    await tasks[0]
    await asyncio.gather(*tasks)
    assert handled == ["first", "second"]
