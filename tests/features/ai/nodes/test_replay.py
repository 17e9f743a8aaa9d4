"""The code that is copied for a graph or a tool gives the notebook's values."""

import sys

import pytest
from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config

from vgd_kernel.features.ai.notebook.graph_code import graph_fields, is_graph_factory
from vgd_kernel.model.errors import FlowError, FunctionCodeError

pytestmark = pytest.mark.integration

START = """
import pandas as pd
def clean(table): table["net"] = 1
def double(): df["net"] *= 2
def total(): return int(df.net.sum())
df = pd.DataFrame({"shop": ["a", "a", "b"], "net": [1, 20, 300]})
steps = [total]
"""
GRAPH = "graph = lambda: [step() for step in steps]"


@pytest.fixture
def copied(monkeypatch, tmp_path):
    """Run cells; return the copied code, its result and the notebook's."""
    monkeypatch.setitem(sys.modules, "__main__", sys.modules["__main__"])
    config = Config(HistoryManager={"enabled": False})
    shell = InteractiveShell(config=config, ipython_dir=str(tmp_path))
    shell.user_ns["fields"] = graph_fields

    def run(*cells):
        add = "code, live = fields(graph)['code'], graph()\ndf['net'] = -1"
        for cell in (START, *cells, GRAPH):
            shell.run_cell(cell, store_history=True)
        shell.run_cell(add, store_history=True).raise_error()
        names = {}
        exec(shell.user_ns["code"], names)
        return shell.user_ns["code"], names["graph"](), shell.user_ns["live"]

    yield run
    shell.cleanup()


@pytest.mark.parametrize(
    "cells",
    [
        ["df.replace(20, 0, inplace=True)"],
        ['df.loc[df.shop == "a", "net"] = 0'],
        ['df["net"] *= 2', 'df["net"] *= 2'],
        ['df["net"] *= 2\ndf = df[df.shop == "a"]'],
        ["clean(df)"],
        ["result = clean(table=df)"],
        ["double()"],
        ["def a(s): s.append(int)\ndef b(s): a(s)\nb(steps)"],
        ["steps.append(lambda: 5)"],
        ["steps += [lambda: 5]"],
        ['other = df\nother["net"] = 7'],
        ['for column in ["net"]:\n    df[column] += 1'],
        ['first = df.copy()\ndf["net"] *= 2\nsteps.append(lambda: int(first.net.sum()))'],
        ['k = 2\ndf["net"] *= k\nk = 3\ndf["net"] *= k\nk = 4\nsteps.append(lambda: k)'],
        ['df["net"] += 1\ndf["typo"] *= 2\ndf["net"] = 0', 'df["net"] *= 2'],
        ['df["net"] = 0', START, 'df["net"] *= 2', "df.head()"],
    ],
)
def test_changes_in_place_are_copied_in_their_order(copied, cells, caplog):
    _, result, live = copied(*cells)
    assert result == live != [321]
    assert not caplog.records


def test_another_call_is_not_repeated_and_is_named(copied, caplog):
    code, *_ = copied("import io\nlog = io.StringIO()\nlog.write('a')\nsteps.append(log.getvalue)")
    assert "write" not in code
    assert "lacks `log.write('a')`" in caplog.text


def test_a_secret_that_was_assigned_twice_is_refused(copied):
    with pytest.raises(FunctionCodeError, match="plain text"):
        copied("api_key = 'a'\nsteps.append(api_key.upper)\napi_key = 'b'")


def test_a_tool_that_calls_another_flow_names_the_nodes_that_it_lacks(copied, caplog):
    step = "steps.append(lambda: bool(other))"
    copied("import vgd_kernel\nother = vgd_kernel.Flow()\nother.inject().debug()", step)
    assert "lacks `other.inject().debug()`" in caplog.text


def test_an_item_of_a_list_needs_a_name():
    with pytest.raises(FlowError, match=r"graph = graphs\[0\]"):
        graph_fields(object())


def test_a_function_that_changes_its_own_copy_is_not_repeated(copied):
    own = "def gross(table):\n    table = table.copy()\n    table['net'] *= 2\n    return table"
    assert "gross" not in copied(own, "report = gross(df)")[0]


BOX = """
class Box:
    n = 1
    def grow(self): self.n += 1
box = Box()
steps.append(lambda: box.n)
"""


@pytest.mark.parametrize(
    "cell",
    [
        'for table in (df,):\n    table["net"] = 5',
        "result = [*map(clean, [df])]",
        "exec(\"df['net'] = 3\")",
        'import numpy as np\ndf["net"] = np.random.randint(400, 9999, 3)',
        'df = df.set_index("shop").astype("Int64")\nlist(map(clean, [df]))',
    ],
)
def test_a_table_has_its_present_value_whatever_made_it(copied, cell, caplog):
    _, result, live = copied(cell)
    assert result == live != [321]
    assert not caplog.records


@pytest.mark.parametrize(
    ("cell", "name"),
    [
        (BOX + "result = box.grow()", "box"),
        (BOX + "setattr(box, 'n', 2)", "box"),
        (BOX + "%time box.grow()", "box"),
        (BOX + "for each in [box]: each.grow()", "box"),
        (BOX + "def a(): box.grow()\ndef b(): a()\nresult = b()", "box"),
        ("holder = [steps]\nholder[0].append(int)", "steps"),
        ("rows = [1]\nsteps.append(sum(rows).__int__)\nrows.append(2)", "rows"),
        ("df = pd.DataFrame({'net': range(20000)}).sample(15000)", "df"),
    ],
)
def test_a_variable_that_may_differ_is_named(copied, cell, name, caplog):
    copied(cell)
    assert f"{name} may differ" in caplog.text


def test_using_a_graph_and_its_model_is_no_warning(copied, caplog):
    cell = """
from langchain_core.language_models import FakeListChatModel
from langgraph.graph import StateGraph, MessagesState
llm = FakeListChatModel(responses=["a"])
def ask(state): return {"messages": [llm.invoke("q")]}
builder = StateGraph(MessagesState)
builder.add_node(ask)
builder.add_edge("__start__", "ask")
inner = builder.compile()
steps.append(lambda: inner.invoke({"messages": []})["messages"][-1].text)
"""
    uses = "answer = inner.invoke({'messages': []})\nllm.invoke('a')\nother = builder.compile()"
    _, result, live = copied(cell, uses, cell, uses, "print(total(), df.head())")
    assert result == live
    assert not caplog.records


def test_a_function_that_only_builds_a_graph_is_a_factory():
    async def make(config):
        def step(state):
            return config.invoke(state)

        return config.add_node(step).compile()

    def run():
        return run.compile().invoke({})

    def handle(msg):
        return msg.compile()

    assert [is_graph_factory(each) for each in (make, run, handle)] == [True, False, False]
