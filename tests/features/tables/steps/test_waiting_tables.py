"""Tables that wait survive a restart, and never reach the next batch."""

import asyncio
from decimal import Decimal

import pandas as pd
import pyarrow as pa
import pytest

from vgd_kernel import Flow
from vgd_kernel.app import runtime_services
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.features.deployments.table_chunks import encode_chunk, read_state
from vgd_kernel.features.tables.nodes.append_tables import AppendTables
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.errors import RunFailedError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.contexts.persistence import StatePersister

pytestmark = pytest.mark.exhaustive

TABLE = pd.DataFrame(
    {
        "price": pd.array([Decimal("1.50")], pd.ArrowDtype(pa.decimal128(9, 2))),
        "time": pd.to_datetime(["2024-03-01"]).tz_localize("Europe/Berlin"),
        "count": pd.array([None], "Int64"),
    }
)
LARGE = pd.DataFrame({"n": range(1_100_000)})
NODES = [
    {"type": "append tables"},
    {"type": "join tables", "right": "b", "how": "append"},
    {"type": "join tables", "right": "b", "how": "append", "lookup": True},
]
SQL = {"type": "sql", "tables": "a, b", "query": "SELECT * FROM a UNION ALL SELECT * FROM b"}
every_node = pytest.mark.parametrize("node", NODES)


def document(node):
    remember = {"t": "set", "p": "result", "pt": "global", "to": "payload", "tot": "msg"}
    entries = [
        *({"id": id, "type": "change", "rules": [], "wires": [["n"]]} for id in "ab"),
        {"id": "n", "wires": [["end"]], **node},
        {"id": "end", "type": "change", "rules": [remember], "wires": []},
    ]
    return FlowDocument([{"id": "t", "type": "tab"}, *({"z": "t", **each} for each in entries)])


async def started(node, **options):
    options = RunOptions(services=runtime_services(), **options)
    return await start(document(node), installed(), options)


async def send(run, sender, table):
    run.send(sender, {"payload": table.copy()})
    assert await run.idle(60)


async def result_of(run):
    assert await run.idle(60)
    result = run.contexts.read("global").get("result")
    await run.stop()
    return result


def persister(rows):
    async def write(batch):
        rows.update(batch)

    saved = {key: data for key, data in rows.items() if data is not None}
    return StatePersister(
        saved, write, interval_s=60, encode_piece=encode_chunk, snapshot=read_state(saved)
    )


@pytest.mark.asyncio
@every_node
@pytest.mark.parametrize("has_checkpoints", [False, True])
async def test_a_table_keeps_its_types_through_a_crash(node, has_checkpoints):
    rows = {}
    run = await started(node, persister=persister(rows))
    if has_checkpoints:
        run.contexts.custody.enable()
    await send(run, "b", TABLE)
    await run.options.persister.flush()
    successor = await started(node, persister=persister(dict(rows)))
    for each in (run, successor):
        await send(each, "a", TABLE)
    pd.testing.assert_frame_equal(await result_of(successor), await result_of(run))


@pytest.mark.asyncio
@every_node
async def test_a_large_table_survives_its_nodes_restart_and_a_snapshot_reports_it(node, caplog):
    run = await started(node)
    await send(run, "b", LARGE)
    run.snapshot()
    assert "1 buffered messages are not serializable" in caplog.text
    await run.repairs.restart("n")
    await send(run, "a", LARGE.head(1))
    assert len(await result_of(run)) == len(LARGE) + 1


@pytest.mark.asyncio
async def test_a_stop_during_the_step_loses_neither_table(monkeypatch):
    rows, is_working = {}, asyncio.Event()

    async def never_finish(*_):
        is_working.set()
        await asyncio.Future()

    with monkeypatch.context() as patch:
        patch.setattr(AppendTables, "in_memory", never_finish)
        run = await started(NODES[0], persister=persister(rows))
        run.contexts.custody.enable()
        await send(run, "a", [{"n": 1}])
        run.send("b", {"payload": [{"n": 2}]})
        await is_working.wait()
        await run.stop()
    result = await result_of(await started(NODES[0], persister=persister(rows)))
    assert result["n"].tolist() == [1, 2]


@pytest.mark.asyncio
async def test_a_revision_that_swaps_the_inputs_assigns_the_waiting_table_again():
    run = await started(NODES[1])
    run.contexts.custody.enable()
    await send(run, "a", [{"n": 1}])
    await run.deploy(document(NODES[1] | {"right": "a"}))
    await send(run, "b", [{"n": 2}])
    assert (await result_of(run))["n"].tolist() == [2, 1]


@pytest.mark.asyncio
async def test_the_state_that_sql_stored_in_earlier_releases_loads():
    held = [["a", {"_msgid": "1", "_sender": "a", "payload": [{"n": 1}]}]]
    run = await started(SQL, snapshot={"version": 2, "states": {"n": {":held": held}}})
    await send(run, "b", [{"n": 2}])
    assert await result_of(run) == [{"n": 1}, {"n": 2}]


@pytest.mark.parametrize("node", [*NODES, SQL])
@pytest.mark.parametrize("trigger", [None, {"once": True}, {"once": False}])
def test_the_table_of_a_failed_batch_does_not_reach_the_next_one(node, trigger, tmp_path):
    flow, fields = Flow(), dict(node)
    step = flow.add(fields.pop("type"), **fields)
    step >> flow.add("debug")
    for id, delay_s in (("a", 0.001), ("b", 0.05)):  # "a" would meet an old table first
        reader = flow.read_table(str(tmp_path / f"{id}.csv"))
        reader.delay(delay_s, id=id) >> step
        if trigger:
            flow.add("inject", **trigger) >> reader
    state = tmp_path / "state.sqlite"
    (tmp_path / "b.csv").write_text("age,n\nold,1\n")
    with pytest.raises(RunFailedError):
        flow.run(wait=True, state=state)
    for id in "ab":
        (tmp_path / f"{id}.csv").write_text("age,n\nnew,1\n")
    (result,) = flow.run(wait=True, state=state).values()
    assert pd.DataFrame(result)["age"].tolist() == ["new", "new"]
