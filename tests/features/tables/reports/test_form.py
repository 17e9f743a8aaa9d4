"""The form source, on a real port."""

import asyncio
import datetime
import io
from pathlib import Path

import aiohttp
import pandas as pd
import pytest
from page_site import document, node, serving, texts
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.features.tables.reports.pages import form_page
from vgd_kernel.features.tables.reports.pages.fields import EntryError, FormField
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError, NodeConfigError
from vgd_kernel.services.contexts.local_files import LocalFiles
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.asyncio, pytest.mark.integration]

NAME, ORDERS = {"name": "name"}, {"name": "orders", "type": "file"}
BLOCK = "import asyncio\nasync def handle(msg):\n    await asyncio.Event().wait()"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


def form(*targets, fields=(NAME,), **settings):
    return node("form", "form", *targets, url="/page", fields=list(fields), **settings)


async def send(site, **values):
    """Submit as a new visitor, and return their browser. An upload is its name and content."""
    browser = await site.visit()
    files = {name: value for name, value in values.items() if isinstance(value, tuple)}
    entries = values | {name: file[0] for name, file in files.items()}
    sizes = {name: len(file[1]) for name, file in files.items()}
    await browser.socket.send_json({"submit": entries, "sizes": sizes})
    while not {"token", "refused"} & (frame := await browser.receive()).keys():
        if "upload" in frame:
            await browser.socket.send_bytes(files[frame["upload"]][1][frame["offset"] :][:20])
    return browser


async def result(browser):
    return await browser.view(lambda view: view["state"] != "running")


async def submit(site, **values):
    return await result(await send(site, **values))


async def download(browser, name):
    await browser.socket.send_json({"download": name})
    content = b""
    while (frame := await browser.socket.receive()).type == aiohttp.WSMsgType.BINARY:
        content += frame.data
    return content


@pytest.mark.parametrize(
    ("type", "text"),
    [
        ("text", " "),
        ("text", "x" * 10_001),
        ("number", "1,5"),
        ("number", "nan"),
        ("number", "1e999"),
        ("date", "2023-02-29"),
        ("choice", "West"),
    ],
    ids=lambda text: text[:10],
)
async def test_an_entry_must_suit_its_field(type, text):
    with pytest.raises(EntryError):
        FormField(name="a", type=type, choices=["North"]).parse(text)


async def test_a_submission_sends_one_message_of_typed_values():
    flow = Flow("survey")
    note = {"required": False}
    fields = {"name": str, "n": "number", "day": datetime.date, "year": [2023, 2024], "note": note}
    flow.form("Survey", url="/page", fields=fields, id="form")
    async with serving(
        form("end", fields=flow.find("form")["fields"]), node("end", "debug")
    ) as site:
        msgs = []
        site.run.tap("end", msgs.append)
        entries = {
            "name": "${HOME} {{x}}",
            "n": str(2**60 + 1),
            "day": "2024-01-31",
            "year": "2024",
        }
        refused = await send(site, **entries | {"n": "many"})
        assert refused.state["errors"] == {"n": "Enter a number."}
        assert (await submit(site, **entries, filename="x"))["state"] == "done"
    (msg,) = msgs
    assert msg["payload"] == msg["params"] == entries | {"n": 2**60 + 1, "note": None}
    assert not Path(msg["download_folder"]).exists()


async def test_an_upload_is_read_as_read_table_reads_it_and_other_files_are_bytes(folder):
    rows = "01067;1,5;03/04/2024\n04109;3,5\n10115;2,25;05/06/2024\n"  # a short row warns
    content = f"Orders\n\nzip;Größe;day\n{rows}".encode("cp1252")
    (folder / "a.csv").write_bytes(content)
    reader = node("read", "read table", "end", path="a.csv")
    async with serving(form("end", fields=[ORDERS]), reader, node("end", "debug")) as site:
        msgs = []
        site.run.tap("end", msgs.append)
        await until(lambda: msgs)
        view = await submit(site, orders=("../a.csv", content))
        await submit(site, orders=("a.png", b"\x89PNG"))
    read, table, image = msgs
    pd.testing.assert_frame_equal(table["payload"], read["payload"])
    assert view["warnings"] == table["warnings"] == read["warnings"]
    assert (table["uploads"], image["payload"]) == ({"orders": "a.csv"}, b"\x89PNG")


