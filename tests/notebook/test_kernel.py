"""The kernelspec ``vgd``: a real kernel with the package and its magics loaded."""

from __future__ import annotations

import json
from collections.abc import Iterator
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest
from ipykernel.kernelspec import get_kernel_dict
from jupyter_client.blocking.client import BlockingKernelClient
from jupyter_client.manager import KernelManager
from kernels import kernel_manager

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def kernel() -> Iterator[BlockingKernelClient]:
    manager = kernel_manager("vgd", transport_encryption="required")
    manager.start_kernel()
    client = manager.blocking_client()
    client.start_channels()
    client.wait_for_ready(timeout=60)
    yield client
    client.stop_channels()
    manager.shutdown_kernel(now=True)


def execute(kernel: BlockingKernelClient, code: str) -> tuple[str, list[dict[str, Any]]]:
    """Return what a cell printed and the MIME bundles that it showed."""
    text, shown = [], []

    def collect(message: dict[str, Any]) -> None:
        content = message["content"]
        if message["msg_type"] == "stream":
            text.append(content["text"])
        elif message["msg_type"] in ("execute_result", "display_data"):
            shown.append(content["data"])
        elif message["msg_type"] == "error":
            text.append("\n".join(content["traceback"]))

    kernel.execute_interactive(code, timeout=60, output_hook=collect)
    return "".join(text), shown


def test_the_kernel_speaks_encrypted_where_its_manager_asks_for_it(
    kernel: BlockingKernelClient,
) -> None:
    assert KernelManager(kernel_name="vgd").kernel_spec.metadata == get_kernel_dict()["metadata"]
    code = (
        "import zmq; app = vgd.notebook.kernel.VgdKernelApp.instance()\n"
        "sockets = app.shell_socket, app.control_socket, app.stdin_socket\n"
        "print({s.get(zmq.MECHANISM) for s in sockets} == {zmq.CURVE}, app.curve_publickey)"
    )
    assert execute(kernel, code)[0] == f"True {kernel.curve_publickey!r}\n"


def test_the_package_is_there_under_the_name_vgd(kernel: BlockingKernelClient) -> None:
    text, _ = execute(kernel, "print(vgd.__version__, vgd.Flow.__name__)")
    assert text.split() == [version("visualgriddev"), "Flow"]


def test_the_output_of_a_run_follows_it_until_it_stops(kernel: BlockingKernelClient) -> None:
    def next_update() -> str:
        while (message := kernel.get_iopub_msg(timeout=60))["msg_type"] != "update_display_data":
            pass
        return str(message["content"]["data"]["text/html"])

    code = (
        "f = vgd.Flow('x'); f.inject(name='go').read_table('missing.csv').report('X')\n"
        "run = f.run(); run"
    )
    (shown,) = execute(kernel, code)[1]
    assert all("(as of 20" in shown[kind] for kind in ("text/plain", "text/html"))
    kernel.execute("run.send('go')")
    while "</b> failed" not in (html := next_update()):
        assert "(as of" in html
    assert "missing.csv" in html
    execute(kernel, "f.stop(); g = vgd.Flow('y'); g.inject(once=True).delay(600); g.run()")
    kernel.execute("g.stop()")
    while "</b> stopped" not in (html := next_update()):
        assert "(as of" in html


def test_starting_loads_nothing_heavy_and_no_file_that_has_the_name_of_a_module(
    tmp_path: Path,
) -> None:
    (tmp_path / "calendar.py").write_text("raise SystemExit('this is no module')")
    (tmp_path / "plant.py").write_text("PUMPS = 3")
    code = (
        "import sys, plant; print(plant.PUMPS)\n"
        "print(sorted({'pandas', 'anywidget', 'distributed'} & set(sys.modules)))"
    )
    manager = kernel_manager("vgd")
    manager.start_kernel(cwd=str(tmp_path))
    fresh = manager.blocking_client()
    fresh.start_channels()
    try:
        fresh.wait_for_ready(timeout=60)
        assert execute(fresh, code)[0] == "3\n[]\n"
    finally:
        fresh.stop_channels()
        manager.shutdown_kernel(now=True)


def test_a_figure_does_not_wait_for_the_grammar_of_addresses(kernel: BlockingKernelClient) -> None:
    _, shown = execute(kernel, "import plotly.express as px; px.line(y=[1, 2])")
    assert "application/vnd.plotly.v1+json" in shown[0]
    checks = (
        "import sys; print('lark' in sys.modules)\n"
        "from jsonschema import FormatChecker, validate\n"
        "check = FormatChecker().conforms\n"
        "print(check('https://example.org/ä', 'iri'), check('no address', 'iri'))\n"
        "import rfc3987_syntax; print('lark' in sys.modules, hasattr(rfc3987_syntax, 'parse'))"
    )
    assert execute(kernel, checks)[0] == "False\nTrue False\nTrue True\n"


