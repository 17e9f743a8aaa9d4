"""Each way to run a part again runs only what it must, and gives the result of a full run."""

import random
from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.app import start_run
from vgd_kernel.engine import RunOptions
from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.features.jobs.run_history.retry import Retry
from vgd_kernel.features.jobs.run_history.stored import StoredRun
from vgd_kernel.features.jobs.run_history.writer import HistoryWriter
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.document.staleness import definitions_of, outdated
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.updates import plan_update
from vgd_kernel.services.secrets import SecretStore

pytestmark = pytest.mark.exhaustive

CODE = """
with open({log!r}, "a") as log:
    print({id!r}, file=log)
msg["payload"] = msg["payload"].assign(n=msg["payload"]["n"] + {amount})
return msg
"""


class Tree:
    """A random tree of table steps and Python nodes, each of which adds an amount to a column."""

    def __init__(self, seed, folder):
        self.rng, self.log = random.Random(seed), folder / "calls.log"
        (folder / "in.csv").write_text("n\n0\n")
        self.flow = Flow("tree")
        self.flow.add("read table", id="read", path=str(folder / "in.csv"))
        self.paths, self.amounts = {"read": []}, {}
        self.coded = set(self.rng.sample("abcdef", 2))
        self.steps = sorted(set("abcdef") - self.coded)
        for place, id in enumerate("abcdef"):
            sender = self.rng.choice(list(self.paths)[-2:])
            self.paths[id] = [*self.paths[sender], id]
            self.flow[sender] >> self.flow.add(
                "python" if id in self.coded else "add column", id=id
            )
            self.set_amount(id, 2**place)

    def set_amount(self, id, amount):
        self.amounts[id] = amount
        if id in self.coded:
            self.flow[id].set(code=CODE.format(log=str(self.log), id=id, amount=amount))
        else:
            self.flow[id].set(mode="expression", column="n", expression=f"n + {amount}")

    def expected(self, id):
        return sum(self.amounts[each] for each in self.paths[id])

    def take_calls(self):
        calls = self.log.read_text().split() if self.log.exists() else []
        self.log.write_text("")
        return sorted(calls)


@pytest.fixture(params=range(4))
def tree(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tree = Tree(request.param, tmp_path)
    yield tree
    tree.flow.stop()


def sent(source, id):
    return [each.msg["payload"]["n"].item() for each in source.node_data(id).outputs[0].messages]


def test_a_part_runs_the_nodes_up_to_its_last(tree):
    run = tree.flow.run_part("f", "to")
    assert run.wait(60)
    assert run.output("f")["n"].item() == tree.expected("f")
    assert tree.take_calls() == sorted(tree.coded.intersection(tree.paths["f"]))


def test_outputs_run_each_python_node_once(tree):
    for id in tree.rng.sample("abcdef", 6):
        assert tree.flow[id].output()["n"].item() == tree.expected(id)
    assert tree.take_calls() == sorted(tree.coded)


def test_an_update_runs_no_python_node(tree):
    backend = CanvasBackend(tree.flow, lambda frame: None)
    tree.flow.serve(backend)
    backend.command({"command": "run"})
    assert tree.flow.live.wait(60)
    tree.take_calls()
    edited = tree.steps[-1]
    tree.set_amount(edited, 100)
    backend.command({"command": "update"})
    assert tree.flow.live.wait(60)
    assert sent(tree.flow.inspection.retention, edited) == [tree.expected(edited)]
    assert tree.take_calls() == []


async def stored_run(flow, folder, failed=None):
    folder.mkdir()
    document, retry = FlowDocument(flow.entries()), None
    history = HistoryWriter(folder, document, installed())
    if failed:
        secrets = SecretStore(folder / "secrets", installed())
        retry = Retry(failed, document, installed(), Path.cwd(), secrets)
        history.retried, document = failed, retry.silenced(document)
    options = RunOptions(observer=lambda event: None)
    run = await start_run(document, installed(), options, history=history)
    if retry:
        retry.start(run)
    await run.wait_started()
    await run.idle()
    await run.stop()
    return StoredRun.open(folder / ".history" / "1")


@pytest.mark.asyncio
async def test_a_retry_runs_each_python_node_once(tree, tmp_path):
    broken = max(tree.coded)
    tree.flow[broken].set(code="raise ValueError('no')")
    failed = await stored_run(tree.flow, tmp_path / "first")
    tree.set_amount(broken, 100)
    retried = await stored_run(tree.flow, tmp_path / "second", failed)
    assert sent(retried, broken) == [tree.expected(broken)]
    assert tree.take_calls() == sorted(tree.coded)


def test_a_step_does_not_wait_for_an_unwired_junction():
    flow = Flow("loose end")
    last = flow.add("change", id="last", rules=[], wait_for_inputs=True)
    flow.add("inject", payload="go", payloadType="str") >> last
    flow.add("junction") >> last
    assert flow.run(wait=True).output("last") == "go"


def test_an_update_keeps_the_sandbox():
    flow = Flow("confined")
    sandbox = flow.sandbox(scope="flow", nodes=["read table"])
    flow.add("read table", id="read", path="in.csv")
    data = flow.inspection.retention
    update = plan_update(flow, flow.registry, {"read"}, data, data)
    assert not update.document.entry(sandbox.id).get("d")


@pytest.mark.parametrize(
    ("edit", "is_edited"),
    [({"outputLabels": ["rows"]}, False), ({"vgd": {}}, False), ({"code": "return None"}, True)],
)
def test_the_canvas_and_a_retry_agree_on_what_is_edited(edit, is_edited):
    entry = {"id": "a", "type": "python", "code": "return msg", "wires": [[]]}
    before, after = FlowDocument([entry]), FlowDocument([entry | edit])
    assert bool(outdated(definitions_of(before), definitions_of(after))) is is_edited
    old, new = (Graph(each, installed()).behavior("a") for each in (before, after))
    assert (old != new) is is_edited