async def send_files(site, files):
    """Submit several files, given by their names, in the field "orders"."""
    browser, contents = await site.visit(), list(files.values())
    sizes = {"orders": list(map(len, contents))}
    await browser.socket.send_json({"submit": {"orders": list(files)}, "sizes": sizes})
    while not {"token", "refused"} & (frame := await browser.receive()).keys():
        if "upload" in frame:
            await browser.socket.send_bytes(contents[frame["index"]][frame["offset"] :][:20])
    return browser


async def test_several_tables_are_appended_and_other_files_are_a_list():
    files = {"b.csv": b"item,n\nnut,1\n", "a.json": b'[{"n": 2, "item": "bolt"}]'}
    msgs = []
    for type in ("table", "bytes"):
        field = {"name": "orders", "type": type, "multiple": True}
        async with serving(form("end", fields=[field]), node("end", "debug")) as site:
            site.run.tap("end", msgs.append)
            view = await result(await send_files(site, files))
    tables, contents = msgs
    assert tables["payload"].to_dict("list") == {"item": ["nut", "bolt"], "n": [1, 2]}
    assert contents["payload"] == list(files.values())
    assert tables["uploads"] == {"orders": ["b.csv", "a.json"]}
    assert view["entries"] == ["Orders: b.csv, a.json"]


async def test_several_files_share_the_limits_and_a_damaged_one_is_named():
    field = {"name": "orders", "type": "table", "multiple": True}
    async with serving(form(fields=[field], max_upload_mb=0.001)) as site:
        none = await send_files(site, {})
        assert none.state["errors"] == {"orders": "Fill in this field."}
        many = await send_files(site, {f"{number}.csv": b"a" for number in range(101)})
        assert many.state["errors"] == {"orders": "Choose at most 100 files."}
        large = await send_files(site, {"a.csv": b"a" * 600, "b.csv": b"b" * 600})
        assert "exceeds the limit" in large.state["refused"]
        damaged = await send_files(site, {"a.csv": b"a\n1\n", "b.xlsx": b"PK\x03\x04 no"})
        assert (await result(damaged))["errors"]["orders"].startswith("b.xlsx: This file could")
    async with serving(form(fields=[ORDERS])) as site:
        two = await send_files(site, {"a.csv": b"a", "b.csv": b"b"})
        assert two.state["errors"] == {"orders": "Choose at most 1 file."}


async def test_a_checkbox_is_true_or_false_in_a_formula(folder):
    (folder / "a.csv").write_text("item,n\nnut,1\nbolt,2\n")
    flow = Flow()
    flow.form(fields={"all": bool}, id="form")
    async with serving(
        form("read", fields=flow.find("form")["fields"]),
        node("read", "read table", "keep", path="a.csv"),
        node("keep", "filter rows", "page", mode="expression", expression='env("all") or n > 1'),
        node("page", "report"),
    ) as site:
        checked = await submit(site, all="true")
        empty = await submit(site, all="false")
    assert texts(checked["reports"][0]) == ["item n nut 1 bolt 2"]
    assert texts(empty["reports"][0]) == ["item n bolt 2"]
    assert (checked["entries"], empty["entries"]) == (["All: Yes"], ["All: No"])


async def test_previews_use_the_values_of_the_last_submission(folder):
    (folder / "sales-2025.csv").write_text("region,n\nNorth,1\nSouth,2\n")
    fields = [{"name": "region"}, {"name": "year", "type": "number"}]
    keep = node("keep", "filter rows", mode="expression", expression='region = env("region")')
    nodes = [
        form("read", fields=fields),
        node("read", "read table", "keep", path="sales-${year}.csv"),
    ]
    last = LastMessages()
    previews = TablePreviews(installed, last, dict, list)

    async def preview(entry):
        return await previews.preview(document(*nodes, entry).entries(), entry, visit="open")

    async with serving(*nodes, keep) as site:
        last.tap(site.run)
        assert "result" not in await preview(keep)
        for region, n in (("South", "2"), ("North", "1")):
            await submit(site, region=region, year="2025")
            assert (await preview(keep))["result"]["head"] == [[region, n]]
        await submit(site, region="n > 0", year="2025")
    assert "result" not in await preview(keep | {"expression": "${region}"})  # text is never code