def test_a_cell_of_functions_becomes_a_flow_under_its_name(kernel: BlockingKernelClient) -> None:
    cell = "%%flow cleaning\ndef double(msg):\n    msg['payload'] *= 2\n    return msg\n"
    _, shown = execute(kernel, cell)
    assert "application/vnd.jupyter.widget-view+json" in shown[0]
    assert "double" in shown[0]["image/svg+xml"]
    lines = ["with cleaning.run() as run:", "    run.send('double', 4)", "    run.wait()"]
    text, _ = execute(kernel, "\n".join([*lines, "    print(run.values())"]))
    assert text == "[8]\n"


def test_the_command_line_runs_in_a_cell(kernel: BlockingKernelClient, tmp_path: Path) -> None:
    file = tmp_path / "flow.json"
    file.write_text(json.dumps([{"id": "a", "type": "debug", "wires": []}]), "utf-8")
    assert "0 errors" in execute(kernel, f"%vgd check {file}")[0]
    assert "Could not read the flow file" in execute(kernel, "%vgd check gone.json")[0]
    assert "Did you mean run?" in execute(kernel, "%vgd rn")[0]
    assert "invalid choice" in execute(kernel, "%vgd nonsense")[0]
    assert execute(kernel, "print(1)")[0] == "1\n"


def test_a_command_that_needs_an_event_loop_runs_in_a_cell(kernel: BlockingKernelClient) -> None:
    printed, _ = execute(kernel, "%vgd sandbox status --json")
    assert "level" in json.loads(printed)
    assert "Use `!vgd run" in execute(kernel, "%vgd run a.flow.json --json")[0]


def test_commands_know_the_flows_of_the_notebook(kernel: BlockingKernelClient) -> None:
    execute(kernel, "%%flow halves\ndef half(number):\n    return number / 2\n")
    printed, shown = execute(kernel, "%vgd run halves --inject start=8 --until-idle")
    assert printed == "[result] payload: 4.0\n"
    assert "<td>half</td><td>1</td>" in shown[0]["text/html"]
    _, shown = execute(kernel, "_.messages('result')[0]")
    assert shown[0]["application/json"]["payload"] == 4
    _, shown = execute(kernel, "%vgd run halves")
    assert "ready" in shown[0]["text/html"]
    assert execute(kernel, "%vgd stop halves")[0] == "halves: stopped in this kernel\n"


def test_tab_completes_node_types_and_their_fields(kernel: BlockingKernelClient) -> None:
    for code, match in (
        ('vgd.Flow().add("http r', "request"),
        ('f.add("join", acc', "accumulate="),
    ):
        answer = kernel.complete(code, len(code), reply=True, timeout=60)["content"]
        assert match in answer["matches"]
        assert code[answer["cursor_start"] :] in ("r", "acc")


def test_what_takes_long_shows_a_progress_bar_that_goes_when_it_has_ended(
    kernel: BlockingKernelClient,
) -> None:
    code = (
        "from vgd_kernel.cli.progress import Progress\n"
        "with Progress('training', unit='cells', after_s=0) as show: show(3, of=12, text='fit')\n"
        "print(show._bar.container.comm)"
    )
    text, shown = execute(kernel, code)
    assert text == "None\n"
    assert any("application/vnd.jupyter.widget-view+json" in bundle for bundle in shown)


def test_a_result_is_an_output_that_carries_name_and_value(kernel: BlockingKernelClient) -> None:
    _, shown = execute(kernel, "vgd.result('best', {'week': 3})")
    assert shown[0]["application/vnd.vgd.result+json"] == {"name": "best", "value": {"week": 3}}


def test_what_a_function_cannot_take_along_stands_first_without_the_frames_of_the_platform(
    kernel: BlockingKernelClient,
) -> None:
    code = (
        "import threading; LOCK = threading.Lock(); flow = vgd.Flow()\n"
        "def reads(msg): return {'payload': open(msg['payload']).read()}\n"
        "def waits(msg): return {'payload': LOCK.acquire()}\n"
        "flow.add(reads)\nflow.add(waits)"
    )
    sentence, line = execute(kernel, code)[0].splitlines()
    assert sentence.startswith("The function waits uses LOCK, which is a _thread.lock; expected")
    assert line == "In line 5: flow.add(waits)"
