"""A job in which rows have failed succeeds, with a warning."""

import os

import pytest
from model_server import Refuse, text_of
from sample_workflow import write_notebook

import vgd_kernel as vgd
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.folder import warning_of
from vgd_kernel.features.jobs.running.runner import Runner

pytestmark = [pytest.mark.asyncio, pytest.mark.integration, pytest.mark.exhaustive]

BUILD = """
import vgd_kernel as vgd
flow = vgd.Flow()
model = flow.chat_model("test", url={url!r})
step = flow.read_table("notes.csv").chat(column="text", model=model, max_failed=1)
"""


def refuse_invoices(body):
    return Refuse(400, "no invoices") if "invoice" in text_of(body["messages"][-1]) else "Sorry"


async def warning_of_job(target):
    folder = target.parent / "run"
    runner = Runner(FLOW_COMMAND, dict(os.environ))
    await runner.run(target, {}, run="r", folder=folder, progress=lambda _: None)
    return warning_of(folder)


@pytest.mark.parametrize("kind", ["flow", pytest.param("notebook", marks=pytest.mark.long)])
async def test_the_run_has_the_warning_of_the_step(server, tmp_path, kind):
    server.otherwise = refuse_invoices
    code = BUILD.format(url=server.url)
    if kind == "notebook":
        write_notebook(target := tmp_path / "a.ipynb", "", {}, f"{code}step.output()")
    else:
        exec(code, names := {})
        names["flow"].save(target := tmp_path / "a.flow.json")
    warning = await warning_of_job(target)
    assert warning.startswith('1 of 3 rows failed; see the column "answer_error". Row 2: ')
    assert warning.count("no invoices") == 1


async def test_many_tables_with_failures_give_a_short_warning(server, tmp_path):
    server.otherwise = lambda body: Refuse(400, f"not {text_of(body['messages'][-1])}")
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url)
    rows = flow.inject([{"text": f"row {number}"} for number in range(6)]).split()
    rows.chat(column="text", model=model, max_failed=1, name="ask")
    flow.save(target := tmp_path / "a.flow.json")
    warning = await warning_of_job(target)
    assert warning.count("1 of 1 rows failed") == 3
    assert warning.endswith('The log has more warnings of "ask".')