async def test_visitors_get_only_their_own_report_and_downloads(folder):
    (folder / "prices.csv").write_text("item,price\nnut,2\nbolt,3\n")
    pd.DataFrame({"salary": [1]}).to_excel(folder / "out.xlsx", sheet_name="private")
    async with serving(
        form("join", fields=[ORDERS]),
        node("prices", "read table", "join", path="prices.csv"),
        node("join", "join tables", "page", "out", "log", "count", right="prices"),
        node("count", "plot", "page", window=10, y=9),
        node("page", "report", title="Priced"),
        node("out", "write table", path="out.xlsx", sheet="priced"),
        node("log", "write table", path="all.csv", append=True),
    ) as site:
        prices = {"nut": 2, "bolt": 3}
        files = [("o.csv", f"item,who\n{item},a\n".encode()) for item in prices]
        browsers = await asyncio.gather(*(send(site, orders=file) for file in files))
        for browser, (item, price) in zip(browsers, prices.items(), strict=True):
            view = await result(browser)
            (report,) = view["reports"]
            assert texts(report)[0] == f"item who price {item} a {price}"
            assert report["rows"][0]["tiles"][1]["figure"]["data"][0]["y"] == [price]
            assert view["downloads"] == ["out.xlsx", "priced.report.html"]
            sheets = pd.read_excel(
                io.BytesIO(await download(browser, "out.xlsx")), None, engine="openpyxl"
            )
            assert {name: list(rows["item"]) for name, rows in sheets.items()} == {"priced": [item]}
            assert await download(browser, str(folder / "all.csv")) == b""

        other = await site.visit()
        await other.receive()
        assert await download(other, "out.xlsx") == b""
        await other.socket.send_json({"resume": "guessed"})
        assert "refused" in await other.receive()
        await other.socket.send_json({"resume": browser.state["token"]})
        assert await other.view() == view
        assert site.logs("warn", "error") == []
    assert len(pd.read_csv(folder / "all.csv")) == 2


async def test_a_step_waits_for_its_inputs_and_a_failure_shows_no_code(folder):
    (folder / "a.csv").write_text("a,b\nx,y\n")
    check = "assert msg['payload']['name'] != 'bad', 'internal detail'\nreturn msg"
    async with serving(
        form("check", "other"),
        node("check", "python", "read", code=check),
        node("other", "change", "read", "page", rules=[]),
        node("side", "sql", "read", query="SELECT 1"),
        node("read", "read table", "page", path="a.csv", y=9),
        node("page", "report", wait=86_400),
    ) as site:
        failed = await submit(site, name="bad")
        assert failed["state"] == "failed"
        assert "internal" not in str(failed)
        assert f"{failed['text'].split()[-1]} failed: internal detail" in site.logs("warn")[0]
        view = await submit(site, name="<b>Ada</b>")
        assert texts(view["reports"][0]) == ["name <b>Ada</b>", "a b x y"]
        counters = site.run.counters()
        assert (counters["read"].sent, counters["side"].sent) == ((1,), (2,))


@pytest.mark.parametrize(
    ("content", "text"), [(b"a,b\nx,1\n", 'no column "id"'), (b"id,b\nx,1\nx,2\n", '"id"')]
)
async def test_a_visitor_learns_what_is_wrong_with_their_table(content, text):
    check = node("check", "check table", rules=[{"test": "unique", "columns": ["id"]}])
    async with serving(form("check", fields=[ORDERS]), check) as site:
        view = await submit(site, orders=("o.csv", content))
        assert text in view["text"]
        assert "Check your file" in view["text"]


