"""Canvas edits of a step's waiting and retries are written as ``flow.after`` and ``retries=``."""

import pytest
from notebook_driver import Notebook

HEAD = """from vgd_kernel import Flow
flow = Flow("x")
a = flow.read_table("a.csv", name="a")
b = flow.read_table("b.csv", name="b")
"""


@pytest.fixture
def notebook(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    return lambda code, *cells: Notebook(monkeypatch, HEAD + code, *cells)


def draw(book, *actions, **options):
    return book.draw(*actions, **options).removeprefix(HEAD)


def settings(node="debug", **options):
    return lambda canvas: canvas.set(node, vgd=options)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("plain", "waiting"),
    [
        ("flow.gather(a, b).debug()", "flow.after(a, b).debug()"),
        ("flow.gather(*[a, b]).debug()", "flow.after(*[a, b]).debug()"),
        ("a.debug()", "flow.after(a).debug()"),
        ("flow.debug()", "flow.debug(wait_for_inputs=True)"),
        ("a >> flow.debug()", "a >> flow.debug(wait_for_inputs=True)"),
        ("a.json().debug()", "a_result = a.json()\nflow.after(a_result).debug()"),
    ],
)
def test_switching_waiting_on_and_off(notebook, plain, waiting):
    book = notebook(plain)
    assert draw(book, settings(wait=True)) == waiting
    assert draw(book, settings()) == plain


def test_retries_are_arguments(notebook):
    book = notebook("flow.gather(a, b).debug()")
    code = draw(book, settings(wait=True, retries=2, retryDelay=5))
    assert code == "flow.after(a, b).debug(retries=2, retry_delay_s=5)"
    assert draw(book, settings(retries=3)) == "flow.gather(a, b).debug(retries=3)"
    assert draw(book, settings()) == "flow.gather(a, b).debug()"


@pytest.mark.exhaustive
def test_an_edit_keeps_the_other_arguments_as_they_are_written(notebook):
    book = notebook('N = 2\nflow.after(a, b).debug(retries=N, retry_delay_s="1m")')
    change = settings(wait=True, retries=4, retryDelay=60)
    code = draw(book, change, choices={"variable:debug:N": "assign"})
    assert code == 'N = 4\nflow.after(a, b).debug(retries=N, retry_delay_s="1m")'
    code = draw(book, lambda canvas: canvas.set("debug", name="end"))
    assert code == 'N = 4\nflow.after(a, b).debug(retries=N, retry_delay_s="1m", name="end")'


def test_wires_of_a_waiting_step(notebook):
    book = notebook("flow.after(a).debug()")
    assert draw(book, lambda canvas: canvas.connect("b", "debug")) == "flow.after(a, b).debug()"
    assert draw(book, lambda canvas: canvas.cut("a", "debug")) == "flow.after(b).debug()"
    code = draw(book, lambda canvas: canvas.cut("b", "debug"))
    assert code == "flow.debug(wait_for_inputs=True)"
    assert draw(book, lambda canvas: canvas.connect("a", "debug")) == "flow.after(a).debug()"


@pytest.mark.exhaustive
def test_inserting_and_deleting_around_a_waiting_step(notebook):
    book = notebook("flow.after(a, b).json().debug()")
    code = draw(book, lambda canvas: canvas.splice(canvas.add("unique rows", "new"), "a", "json"))
    assert code == "flow.after(a.unique_rows(), b).json().debug()"
    assert draw(book, lambda canvas: canvas.delete("new")) == "flow.after(a, b).json().debug()"
    assert draw(book, lambda canvas: canvas.delete("json")) == "flow.gather(a, b).debug()"


def test_a_pasted_step_with_settings(notebook):
    def paste(canvas):
        id = canvas.add("json", after="a", vgd={"wait": True, "retries": 2})
        canvas.connect("b", id)

    assert draw(notebook(""), paste).strip() == "flow.after(a, b).json(retries=2)"


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "code",
    [
        'end = flow.add("debug")',
        "both = flow.after(a, b)\nend = both.debug()",
        "for each in [a]:\n    end = flow.after(each).debug()",
    ],
)
def test_other_ways_to_add_a_node_get_no_raw_options(notebook, code):
    book = notebook(code)
    assert "retries=2" in draw(book, settings(wait=True, retries=2))
    assert "vgd=" not in book.code
    assert "retries" not in draw(book, settings(wait=True))
    draw(book, settings())
    assert '"vgd"' not in book.code


def test_a_subflow_instance_has_no_method_and_waits_by_its_field(notebook):
    book = notebook(
        'flow.place("subflow", id="s", name="Sub", out=[], **{"in": [{"wires": []}]})\n'
        'a >> flow.place("subflow:s", id="part", z="tab", wires=[])'
    )
    assert draw(book, settings("part", wait=True)).endswith('wires=[], vgd={"wait": True})')
    assert "vgd=" not in draw(book, settings("part"))


def test_other_options_survive(notebook):
    book = notebook('a.debug(raw={"vgd": {"placement": {"worker": "w"}}})')
    code = draw(book, settings(placement={"worker": "w"}, wait=True, retries=1))
    assert code == 'flow.after(a).debug(raw={"vgd": {"placement": {"worker": "w"}}}, retries=1)'


@pytest.mark.exhaustive
def test_running_an_edited_cell_again_changes_the_settings(notebook):
    book = notebook("", "flow.gather(a, b).debug()")
    book.run("c1", "flow.after(a, b).debug(retries=1)")
    assert book.flow["debug"].entry["vgd"] == {"wait": True, "retries": 1}
    book.run("c1", "flow.gather(a, b).debug()")
    assert "vgd" not in book.flow["debug"].entry
    book.check()
