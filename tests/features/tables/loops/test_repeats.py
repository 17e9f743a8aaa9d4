"""Only the items that are needed run again: after a failure, on request, and with ``reuse``."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.formats import sources
from vgd_kernel.model.errors import FlowError, RunFailedError
from vgd_kernel.notebook.updates import Continuation

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def write(**files):
    for name, km in files.items():
        Path(f"in-{name}.csv").write_text(f"km\n{km}\n")


def ran(run):
    """Return the numbers of the items that have run."""
    return run.items().query("worker != 'earlier run'").index.tolist()


def press_run(flow, continuation, *, is_full=False):
    continuation.run(is_full=is_full)
    continuation.started(flow.live)
    return flow.live


def test_chosen_items_run_again_and_append_nothing_twice():
    flow = Flow()
    each = flow.add(pd.DataFrame({"n": [1, 1, 2]})).for_each()
    end = each.write_table("log.csv", append=True).collect()
    run = flow.run(wait=True)
    assert ran(run.repeat_items([1])) == [1]
    assert ran(run.repeat_items(2)) == [2]
    assert run.output(end)["n"].tolist() == pd.read_csv("log.csv")["n"].tolist() == [1, 1, 2]
    for numbers in ([3], [-1], [], ["0"], [True]):
        with pytest.raises(FlowError, match="There is no item"):
            run.repeat_items(numbers)
    assert ran(flow.run(wait=True)) == [0, 1, 2]
    with pytest.raises(FlowError, match="Only the last run"):
        run.repeat_items(0)


def test_a_run_that_raised_can_repeat_an_item_and_names_the_others_that_run():
    write(a=1, b="x", c=3)
    flow = Flow()
    flow.for_each_file("in-*.csv").read_table().add_column(km=col("km") / 1).collect()
    with pytest.raises(RunFailedError):
        flow.run(wait=True)
    assert flow.last_run.items()["state"].tolist() == ["done", "failed", "done"]
    write(b=2, c=30)
    run = flow.last_run.repeat_items(1)
    assert ran(run) == [1, 2]
    assert any("1 item that you did not choose" in each.text for each in run.logs())


def test_run_on_the_canvas_repeats_the_failed_items():
    write(a=1, b="x", c="x")
    flow = Flow()
    days = flow.for_each_file("in-*.csv").read_table().add_column(km=col("km") / 1)
    days.write_table("log.csv", append=True).collect()
    continuation = Continuation(flow)
    run = press_run(flow, continuation)
    assert run.items()["state"].tolist() == ["done", "failed", "failed"]
    write(b=1)  # the same rows as those of the finished item
    assert run.repeat_items(1).items()["state"].tolist() == ["done", "done", "failed"]
    assert ran(run) == [1]
    write(c=3)
    continuation.started(flow.live)
    assert ran(press_run(flow, continuation)) == [2]
    assert pd.read_csv("log.csv")["km"].tolist() == [1, 1, 3]
    flow.stop()


def test_reuse_runs_the_new_and_changed_items_and_says_how_many():
    write(a=1, b=2, c=3)
    flow = Flow()
    step = flow.for_each_file("in-*.csv", reuse=True).read_table().add_column(m=col("km") * 2)
    end = step.write_table("out/${stem}.csv").collect()
    flow.run(wait=True)
    write(b=20, d=4)
    Path("out/in-c.csv").write_text("edited")
    run = flow.run(wait=True)
    assert (ran(run), run.output(end)["m"].tolist()) == ([1, 2, 3], [2, 40, 6, 8])
    assert [each.text for each in run.logs()] == ["Reused 1 of 4 items; 3 to run."]
    assert "4 items, 1 reused" in [each.text for each in run.engine.statuses().values()]
    step.configure(m=col("km") * 3)
    assert ran(flow.run(wait=True)) == [0, 1, 2, 3]


@pytest.mark.exhaustive
def test_reuse_sees_a_group_a_shared_table_and_a_named_file():
    Path("all.csv").write_text("g,km\na,1\nb,2\n")
    Path("zones.csv").write_text("g,zone\na,1\nb,2\n")
    flow = Flow()
    groups = flow.read_table("all.csv").for_each("g", reuse=True)
    groups.join_tables(flow.read_table("zones.csv"), on="g").collect()
    flow.run(wait=True)
    Path("all.csv").write_text("g,km\nb,2\na,5\n")
    assert ran(flow.run(wait=True)) == [1]
    Path("zones.csv").write_text("g,zone\na,7\nb,8\n")
    assert ran(flow.run(wait=True)) == [0, 1]
    write(a=1, b=2)
    (flow := Flow()).for_each(g=["a", "b"], reuse=True).read_table("in-${g}.csv").collect()
    flow.run(wait=True)
    write(a=10)
    assert ran(flow.run(wait=True)) == [0]


@pytest.mark.exhaustive
def test_an_edit_repeats_no_side_effect_and_warns():
    write(a=1, b=2)
    flow = Flow()
    step = flow.for_each_file("in-*.csv").read_table().add_column(km=col("km") * 1)
    step.write_table("log.csv", append=True)
    run = flow.run(wait=True)
    write(c=3)
    step.configure(km=col("km") + 0)
    assert ran(run.repeat_items(0)) == [0, 2]
    assert any("since 1 item finished" in each.text for each in run.logs())
    assert pd.read_csv("log.csv")["km"].tolist() == [1, 2, 3]


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_emptied_by_flow", [False, True])
def test_items_whose_rows_are_gone_run_again(is_emptied_by_flow):
    write(a=1, b=2)
    flow = first = Flow()
    if is_emptied_by_flow:
        first = flow.add(pd.DataFrame({"km": [0]})).write_table("log.csv")
    first.for_each_file("in-*.csv").read_table().write_table("log.csv", append=True)
    run = flow.run(wait=True)
    before = Path("log.csv").read_text()
    Path("log.csv").unlink()
    assert ran(run.repeat_items(0)) == [0, 1]
    assert Path("log.csv").read_text() == before


@pytest.mark.exhaustive
def test_a_loop_takes_more_files_than_read_table(monkeypatch):
    monkeypatch.setattr(sources, "MAX_FILES", 2)
    write(a=1, b=2, c=3)
    assert len(Flow().for_each_file("in-*.csv").read_table().collect().output()) == 3
    with pytest.raises(RunFailedError, match="3 files match; the limit is 2"):
        Flow().read_table("in-*.csv").flow.run(wait=True)


@pytest.mark.integration
def test_only_the_failed_request_of_read_api_is_sent_again():
    import threading
    from functools import partial
    from http.server import HTTPServer, SimpleHTTPRequestHandler

    paths = []

    class Files(SimpleHTTPRequestHandler):
        def log_request(self, *_):
            paths.append(self.path)

    Path("a.json").write_text('[{"km": 1}, {"km": 2}]')
    with HTTPServer(("127.0.0.1", 0), partial(Files, directory=Path.cwd())) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            url = f"http://127.0.0.1:{server.server_port}/${{city}}.json"
            end = Flow().for_each(city=["a", "b"]).read_api(url).collect(max_failed=1)
            run = end.flow.run(wait=True)
            Path("b.json").write_text('[{"km": 3}]')
            table = run.repeat_items(1).output(end)
        finally:
            server.shutdown()
    assert table.to_numpy().tolist() == [["a", 1], ["a", 2], ["b", 3]]
    assert paths == ["/a.json", "/b.json", "/b.json"]