@pytest.mark.parametrize(
    "step",
    [
        {"mode": "expression", "expression": "note * 2 > 1"},
        {"rules": [{"column": 'size"', "test": ">", "value": "1"}]},
    ],
)
async def test_a_visitor_sees_nothing_of_the_owners_table(folder, step):
    (folder / "own.csv").write_text("note,private_column\nprivate cell,1\n")
    async with serving(
        form("read", fields=[ORDERS]),
        node("read", "read table", "step", path="own.csv"),
        node("step", "filter rows", **step),
    ) as site:
        view = await submit(site, orders=("o.csv", b"a,b\nx,1\n"))
        assert view["state"] == "failed"
        assert "private" in site.logs("warn")[-1]
        assert "private" not in str(view)


async def test_a_catch_branch_gives_a_message_of_its_own():
    async with serving(
        form("work"),
        node("work", "python", code="raise ValueError"),
        node("catch", "catch", "text"),
        node("text", "template", "page", template="Call the office."),
        node("page", "report"),
    ) as site:
        assert texts((await submit(site, name="a"))["reports"][0]) == ["Call the office."]


async def test_a_live_report_after_a_form_keeps_its_viewers():
    async with serving(form("live"), node("live", "report", url="/live")) as site:
        viewer = await site.visit("/live")
        assert (await submit(site, name="Ada"))["reports"] == []
        assert texts(await viewer.view(texts)) == ["name Ada"]


async def test_nodes_of_a_stream_keep_their_state_and_show_the_visitor_nothing():
    async with serving(
        form("chart"),
        node("clock", "inject", "chart", repeat="86400"),
        node("chart", "plot", "page", window=5, kind="bar", xColumn="name"),
        node("page", "report"),
    ) as site:
        for name in "ab":
            assert (await submit(site, name=name))["reports"] == []
        assert len(site.run.snapshot()["states"]["chart"]["rows"]) == 2


async def test_bytes_go_to_read_table_and_a_table_is_stored_beside_other_values():
    async with serving(
        form("read", fields=[NAME, {"name": "orders", "type": "bytes"}]),
        node("read", "read table", "store", dateOrder="dmy"),
        node("store", "sql", "query", table="orders", file="a.db"),
        node(
            "query", "sql", "page", file="a.db", query="SELECT item, date(day) AS day FROM orders"
        ),
        node("page", "report"),
    ) as site:
        view = await submit(site, name="a", orders=("o.csv", b"item,day\nnut,03/04/2024\n"))
        assert site.logs("warn", "error") == []
        assert texts(view["reports"][0]) == ["item day nut 2024-04-03"]


async def test_the_steps_are_placed_with_their_form():
    page = node("page", "report", vgd={"placement": {"labels": {"site": "hall"}}})
    assert len(cut(document(node("in", "inject", "page"), page), Placement()).crossings) == 1
    assert cut(document(form("page"), page), Placement()).crossings == ()


async def test_another_worker_may_feed_a_live_report_but_no_step_of_a_form():
    sensor = node("in", "inject", "page", vgd={"placement": {"labels": {"site": "hall"}}})
    live = node("page", "report", url="/live")
    assert len(cut(document(form("page"), sensor, live), Placement()).crossings) == 1
    with pytest.raises(NodeConfigError, match="from another worker"):
        cut(document(form("page"), sensor, node("page", "report")), Placement())


async def test_a_skipped_step_fails_the_submission():
    async with serving(form("page"), node("page", "report", columns=99)) as site:
        assert (await submit(site, name="a"))["state"] == "failed"


async def test_a_submission_that_takes_too_long_is_stopped():
    async with serving(form("work", timeout_s=0.05), node("work", "python", code=BLOCK)) as site:
        assert "took too long" in (await submit(site, name="a"))["text"]
        await site.run.idle()


async def test_a_new_revision_fails_the_running_submission_and_runs_the_waiting_one(monkeypatch):
    monkeypatch.setattr(form_page, "MAX_UNFINISHED", 2)
    async with serving(form("work"), node("work", "python", code=BLOCK)) as site:
        first, second, third = [await send(site, name=name) for name in "abc"]
        assert "too many" in third.state["refused"]
        await first.view(lambda view: view["text"] == "Working…")
        fixed = node("work", "python", code="return msg")
        await site.run.deploy(document(form("work"), fixed), "nodes")
        assert [(await result(each))["state"] for each in (first, second)] == ["failed", "done"]


