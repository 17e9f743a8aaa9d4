"""Gives the recipes their files and servers, and compares each result with that of pandas."""

import io
import os
import re
import runpy
import threading
from decimal import Decimal
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import nbformat
import numpy as np
import pandas as pd
import psycopg
from page_checks import PAGES, assert_same, check_afterward, check_printed, column
from postgres_server import PASSWORD, postgres
from s3_server import KEY_ID, SECRET, S3Server, s3_server

from vgd_kernel import Flow, col, rule

ANALYSIS = (
    "import pandas as pd\norders = pd.read_csv('orders.csv')",
    "totals = orders.groupby('region', as_index=False)['units'].sum()",
    "totals.to_csv('analysis.csv', index=False)",
)


def prepare(scene):
    orders = read_orders()
    write_files(scene.folder, orders)
    serve_website(scene, orders)
    serve_bucket(scene, orders)
    serve_database(scene, orders)
    scene.start_server()
    check_afterward(scene, check)
    check_printed(scene, "recipes")


def read_orders():
    page = (PAGES / "recipes.md").read_text("utf-8")
    text = re.search(r"```csv\n(.*?)```", page, re.S)[1]
    return pd.read_csv(io.StringIO(text), parse_dates=["ordered"])


def write_files(folder, orders):
    with pd.ExcelWriter(folder / "regions.xlsx") as workbook:
        for region, rows in orders.groupby("region"):
            rows.to_excel(workbook, sheet_name=region, index=False)
    (folder / "months").mkdir()
    for month, rows in orders.groupby(orders.ordered.dt.strftime("%Y-%m")):
        rows.to_csv(folder / f"months/{month}.csv", index=False)
    orders.to_csv(folder / "export.csv", sep=";", decimal=",", date_format="%d.%m.%Y", index=False)
    (folder / "statement.csv").write_text(f"Orders\n2024\n{orders.to_csv(index=False)}End\n")
    cells = [nbformat.v4.new_code_cell(code) for code in ANALYSIS]
    nbformat.write(nbformat.v4.new_notebook(cells=cells), folder / "analysis.ipynb")


def serve_website(scene, orders):
    site = scene.folder.parent / "site"
    (site / "api").mkdir(parents=True)
    orders.to_csv(site / "orders.csv", index=False)
    orders[["order", "item"]].to_json(site / "api/orders", orient="records")
    handler = partial(SimpleHTTPRequestHandler, directory=site)
    server = scene.until_the_end.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), handler))
    threading.Thread(target=server.serve_forever).start()
    scene.until_the_end.callback(server.shutdown)
    scene.replacements["https://example.org"] = f"http://127.0.0.1:{server.server_port}"


