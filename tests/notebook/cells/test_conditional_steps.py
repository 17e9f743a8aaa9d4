"""An edit after an ``if`` or a loop keeps the variable, so other parameters still take effect."""

import pytest
from notebook_driver import Notebook

HEAD = 'from vgd_kernel import Flow\nflow = Flow("x")\nrides = flow.read_table("a.csv")\n'
STARTS = [
    'if skip:\n    rides = rides.filter_rows("a > 1")\nrides',
    'rides = rides.filter_rows("a > 1") if skip else rides\nrides',
    'for rule in ["a > 1"] * skip:\n    rides = rides.filter_rows(rule)\nrides',
    'steps = [rides]\nif skip:\n    steps.append(rides.filter_rows("a > 1"))\nsteps[-1]',
]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("skip", [False, True])
@pytest.mark.parametrize("start", STARTS)
def test_inserting_and_deleting_keep_the_variable(monkeypatch, tmp_path, start, skip):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    start = f"skip = {skip}\n{HEAD}{start}"
    book = Notebook(monkeypatch, f'{start}.sort_rows("a").write_table("b.csv")')
    sender = "filter-rows" if skip else "read-table"

    book.draw(lambda canvas: canvas.splice(canvas.add("unique rows"), sender, "sort-rows"))
    assert book.code == f'{start}.unique_rows().sort_rows("a").write_table("b.csv")'
    for type in ("unique rows", "sort rows"):
        [id] = [entry["id"] for entry in book.flow if entry["type"] == type]
        book.draw(lambda canvas, id=id: canvas.delete(id))
    assert book.code == f'{start}.write_table("b.csv")'