async def test_a_stalled_upload_gives_up_its_place(monkeypatch):
    monkeypatch.setattr(form_page, "MAX_UNFINISHED", 1)
    async with serving(form(fields=[ORDERS])) as site:
        with monkeypatch.context() as patch:
            patch.setattr(form_page, "CHUNK_S", 0.01)
            stalled = await site.visit()
            await stalled.socket.send_json({"submit": {"orders": "a.bin"}, "sizes": {"orders": 9}})
            frames = [frame.json() async for frame in stalled.socket]  # until it is closed
        assert frames[-1] == {"upload": "orders", "index": 0, "offset": 0}
        assert (await submit(site, orders=("a.bin", bytes(50))))["state"] == "done"


async def test_uploads_and_rates_have_limits():
    async with serving(form(fields=[ORDERS], max_upload_mb=0.001, per_minute=2)) as site:
        assert "0.001 MB" in (await send(site, orders=("a.bin", bytes(1001)))).state["refused"]
        browser = await site.visit()
        await browser.socket.send_json({"submit": {"orders": "a.bin"}, "sizes": {"orders": 1}})
        await browser.socket.send_bytes(bytes(2000))
        assert not any(["token" in frame.json() async for frame in browser.socket])
        assert (await submit(site, orders=("a.bin", bytes(1000))))["state"] == "done"
        assert "too many" in (await send(site, orders=("a.bin", b"a"))).state["refused"]


@pytest.fixture
def sales(folder):
    (folder / "sales.csv").write_text("region,amount\nNorth,1\nSouth,2\nSouth,30\n")
    return node("read", "read table", "step", path="sales.csv")


async def shown(site, **values):
    view = await submit(site, **values)
    assert view["state"] == "done", site.logs("warn", "error")
    return " ".join(texts(view["reports"][0]))


@pytest.mark.parametrize(
    "step",
    [
        {"mode": "expression", "expression": 'region = env("name")'},
        {"rules": [{"column": "region", "value": "${name}"}]},
        {"type": "pipe", "code": "def handle(df):\n    return df[df.region == env('name')]"},
    ],
)
async def test_entries_reach_table_steps_as_values(sales, step):
    async with serving(
        form("read"),
        sales,
        node("step", "filter rows", "page") | step,
        node("page", "report", title="${name}"),
        environment={"name": "North", "OTHER": "North"},
    ) as site:
        assert await shown(site, name="South") == "region amount South 2 South 30"
        assert await shown(site, name="North") == "region amount North 1"
        for text in ("x' or 'a' = 'a", "region", "${OTHER}", 'env("OTHER")', "${secret:a}"):
            (report,) = (await submit(site, name=text))["reports"]
            assert report["title"] == text
            assert "North" not in str(report)
        msgs = []
        site.run.tap("page", msgs.append)
        site.run.send("read", {})  # outside of a submission, the flow's own value applies
        await until(lambda: msgs)
        assert list(msgs[0]["payload"]["region"]) == ["North"]


async def test_a_parameter_without_a_value_fails_unless_it_is_a_field_of_the_form(sales):
    flow = Flow()
    flow.read_table(sales["path"]).filter_rows('amount > env("limit")')
    flow["tab"].configure(parameters={"limit": None})
    with pytest.raises(FlowError, match="limit"):
        await asyncio.to_thread(flow.run, wait=True)


@pytest.mark.parametrize(
    "step",
    [
        {"mode": "expression", "expression": 'env("n") is null or amount >= env("n")'},
        {"rules": [{"column": "amount", "test": ">=", "value": "${n}"}]},
    ],
)
async def test_an_optional_number_filters_only_if_it_is_entered(sales, step):
    async with serving(
        form("read", fields=[{"name": "n", "type": "number", "required": False}]),
        sales,
        node("step", "filter rows", "page", **step),
        node("page", "report"),
    ) as site:
        assert await shown(site, n="4") == "region amount South 30"
        assert await shown(site) == "region amount North 1 South 2 South 30"