def serve_bucket(scene, orders):
    server = scene.until_the_end.enter_context(s3_server())
    server.files().pipe_file("lake/orders.parquet", orders.to_parquet())
    scene.before = f"s3_endpoint = {server.endpoint!r}"
    scene.replacements["own_keys=True)"] = "own_keys=True, endpoint=s3_endpoint)"
    scene.variables = {k: v for k, v in scene.variables.items() if not k.startswith("AWS_")}
    scene.variables |= {
        "AWS_ACCESS_KEY_ID": KEY_ID,
        "AWS_SECRET_ACCESS_KEY": SECRET,
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def serve_database(scene, orders):
    url = scene.until_the_end.enter_context(postgres())
    rows = orders.dropna().astype({"units": int})[["item", "units"]].to_numpy().tolist()
    with psycopg.connect(url) as database:
        database.execute("CREATE TABLE orders (item text, units integer)")
        database.cursor().executemany("INSERT INTO orders VALUES (%s, %s)", rows)
    shown = "postgresql://etl:${secret:shop}@db.example.org/shop"
    scene.replacements[shown] = url.replace(PASSWORD, "${secret:shop}")
    scene.variables["VGD_SECRET_VALUE_SHOP"] = PASSWORD


def check(page):
    df = read_orders()
    for section in (
        check_reading,
        check_rows,
        check_columns,
        check_missing_values,
        check_text_and_dates,
        check_groups,
        check_combining,
        check_checks,
        check_writing,
        check_running,
        check_translations,
    ):
        section(page, df)


def check_reading(page, df):
    assert_same(page.north, df[df.region == "North"])
    assert column(page.all_sheets, "sheet") == sorted(df.region)
    assert_same(page.all_sheets.output()[df.columns], df.sort_values(["region", "order"]))
    assert_same(page.all_months.output()[df.columns], df)
    assert column(page.all_months, "file") == df.ordered.dt.strftime("%Y-%m.csv").tolist()
    for step in (page.orders, page.german, page.body, page.downloaded, page.from_s3):
        assert_same(step, df)
    assert_same(page.fetched, df[["order", "item"]])
    assert_same(page.queried, df[df.units > 4][["item", "units"]])
    assert_same(page.sold_out, page.stock[page.stock.left == 0])


def check_rows(page, df):
    assert_same(page.large_south, df[(df.region == "South") & (df.units > 5)])
    assert_same(page.listed, df[df.customer.isin(["C1", "C3"])])
    assert_same(page.not_listed, df[~df.customer.isin(["C1", "C3"])])
    assert_same(page.teas, df[df.item.str.contains("tea")])
    assert_same(page.february, df[df.ordered.dt.month == 2])
    in_order = df.sort_values(["region", "price"], ascending=[True, False])
    assert_same(page.by_region_and_price, in_order)
    assert_same(page.three_largest, df.nlargest(3, "units"))
    assert_same(page.last_orders, df.drop_duplicates("customer", keep="last"))
    assert_same(page.repeat_orders, df[df.duplicated("customer", keep=False)])
    assert_same(page.first_two, df.head(2))
    assert len(set(column(page.sample, "order")) & set(df.order)) == 3


def check_columns(page, df):
    assert_same(page.narrow, df[["item", "order"]])
    assert_same(page.without_price, df.drop(columns="price"))
    assert_same(page.item_first, df.set_index("item").reset_index())
    assert_same(page.renamed, df.rename(columns={"units": "quantity", "ordered": "day"}))
    assert_same(page.prefixed, df.add_prefix("order_").rename(columns=str.upper))
    total = df.units * df.price
    assert_same(page.priced, df.assign(total=total, tax=(total * 0.2).round(2)))
    size = np.select([df.units >= 8, df.units >= 4], ["large", "medium"], "small")
    assert_same(page.sized, df.assign(size=size))
    tier = df.customer.map({"C1": "gold", "C2": "silver"}).fillna("basic")
    assert_same(page.recoded, df.assign(region=df.region.replace({"North": "N"}), tier=tier))
    band = pd.cut(df.price, [0, 4, 7.5, np.inf], labels=["low", "middle", "high"])
    assert_same(page.banded, df.assign(band=band))
    assert_same(page.typed, df.astype({"order": str}).assign(price=df.price.map(Decimal)))
    assert_same(page.converted, df.astype({"order": str}))
    assert page.converted.output().units.dtype.kind == "f"
    assert_same(page.labeled, page.add_label(df.copy()))
    assert_same(page.by_sql, df.groupby("item", as_index=False).price.max())


def check_missing_values(page, df):
    assert_same(page.incomplete, df[df.units.isna()])
    assert column(page.gaps, "missing_units") == [df.units.isna().sum()]
    assert_same(page.complete, df.dropna(subset="units"))
    assert_same(page.with_zero, df.fillna({"units": 0}))
    assert_same(page.with_previous, df.ffill())
    assert_same(page.with_mean, df.fillna({"units": df.groupby("region").units.transform("mean")}))


def check_text_and_dates(page, df):
    parts = df.item.str.split("-")
    assert_same(page.split, df.assign(drink=parts.str[0], variety=parts.str[1]))
    assert_same(page.words, df.assign(item=parts).explode("item"))
    edited = df.assign(
        reference=df.region + "/" + df.order.astype(str),
        number=df.customer.str.extract(r"(\d+)")[0].astype(int),
        item=df.item.str.replace("-", " ").str.upper(),
    )
    assert_same(page.edited, edited)
    days = pd.to_datetime(["5 Jan 24", "14 Feb 24"], format="%d %b %y")
    assert column(page.parsed, "day") == list(days.date)
    dated = df.assign(
        year=df.ordered.dt.year,
        month=df.ordered.dt.strftime("%Y-%m"),
        days_since_first=(df.ordered - df.ordered.min()).dt.days,
        days_since_previous=df.groupby("customer").ordered.diff().dt.days,
    )
    assert_same(page.dated, dated)


def check_groups(page, df):
    regions = df.groupby("region")
    totals = regions.agg(units=("units", "sum"), mean_price=("price", "mean"))
    assert_same(page.totals, totals.round(2).reset_index())
    counts = regions.agg(orders=("order", "size"), customers=("customer", "nunique"))
    assert_same(page.counts, counts.reset_index())
    assert_same(page.monthly, df.resample("MS", on="ordered").units.sum().reset_index())
    assert column(page.with_total, "region") == ["North", "South", "Total"]
    assert column(page.with_total, "units") == [*regions.units.sum(), df.units.sum()]
    assert_same(page.shares, df.assign(share=df.units / regions.units.transform("sum")))
    largest = df.sort_values("units", ascending=False).groupby("region").head(2)
    assert_same(page.top_two, largest.sort_values("region", kind="stable"))
    assert_same(page.ranked, df.assign(place=regions.price.rank(method="min", ascending=False)))
    running = df.assign(
        to_date=regions.units.cumsum(),
        change=regions.price.diff(),
        growth=regions.price.pct_change(),
        average=regions.price.transform(lambda prices: prices.rolling(2).mean()),
    )
    assert_same(page.running, running)
    assert_same(page.baskets, df.groupby("customer", as_index=False).agg(items=("item", ", ".join)))


def check_combining(page, df):
    customers = pd.read_csv("customers.csv")
    assert_same(page.named, df.merge(customers, how="left"))
    assert_same(page.matched, df.merge(customers))
    unknown = df[~df.customer.isin(customers.customer)]
    assert unknown.order.tolist() == [5]
    assert_same(page.unknown_customers, unknown)
    assert_same(page.to_review, unknown)
    assert page.without_orders.name.tolist() == ["Di"]
    assert_same(page.everyone, pd.concat([customers, pd.DataFrame(page.new_customers.output())]))
    wide = df.pivot_table(index="item", columns="region", values="units", aggfunc="sum")
    assert_same(page.wide, wide.reset_index())
    totals = page.wide_with_totals.output().set_index("item")
    assert totals.loc["Total"].tolist() == [*wide.sum(), df.units.sum()]
    assert column(page.during, "order") == [1, 3, 4]
    assert column(page.during, "campaign") == ["winter", "winter", "spring"]
    assert_same(page.long, df.melt("order", ["units", "price"], var_name="measure"))


def check_checks(page, df):
    assert_same(page.checked, df)
    assert_same(page.good, df.dropna())
    assert column(page.bad, "order") == [3]
    assert page.behind_north.order.tolist() == [1, 3, 4]


def check_writing(page, df):
    assert_same(pd.read_csv("out/orders.csv", parse_dates=["ordered"]), df)
    assert_same(pd.read_parquet("out/orders.parquet"), df)
    assert_same(pd.read_excel("out/orders.xlsx", "Orders"), df)
    assert_same(pd.read_excel("out/orders.xlsx", "Totals"), units_by_region(df))
    customers = pd.read_csv("customers.csv")
    uploaded = S3Server(page.s3_endpoint).files().cat_file("lake/customers.parquet")
    assert_same(pd.read_parquet(io.BytesIO(uploaded)), customers)
    url = page.warehouse.replace("${secret:shop}", os.environ["VGD_SECRET_VALUE_SHOP"])
    with psycopg.connect(url) as database:
        stored = database.execute("SELECT * FROM customers").fetchall()
    assert stored == list(customers.itertuples(index=False))
    assert "South" in Path("sales.report.html").read_text("utf-8")


def check_running(page, df):
    for region, rows in df.groupby("region"):
        assert_same(pd.read_csv(f"orders-{region}.csv", parse_dates=["ordered"]), rows)
    assert pd.read_csv("month-2024-02.csv").order.tolist() == [3, 4, 5]
    assert_same(pd.read_csv("analysis.csv"), units_by_region(df))
    assert "vgd_kernel" not in page.script
    Path("summary.py").write_text(page.script, "utf-8")
    runpy.run_path("summary.py", run_name="__main__")
    assert_same(pd.read_csv("summary.csv"), units_by_region(df))


def check_translations(page, df):
    """Run the steps in the tables that translate pandas and polars."""
    assert_same(page.sold, units_by_region(df[df.units > 3]).rename(columns={"units": "sold"}))
    assert page.floats.output()["units"].dtype.kind == "f"
    text = (PAGES / "recipes.md").read_text("utf-8").partition("\n## Coming from pandas")[2]
    steps = re.findall(r"`((?:orders\.|flow\.gather)[^`…]+)`", text)
    assert len(steps) > 30
    other = page.orders.output().assign(area="North", low=1, high=3).head(1)
    for number, step in enumerate(steps):
        flow = Flow("translation")
        tables = {"orders": flow.read_table("orders.csv"), "other": flow.add(other)}
        script = Path(f"step_{number}.py")  # pipe reads the source of its function
        script.write_text(f"step = {step}\n", "utf-8")
        names = tables | {"flow": flow, "pd": pd, "col": col, "rule": rule}
        assert runpy.run_path(str(script), names)["step"].output() is not None


def units_by_region(df):
    return df.groupby("region", as_index=False).units.sum()
