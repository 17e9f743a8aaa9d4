"""``run_in="dask"`` reaches the cluster of a real server, from this process and from its jobs."""

import os
import resource
from pathlib import Path

import pandas as pd
import psutil
import pytest
from patience import server_variables
from ports import free_port
from processes import is_alive, whole_lines
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel import Flow, col
from vgd_kernel.features.tables.loops import dask_place
from vgd_kernel.model.errors import FlowError, RunFailedError
from vgd_kernel.services.client import Client
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer
from vgd_kernel.settings import whole_environment

pytestmark = [pytest.mark.integration, pytest.mark.timeout(600)]

MEMORY_BYTES = 2 * 2**30

HELPERS = """import os, signal, time
from pathlib import Path

def lose_worker_once():
    if "VGD_DASK_TASK" in os.environ and not Path("killed").exists():
        Path("killed").touch()
        os.kill(os.getppid(), signal.SIGKILL)
        time.sleep(600)

def note(name, text):
    with open(name, "a") as file:
        file.write(f"{text}\\n")
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    root = tmp_path_factory.mktemp("site").resolve()
    variables = whole_environment() | server_variables()
    variables |= {"VGD_WORKERS": "2", "VGD_HTTP_PORT": str(free_port())}
    server = HeadlessServer(HeadlessConfig(str(root), state=""), variables)
    client = Client(server.place.url, server.place.token)
    yield root, server.place, client
    client.close()
    server.close()


@pytest.fixture(autouse=True)
def server(site, monkeypatch, request):
    root, place, client = site
    folder = root / "".join(filter(str.isalnum, request.node.name))
    folder.mkdir()
    (folder / "loop_helpers.py").write_text(HELPERS)
    monkeypatch.chdir(folder)
    monkeypatch.setenv("VGD_SERVER_URL", place.url)
    monkeypatch.setenv("VGD_SERVER_TOKEN", place.token)
    monkeypatch.setattr("vgd_kernel.notebook.server._connected", [client])
    return client


def two_workers(server):
    def pids():
        return [each["pid"] for each in server.workers() if is_alive(each["pid"])]

    wait_until(lambda: len(pids()) == 2, "two workers")
    return pids()


def test_items_start_the_cluster_and_get_the_modules_and_variables(monkeypatch):
    def where(n):

        import loop_helpers
        import pandas as pd

        loop_helpers.note("calls", n)
        return pd.DataFrame({"shop": [os.environ["SHOP"]], "pid": [os.getpid()]})

    monkeypatch.setenv("SHOP", "north")
    flow = Flow()
    flow.for_each(n=[1, 2, 3], run_in="dask").pipe(where).collect(name="all")
    run = flow.run(wait=True)
    table = run.output("all")
    assert table["shop"].tolist() == ["north"] * 3
    assert whole_lines(Path("calls")) == ["1", "2", "3"]
    assert set(run.items()["worker"]) <= {"local-1", "local-2"}
    (pid,) = set(table["pid"].tolist())
    assert not is_alive(pid)


def scoring(run_in, target):
    def clean(trips, stem):
        import loop_helpers

        if stem == "004":
            loop_helpers.lose_worker_once()
        return trips.assign(km=trips["km"] * 2)

    def count(trips, stem):
        import loop_helpers

        loop_helpers.note("writes", stem)
        return trips

    flow = Flow(f"score-{target}")
    files = flow.for_each_file("in/*.csv", at_once=1 if run_in == "thread" else 2, run_in=run_in)
    scored = files.read_table().pipe(clean).predict(model="fare", column="fare")
    written = scored.write_table(target + "/${stem}.csv").pipe(count)
    written.collect().write_table(f"{target}.csv")
    return flow


@pytest.mark.parametrize(
    "count", [8, pytest.param(200, marks=pytest.mark.long("integration/test_for_each_on_dask.py"))]
)
def test_files_are_written_once_despite_a_lost_worker_and_a_bad_file(server, count):
    def fare(row):
        return 3 + row["km"]

    vgd.ModelRegistry().add(fare, "fare")
    Path("in").mkdir()
    stems = [f"{n:03}" for n in range(count)]
    for n, stem in enumerate(stems):
        pd.DataFrame({"km": range(n, n + 500)}).to_csv(f"in/{stem}.csv", index=False)
    Path("in/006.csv").write_text("miles\n1\n")
    for pid in two_workers(server):  # the processes of the items inherit it
        limit = max(MEMORY_BYTES, psutil.Process(pid).memory_info().vms + 2**29)
        resource.prlimit(pid, resource.RLIMIT_AS, (limit, limit))

    job = scoring("dask", "out").schedule(None, name=f"score {count}")
    failed = job.run()
    assert failed["state"] == "failed"
    assert f"1 of {count} items failed" in failed["error"]
    assert "006.csv" in failed["error"]
    assert Path("killed").exists()
    assert sorted(whole_lines(Path("writes"))) == [stem for stem in stems if stem != "006"]

    Path("in/006.csv").write_text("km\n1\n")
    Path("writes").unlink()
    assert job.run(resume=failed["id"])["state"] == "succeeded"
    assert whole_lines(Path("writes")) == ["006"]

    scoring("thread", "here").run(wait=True)
    for name in (".csv", *(f"/{stem}.csv" for stem in stems)):
        assert Path("out" + name).read_bytes() == Path("here" + name).read_bytes()


def test_a_lost_item_that_appends_is_not_repeated():
    def lose(table, n):
        import loop_helpers

        loop_helpers.lose_worker_once()
        return table

    flow = Flow()
    rows = flow.add(pd.DataFrame({"n": [1, 2]})).for_each(run_in="dask")
    rows.write_table("log.csv", append=True, name="log").pipe(lose).collect()
    with pytest.raises(RunFailedError, match=r'(?s)1 of 2 .*was lost.*not repeated, because "log"'):
        flow.run(wait=True)
    assert pd.read_csv("log.csv")["n"].tolist() == [1, 2]


def test_stopping_the_run_ends_its_items():
    def wait(n):
        import time

        import loop_helpers

        loop_helpers.note("pids", os.getpid())
        time.sleep(600)

    flow = Flow()
    flow.for_each(n=[1, 2], run_in="dask").pipe(wait).collect()
    with flow.run(wait=False) as run:
        run.wait(0)
        wait_until(lambda: whole_lines(Path("pids")), "the first item")
    (pid,) = whole_lines(Path("pids"))
    wait_until(lambda: not is_alive(int(pid)), "its end")
    assert run.items()["state"].tolist() == ["canceled"] * 2


def test_a_worker_without_the_files_is_named_before_the_first_item(monkeypatch):
    missing = str(Path("elsewhere").absolute())
    monkeypatch.setattr(dask_place, "_needed_paths", lambda loop: [missing])
    flow = Flow()
    flow.add(pd.DataFrame({"n": [1]})).for_each(run_in="dask").write_table("${n}.csv")
    with pytest.raises(RunFailedError, match=r'worker "local-\d" does not have .*elsewhere'):
        flow.run(wait=True)
    assert not Path("1.csv").exists()


def test_a_worker_without_the_folder_gets_its_modules(monkeypatch):
    def where(n):
        import loop_helpers
        import pandas as pd

        return pd.DataFrame({"module": [loop_helpers.__file__]})

    class Forgetful(dict):
        def __setitem__(self, address, _):
            super().__setitem__(address, False)

    def start(self, *arguments, start=dask_place._Cluster.__init__):
        start(self, *arguments)
        self._has_home = Forgetful()

    monkeypatch.setattr(dask_place._Cluster, "__init__", start)
    (module,) = Flow().for_each(n=[1], run_in="dask").pipe(where).collect().output()["module"]
    assert Path(module).parent.name.startswith("vgd-items-")
    assert not Path(module).exists()


def test_a_python_step_and_a_query_reach_the_cluster(server):
    flow = Flow()
    code = "import os\nreturn {'payload': os.getpid()}"
    assert flow.inject(1).python(code, run_in="dask").output() in two_workers(server)

    Path("t.csv").write_text("k,v\n" + "a,1\nb,2\n" * 50)
    flow = Flow()
    kept = flow.read_table("t.csv", run_in="dask").filter_rows(col("v") > 1)
    kept.group_rows("k", v=col("v").sum()).write_table("sums.csv")
    assert "(cluster)" in str(flow.run(wait=True).engine.statuses())
    assert pd.read_csv("sums.csv").to_numpy().tolist() == [["b", 100]]

    Path("t.json").write_text('[{"v": 1}]')
    flow = Flow()
    flow.read_table("t.json", run_in="dask").filter_rows(col("v") > 1).write_table("none.csv")
    with pytest.raises(RunFailedError, match=r"cannot be streamed on the cluster. Only CSV"):
        flow.run(wait=True)


def test_a_job_names_the_labels_of_its_worker():
    flow = Flow("placed")
    flow.inject(1).debug()
    assert flow.schedule(None, on="site=x").status()["placement"]["labels"] == {"site": "x"}
    job = vgd.schedule("placed.flow.json", None, name="other", on={"site": "y"})
    assert job.status()["placement"]["labels"] == {"site": "y"}
    with pytest.raises(FlowError, match="not both"):
        flow.schedule(None, on="site=x", placement={"labels": {"site": "y"}})
