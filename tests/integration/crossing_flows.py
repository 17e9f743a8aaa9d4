"""The flows that ``test_crossings.py`` runs in every way, written as people write them.

Each one assigns its last table to ``result``, which is then appended to the table ``result`` of
``shop.db``. Their other writes append too, so that a repeated one shows in the counts.
"""

from dataclasses import dataclass, field
from textwrap import dedent

ORDERS = [
    {"id": 1, "customer": "ada", "amount": 20},
    {"id": 2, "customer": "bob", "amount": 5},
    {"id": 3, "customer": "ada", "amount": 30},
]
CUSTOMERS = [{"customer": "ada", "region": "north"}, {"customer": "bob", "region": "south"}]
REVIEWS = [{"id": 1, "review": "late again"}, {"id": 2, "review": "great value"}]
FILES = {"orders.csv": ORDERS, "customers.csv": CUSTOMERS, "reviews.csv": REVIEWS}

TABLES = {"staged": "id, customer, amount", "people": "customer, region", "ledger": "amount"}
"""The empty tables of ``shop.db``. The warehouse has ``orders`` and an empty ``totals``."""

BY_CUSTOMER = [{"customer": "ada", "total": 50}, {"customer": "bob", "total": 5}]
BY_REGION = [{"region": "north", "total": 50}, {"region": "south", "total": 5}]


@dataclass(frozen=True)
class Example:
    """A flow and what one run of it does.

    Attributes:
        code: It may use ``flow``, ``col``, ``expr``, and the addresses ``API`` and ``WAREHOUSE``.
        pins: The rows of the steps that a unit test replaces.
        effects: The rows that it adds to each table and file, and the requests that it sends.
        parameters: The values of its runs, which differ from the defaults.
        first_step: A step that needs a trigger in a deployment, unlike one that reads a table.
        sheets: The sheets of ``out/sheets.xlsx``, in their order.
    """

    name: str
    code: str
    result: list[dict]
    pins: dict[str, list[dict]]
    effects: dict[str, int] = field(default_factory=dict)
    parameters: dict = field(default_factory=dict)
    first_step: str = ""
    sheets: tuple[str, ...] = ()

    def program(self, name, api, warehouse):
        return "\n".join([
            "from vgd_kernel import Flow, col, expr",
            f"API, WAREHOUSE = {api!r}, {warehouse!r}",
            f"flow = Flow({name!r})",
            dedent(self.code),
            'result.sql(table="result", file="shop.db", name="store")',
        ])  # fmt: skip


