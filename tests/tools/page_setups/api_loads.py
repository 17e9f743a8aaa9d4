"""The shop's API, mocks of the well-known APIs, a PostgreSQL warehouse and a server."""

import os
import sqlite3
from contextlib import closing
from datetime import date, timedelta
from decimal import Decimal
from pathlib import Path

import psycopg
from api_mocks import MOCKS, cut, link_header, numbered
from orders_api import order, orders_api
from page_checks import check_afterward
from postgres_server import PASSWORD, postgres

TOKEN = "token-of-the-shop"
COUNT = 250
"""Records of each endpoint, which take three pages."""

UPDATED = "2026-03-01T08:00:00Z"
ROWS = [{"id": id} for id in range(1, COUNT + 1)]
ORDERS = [order(id, UPDATED) for id in range(1, COUNT + 1)]


class Endpoints:
    """Answers the requests of the page's examples."""

    def __init__(self, api):
        self.api = api
        self.is_stock_down = True

    def answer(self, path, query):
        headers = self.api.requests[-1]["headers"]
        match path:
            case "/api/orders" if headers["Authorization"] == f"Bearer {TOKEN}":
                page, end = numbered(ORDERS, query.get("page"))
                links = link_header(query, end)
                return 200, {name: url.replace("/?", "?") for name, url in links.items()}, page
            case "/api/visits" if headers["X-API-Key"] == TOKEN:
                return 200, {}, [{"day": query["day"]}]
            case "/api/ledger":
                return 200, {}, {"result": {"sales": ROWS, "refunds": [{"id": 1, "amount": 5}]}}
            case "/api/products":
                return 200, {}, numbered(ROWS, query["page"])[0]
            case "/api/events":
                page, end = cut(ROWS, query.get("after"))
                return 200, {}, {"events": page, "meta": {"next_cursor": end}}
            case "/api/graphql":
                page, end = cut(ROWS, query.get("variables", {}).get("after"))
                info = {"endCursor": str(end or COUNT), "hasNextPage": bool(end)}
                return 200, {}, {"data": {"customers": {"nodes": page, "pageInfo": info}}}
            case "/api/stock" if self.is_stock_down:
                self.is_stock_down = False
                return 503, {"Retry-After": "0"}, {}
            case "/api/stock":
                return 200, {}, {"items": ROWS, "total": COUNT}
            case "/v0/app123/Orders":
                return 200, *MOCKS["Airtable"](ROWS, query)
            case "/rest/api/3/search/jql":
                issues = [row | {"fields": {"updated": UPDATED}} for row in ROWS]
                return 200, *MOCKS["Jira Cloud"](issues, query)
            case "/resource/abcd-1234.json":
                permits = [row | {":updated_at": UPDATED} for row in ROWS]
                return 200, *MOCKS["Socrata"](permits, query)
        return 401, {}, {"error": "unknown path or token"}


def prepare(scene):
    api = scene.until_the_end.enter_context(orders_api())
    api.answer = Endpoints(api).answer
    for host in ("shop.example.org", "data.example.org", "api.airtable.com"):
        scene.replacements[f"https://{host}"] = api.url
    scene.replacements["https://example.atlassian.net"] = api.url

    warehouse = scene.until_the_end.enter_context(postgres())
    shown = "postgresql://etl:${secret:warehouse}@db.example.org/sales"
    scene.replacements[shown] = warehouse.replace(PASSWORD, "${secret:warehouse}")
    scene.variables["WAREHOUSE"] = warehouse

    scene.store_secrets(shop=TOKEN, airtable="token-of-airtable", warehouse=PASSWORD)
    scene.start_server()
    check_afterward(scene, check)


def check(page):
    columns = ["id", "amount", "updated_at", "customer.name", "customer.zip"]
    assert list(page.orders.output()) == columns
    assert list(page.visits.output()["day"]) == [date.today() - timedelta(days=1)]  # noqa: DTZ011
    assert list(map(repr, page.refunds.output()["amount"])) == [repr(Decimal("5.00"))]
    for name in ("products", "events", "customers", "records", "stock", "issues", "permits"):
        assert len(getattr(page, name).output()) == COUNT, name

    runs = page.job.runs()
    assert set(runs["state"]) == {"succeeded"}, list(runs["error"])
    assert [each["column"] for each in page.watermarks] == ["updated_at"]
    assert len(page.job.history().output(page.changed.id)) == 0
    assert not page.job.status().get("watermarks")

    with psycopg.connect(os.environ["WAREHOUSE"]) as warehouse:
        assert warehouse.execute("SELECT count(*) FROM orders").fetchone() == (COUNT,)

    page.load.run(wait=True)  # with the steps of the last section
    assert len(list(Path("out").glob("orders*.parquet"))) == 2
    with closing(sqlite3.connect("shop.db")) as shop:
        assert shop.execute("SELECT count(*) FROM orders").fetchone() == (COUNT,)