async def test_an_entry_is_part_of_a_path_even_in_a_joined_branch(folder, sales):
    (folder / "boss-a.csv").write_text("region,boss\nNorth,Ada\nSouth,Ben\n")
    async with serving(
        form("read"),
        sales,
        node("bosses", "read table", "step", path="boss-${name}.csv"),
        node("step", "join tables", "out", right="bosses"),
        node("out", "write table", path="for-${name}.csv"),
    ) as site:
        await site.run.idle()
        assert (await submit(site, name="a"))["downloads"] == ["for-a.csv"]
        assert site.logs("warn", "error") == []
        for text in ("../a", "*"):
            assert (await submit(site, name=text))["state"] == "failed"
            assert "not allowed inside a path" in site.logs("warn")[-1]
        assert (await submit(site, name="a"))["state"] == "done"
    assert list(pd.read_csv("for-a.csv")["boss"]) == ["Ada", "Ben", "Ben"]


@pytest.mark.parametrize(
    ("type", "field", "text"), [("sql", "query", "SELECT 30"), ("read table", "path", "sales.csv")]
)
async def test_a_choice_may_be_a_whole_query_or_path_but_free_text_may_not(
    sales, type, field, text
):
    steps = node("step", type, "page", **{field: "${name}"}), node("page", "report")
    async with serving(form("step"), *steps) as site:
        assert (await submit(site, name=text))["state"] == "failed"
        assert f'cannot replace the field "{field}"' in site.logs("warn")[-1]
    choice = {"name": "name", "type": "choice", "choices": [text]}
    async with serving(form("step", fields=[choice]), *steps) as site:
        assert "30" in await shown(site, name=text)


async def test_sql_has_no_default_limits_and_a_report_waits_for_a_slow_or_retried_step():
    query = "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 100000) "
    count = (
        "if not context.get('tried'):\n    context.set('tried', True)\n    raise ValueError\n"
        "return {'payload': len(msg['payload'])}"
    )
    async with serving(
        form("rows", "page"),
        node("rows", "sql", "count", query=query + "SELECT i FROM n"),
        node("count", "python", "page", code=count, y=9, vgd={"retries": 1, "retryDelay": 0.1}),
        node("page", "report", wait=0),
    ) as site:
        assert await shown(site, name="a") == "100,001 name a"
        assert "No data" not in str(site.logs("warn"))


@pytest.mark.parametrize("store", ["memory", "file"])
async def test_a_configured_store_keeps_flow_context_but_no_visitors_node_context(folder, store):
    remember = f"""
        const names = (context.get('names', '{store}') ?? '') + msg.payload.name;
        const visits = (flow.get('visits', '{store}') ?? 0) + 1;
        context.set('names', names, '{store}');
        flow.set('visits', visits, '{store}');
        return {{ payload: names + visits }};
    """
    files = LocalFiles(folder)
    steps = node("remember", "function", "page", func=remember), node("page", "report")
    stores = {"memory": None, "file": files}
    async with serving(form("remember"), *steps, context_stores=stores) as site:
        assert [await shown(site, name=name) for name in ("Ada", "Ben")] == ["Ada1", "Ben2"]
        assert await files.flush()
    await files.close()


@pytest.mark.parametrize("link_type", ["static", "dynamic"])
async def test_nodes_behind_a_link_call_keep_nothing_of_another_visitor(link_type):
    remember = (
        "assert env('name') != 'bad'\n"
        "msg['payload'] = (context.get('names') or '') + env('name')\n"
        "context.set('names', msg['payload'])\nreturn msg"
    )
    async with serving(
        form("aim"),
        node("aim", "python", "call", code="return msg | {'target': 'in'}"),
        node("call", "link call", "page", links=["in"], linkType=link_type, timeout="86400"),
        node("in", "link in", "remember"),
        node("remember", "python", "back", code=remember),
        node("back", "link out", mode="return"),
        node("page", "report"),
    ) as site:
        assert [await shown(site, name=name) for name in ("Ada", "Ben")] == ["Ada", "Ben"]
        assert (await submit(site, name="bad"))["state"] == "failed"