EXAMPLES = [
    Example(
        "two files and a join",
        """
        orders = flow.read_table("orders.csv", name="orders")
        joined = orders.join_tables(flow.read_table("customers.csv"), on="customer")
        result = joined.group_rows("region", total=col("amount").sum(), name="result")
        """,
        BY_REGION,
        pins={"orders": ORDERS},
    ),
    Example(
        "a loop with a lookup table",
        """
        each = flow.read_table("orders.csv", name="orders").for_each("customer")
        joined = each.join_tables(flow.read_table("customers.csv"), on="customer")
        joined.write_table("out/orders.csv", append=True)
        totals = joined.group_rows("region", total=col("amount").sum()).collect()
        result = totals.select_columns("region", "total", name="result")
        """,
        BY_REGION,
        pins={"orders": ORDERS},
        effects={"orders.csv": 3},
    ),
    Example(
        "a statement after two files",
        """
        orders = flow.read_table("orders.csv").check_table([{"test": "unique", "columns": ["id"]}])
        customers = flow.read_table("customers.csv").filter_rows(col("region") != "west")
        posted = flow.gather(orders, customers).sql("INSERT INTO ledger VALUES (7)", file="shop.db")
        stored = posted.sql("SELECT max(amount) AS amount FROM ledger", file="shop.db", name="last")
        result = stored.add_column(twice=col("amount") * 2, name="result")
        """,
        [{"amount": 7, "twice": 14}],
        pins={"last": [{"amount": 7}]},
        effects={"ledger": 1},
    ),
    Example(
        "an API with a token",
        """
        orders = flow.read_api(f"{API}/orders", token="${secret:shop}", name="orders")
        orders.sql(table="staged", file="shop.db")
        result = orders.group_rows("customer", total=col("amount").sum(), name="result")
        """,
        BY_CUSTOMER,
        pins={"orders": ORDERS},
        effects={"requests": 1, "staged": 3},
    ),
    Example(
        "a file at a URL with a key in a header",
        """
        headers = {"Authorization": "Bearer ${secret:shop}"}
        orders = flow.read_table(f"{API}/orders.json", headers=headers, name="orders")
        orders.write_table("out/orders.csv", append=True)
        result = orders.group_rows("customer", total=col("amount").sum(), name="result")
        """,
        BY_CUSTOMER,
        pins={"orders": ORDERS},
        effects={"requests": 1, "orders.csv": 3},
    ),
    Example(
        "a database URL with a reference",
        """
        url = f"postgresql://vgd:${{secret:warehouse}}@{WAREHOUSE}"
        orders = flow.sql("SELECT * FROM orders", url=url, output="dataframe", name="orders")
        result = orders.group_rows("customer", total=col("amount").sum(), name="result")
        result.sql(table="totals", url=url)
        """,
        BY_CUSTOMER,
        pins={"orders": ORDERS},
        effects={"totals": 2},
        first_step="orders",
    ),
    Example(
        "a copy with deletions",
        """
        url = f"postgresql://vgd:${{secret:warehouse}}@{WAREHOUSE}"
        changed = flow.sql("SELECT * FROM orders", url=url, since="id", name="orders")
        copied = changed.sql(
            table="copy", if_exists="upsert", keys=["id"], if_deleted="remove", file="shop.db",
            setup="CREATE TABLE IF NOT EXISTS copy AS SELECT 1 AS id, 'ada' AS customer, "
            "0 AS amount UNION SELECT 9, 'deleted', 99",
        )
        stored = copied.sql("SELECT * FROM copy", file="shop.db", output="dataframe", name="stored")
        result = stored.group_rows("customer", total=col("amount").sum(), name="result")
        """,
        BY_CUSTOMER,
        pins={"stored": ORDERS},
        first_step="orders",
    ),
    Example(
        "parameters",
        """
        flow["tab"].configure(parameters={"FILE": "reviews.csv", "LEAST": 100})
        orders = flow.read_table("${FILE}", name="orders")
        large = orders.filter_rows(col("amount") >= expr.env("LEAST"))
        result = large.group_rows("customer", total=col("amount").sum(), name="result")
        """,
        BY_CUSTOMER[:1],
        pins={"orders": ORDERS},
        parameters={"FILE": "orders.csv", "LEAST": 10},
    ),
    Example(
        "a pandas function",
        """
        def totals(df, by):
            return df.groupby(by, as_index=False).agg(total=("amount", "sum"))

        orders = flow.read_table("orders.csv", name="orders")
        result = orders.pipe(totals, by="customer", name="result")
        result.write_table("out/totals.csv", append=True)
        """,
        BY_CUSTOMER,
        pins={"orders": ORDERS},
        effects={"totals.csv": 2},
    ),
    Example(
        "a source function and two tables",
        """
        def load_regions():
            import pandas

            return pandas.read_csv("customers.csv")

        def with_region(orders, regions):
            return orders.merge(regions, on="customer")

        regions = flow.pipe(load_regions)
        regions.sql(table="people", file="shop.db")
        joined = flow.read_table("orders.csv", name="orders").pipe(with_region, regions=regions)
        joined.select_columns("amount").sql(table="ledger", file="shop.db")
        result = joined.group_rows("region", total=col("amount").sum(), name="result")
        """,
        BY_REGION,
        pins={"orders": ORDERS},
        effects={"people": 2, "ledger": 3},
    ),
    Example(
        "a model",
        """
        reviews = flow.read_table("reviews.csv", name="reviews")
        scored = reviews.predict("tone", input_column="review", column="tone")
        result = scored.select_columns("id", "tone", name="result")
        """,
        [{"id": 1, "tone": "bad"}, {"id": 2, "tone": "good"}],
        pins={"reviews": REVIEWS},
    ),
    Example(
        "a report",
        """
        orders = flow.read_table("orders.csv", name="orders")
        result = orders.group_rows("customer", total=col("amount").sum(), name="result")
        chart = result.plot("bar", x="customer", y="total")
        report = flow.gather(result, chart).report(
            "Sales", path="out/sales", workbook="out/sales.xlsx", totals=True
        )
        report.sql("INSERT INTO ledger VALUES (1)", file="shop.db")
        """,
        BY_CUSTOMER,
        pins={"orders": ORDERS},
        effects={"ledger": 1},
    ),
    Example(
        "a workbook of several sheets",
        """
        orders = flow.read_table("orders.csv", name="orders")
        result = orders.group_rows("customer", total=col("amount").sum(), name="result")
        summary = result.write_table("out/sheets.xlsx", sheet="Sums", formats={"total": "currency"})
        people = flow.read_table("customers.csv").write_table("out/sheets.xlsx", sheet="People")
        detail = orders.write_table("out/sheets.xlsx", sheet="Detail")
        flow.after(summary, people, detail).sql("INSERT INTO ledger VALUES (1)", file="shop.db")
        """,
        BY_CUSTOMER,
        pins={"orders": ORDERS},
        effects={"ledger": 1},
        sheets=("Sums", "People", "Detail"),
    ),
    Example(
        "several writes",
        """
        orders = flow.read_table("orders.csv")
        archived = orders.write_table("out/archive.csv", append=True)
        staged = orders.sql(table="staged", file="shop.db", exactly_once=True)
        people = flow.read_table("customers.csv").sql(table="people", file="shop.db")
        loaded = flow.after(archived, staged, people).sql(
            "SELECT DISTINCT * FROM staged JOIN people USING (customer)",
            file="shop.db", output="dataframe", name="loaded",
        )
        result = loaded.group_rows("region", total=col("amount").sum(), name="result")
        """,
        BY_REGION,
        pins={"loaded": [{"region": row["region"], "amount": row["total"]} for row in BY_REGION]},
        effects={"archive.csv": 3, "staged": 3, "people": 2},
    ),
]