@pytest.mark.parametrize("name", ["a.csv.gz", "a.csv.zip", "a.parquet", "a.feather"])
@pytest.mark.parametrize("type", ["table", "bytes"])
async def test_an_upload_may_unpack_to_ten_times_the_upload_limit(folder, name, type):
    def upload(rows):
        table = pd.DataFrame({"n": [1234567] * rows})
        getattr(table.set_index("n") if "csv" in name else table, f"to_{name.split('.')[1]}")(name)
        return name, (folder / name).read_bytes()

    targets = ["read"] if type == "bytes" else []
    source = form(*targets, fields=[{"name": "orders", "type": type}], max_upload_mb=0.004)
    async with serving(source, node("read", "read table")) as site:
        assert (await submit(site, orders=upload(4000)))["state"] == "done"
        view = await submit(site, orders=upload(6000))
        assert view["state"] == "failed"
        assert "than 0.04 MB" in str([view["errors"], site.logs("warn")])


async def test_a_choice_names_a_column_and_titles_show_the_entries():
    by = {"name": "by", "type": "choice", "choices": ["city", "item"]}
    async with serving(
        form("group", fields=[ORDERS, by, NAME]),
        node("group", "group rows", "chart", by=["${by}"]),
        node("chart", "plot", "page", kind="bar", title="Orders by ${by}"),
        node("page", "report", title="For ${name}"),
    ) as site:
        orders = "o.csv", b"city,item\nBonn,nut\nLyon,nut\n"
        for column, groups in {"city": ["Bonn", "Lyon"], "item": ["nut"]}.items():
            view = await submit(site, orders=orders, by=column, name="${by}")
            (report,) = view["reports"]
            assert (report["title"], texts(report)) == ("For ${by}", [f"Orders by {column}"])
            assert report["rows"][0]["tiles"][0]["figure"]["data"][0]["x"] == groups
        assert view["entries"] == ["Orders: o.csv", "By: item", "Name: ${by}"]


@pytest.mark.parametrize(
    ("test", "values", "amounts"),
    [
        ("in", ["${name}"], [1, 2, 7]),
        ("not in", ["${name}"], [1, 2, 7]),
        ("in", ["${name}", "South"], [2]),
        ("in", ["${name}", ""], [7]),
    ],
)
async def test_an_empty_optional_field_is_left_out_of_a_list(folder, sales, test, values, amounts):
    (folder / "sales.csv").write_text("region,amount\nNorth,1\nSouth,2\n,7\n")
    rule = {"column": "region", "test": test, "values": values}
    async with serving(
        form("read", fields=[NAME | {"required": False}]),
        sales,
        node("step", "filter rows", "out", rules=[rule]),
        node("out", "write table", path="out.csv"),
    ) as site:
        await submit(site)
        assert list(pd.read_csv("out.csv")["amount"]) == amounts
        await submit(site, name="North")
        assert (1 in list(pd.read_csv("out.csv")["amount"])) == (test == "in")


async def test_tables_with_the_same_file_name_are_separate_downloads(sales):
    async with serving(
        form("read"),
        sales,
        node("step", "write table", "again", path="all/out.csv"),
        node("again", "write table", "filter", path="./all/out.csv"),
        node("filter", "filter rows", "large", mode="expression", expression="amount > 9"),
        node("large", "write table", path="large/out.csv"),
    ) as site:
        browser = await send(site, name="a")
        names = (await result(browser))["downloads"]
        lines = {name: (await download(browser, name)).count(b"\n") for name in names}
    assert lines == {"out.csv": 4, "out (2).csv": 2}


@pytest.mark.parametrize("paths", [("a/sales", "b/sales"), ("", "")])
async def test_reports_with_the_same_file_name_are_separate_downloads(sales, paths):
    async with serving(
        form("read"),
        sales,
        node("step", "change", "a", "b", rules=[]),
        node("a", "report", title="Sales", text="For Ada", path=paths[0]),
        node("b", "report", title="Sales", text="For Ben", path=paths[1]),
    ) as site:
        browser = await send(site, name="a")
        names = (await result(browser))["downloads"]
        assert set(names) == {"sales.report.html", "sales (2).report.html"}
        assert {b"For Ada" in await download(browser, name) for name in names} == {True, False}
