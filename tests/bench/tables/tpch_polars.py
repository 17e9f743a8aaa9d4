"""The 22 queries of TPC-H in polars, with the same steps as the flows."""

from datetime import date
from decimal import Decimal

import polars as pl
from polars import col

from tables.tpch_flows import CODES, OFFERS

NET = col("l_extendedprice") * (1 - col("l_discount"))
IS_LATE = col("l_receiptdate") > col("l_commitdate")


def join(first, second, how="inner", **pairs):
    return first.join(second, how=how, left_on=list(pairs), right_on=list(pairs.values()))


def during(table, column, *days):
    return table.filter(col(column).is_between(*map(date.fromisoformat, days), closed="left"))


def nations(read, *names):
    return read("nation").filter(col("n_name").is_in(names))


def nations_of(read, region):
    return join(read("nation"), read("region").filter(r_name=region), n_regionkey="r_regionkey")


def exact(read):
    """Return the items with four decimal places in the discount, so that products are exact."""
    return read("lineitem").with_columns(col("l_discount").cast(pl.Decimal(38, 4)))


def top(table, first, *others, limit=None):
    return table.sort(first, *others, descending=[True, *[False] * len(others)]).slice(0, limit)


def q1(read):
    units, price = col("l_quantity"), col("l_extendedprice")
    return (
        exact(read)
        .filter(col("l_shipdate") <= date(1998, 9, 2))
        .group_by("l_returnflag", "l_linestatus")
        .agg(
            a=units.sum(), b=price.sum(), c=NET.sum(),
            d=(NET * (1 + col("l_tax").cast(pl.Decimal(38, 6)))).sum(),
            e=units.mean(), f=price.mean(), g=col("l_discount").mean(), h=pl.len(),
        )
        .sort("l_returnflag", "l_linestatus")
    )  # fmt: skip


def q2(read):
    parts = read("part").filter(col("p_type").str.ends_with("BRASS"), p_size=15)
    suppliers = join(read("supplier"), nations_of(read, "EUROPE"), s_nationkey="n_nationkey")
    offers = join(read("partsupp"), parts, ps_partkey="p_partkey")
    offers = join(offers, suppliers, ps_suppkey="s_suppkey")
    best = offers.filter(col("ps_supplycost") == col("ps_supplycost").min().over("ps_partkey"))
    return top(best, "s_acctbal", "n_name", "s_name", "ps_partkey", limit=100).select(
        "s_acctbal", "s_name", "n_name", "ps_partkey", "p_mfgr", "s_address", "s_phone", "s_comment"
    )


def q3(read):
    orders = read("orders").filter(col("o_orderdate") < date(1995, 3, 15))
    orders = join(orders, read("customer").filter(c_mktsegment="BUILDING"), o_custkey="c_custkey")
    items = exact(read).filter(col("l_shipdate") > date(1995, 3, 15))
    items = join(items, orders, l_orderkey="o_orderkey")
    totals = items.group_by("l_orderkey", "o_orderdate", "o_shippriority").agg(revenue=NET.sum())
    return top(totals, "revenue", "o_orderdate", limit=10)


def q4(read):
    orders = during(read("orders"), "o_orderdate", "1993-07-01", "1993-10-01")
    orders = join(orders, read("lineitem").filter(IS_LATE), "semi", o_orderkey="l_orderkey")
    return orders.group_by("o_orderpriority").len().sort("o_orderpriority")


def q5(read):
    customers = join(read("customer"), nations_of(read, "ASIA"), c_nationkey="n_nationkey")
    orders = during(read("orders"), "o_orderdate", "1994-01-01", "1995-01-01")
    orders = join(orders, customers, o_custkey="c_custkey")
    items = join(exact(read), orders, l_orderkey="o_orderkey")
    items = join(items, read("supplier"), l_suppkey="s_suppkey", c_nationkey="s_nationkey")
    return top(items.group_by("n_name").agg(revenue=NET.sum()), "revenue")


def q6(read):
    items = during(read("lineitem"), "l_shipdate", "1994-01-01", "1995-01-01")
    discount = col("l_discount")
    items = items.filter(
        discount.is_between(Decimal("0.05"), Decimal("0.07")), col("l_quantity") < 24
    )
    return items.select((col("l_extendedprice") * discount.cast(pl.Decimal(38, 4))).sum())


def q7(read):
    pair = nations(read, "FRANCE", "GERMANY")
    customers = join(read("customer"), pair, c_nationkey="n_nationkey")
    orders = join(read("orders"), customers, o_custkey="c_custkey")
    items = during(exact(read), "l_shipdate", "1995-01-01", "1997-01-01")
    suppliers = join(read("supplier"), pair, s_nationkey="n_nationkey")
    items = join(join(items, suppliers, l_suppkey="s_suppkey"), orders, l_orderkey="o_orderkey")
    return (
        items.filter(col("n_name") != col("n_name_right"))
        .group_by("n_name", "n_name_right", year=col("l_shipdate").dt.year())
        .agg(NET.sum())
        .sort("n_name", "n_name_right", "year")
    )


def share(condition):
    return NET.filter(condition).sum().cast(pl.Float64) / NET.sum().cast(pl.Float64)


def q8(read):
    parts = read("part").filter(p_type="ECONOMY ANODIZED STEEL")
    customers = join(
        read("customer"), nations_of(read, "AMERICA"), "semi", c_nationkey="n_nationkey"
    )
    orders = during(read("orders"), "o_orderdate", "1995-01-01", "1997-01-01")
    orders = join(orders, customers, o_custkey="c_custkey")
    suppliers = join(read("supplier"), read("nation"), s_nationkey="n_nationkey")
    items = join(exact(read), parts, l_partkey="p_partkey")
    items = join(join(items, orders, l_orderkey="o_orderkey"), suppliers, l_suppkey="s_suppkey")
    years = items.group_by(year=col("o_orderdate").dt.year())
    return years.agg(share(col("n_name") == "BRAZIL")).sort("year")


def q9(read):
    parts = read("part").filter(col("p_name").str.contains("green"))
    suppliers = join(read("supplier"), read("nation"), s_nationkey="n_nationkey")
    offers = join(read("partsupp"), parts, ps_partkey="p_partkey")
    offers = join(offers, suppliers, ps_suppkey="s_suppkey")
    items = join(exact(read), offers, l_partkey="ps_partkey", l_suppkey="ps_suppkey")
    return (
        join(items, read("orders"), l_orderkey="o_orderkey")
        .group_by("n_name", year=col("o_orderdate").dt.year())
        .agg((NET - col("ps_supplycost") * col("l_quantity")).sum())
        .sort("n_name", "year", descending=[False, True])
    )


def q10(read):
    orders = during(read("orders"), "o_orderdate", "1993-10-01", "1994-01-01")
    items = join(exact(read).filter(l_returnflag="R"), orders, l_orderkey="o_orderkey")
    totals = items.group_by("o_custkey").agg(revenue=NET.sum())
    customers = join(totals, read("customer"), o_custkey="c_custkey")
    customers = join(customers, read("nation"), c_nationkey="n_nationkey")
    return top(customers, "revenue", limit=20).select(
        "o_custkey", "c_name", "revenue", "c_acctbal", "n_name", "c_address", "c_phone", "c_comment"
    )


def q11(read):
    suppliers = join(read("supplier"), nations(read, "GERMANY"), s_nationkey="n_nationkey")
    offers = join(read("partsupp"), suppliers, ps_suppkey="s_suppkey")
    stock = offers.group_by("ps_partkey").agg(
        worth=(col("ps_supplycost") * col("ps_availqty")).sum()
    )
    return top(stock.filter(col("worth") * 10_000 > col("worth").sum()), "worth", "ps_partkey")


def q12(read):
    items = during(read("lineitem"), "l_receiptdate", "1994-01-01", "1995-01-01").filter(
        col("l_shipmode").is_in(["MAIL", "SHIP"]), IS_LATE, col("l_shipdate") < col("l_commitdate")
    )
    is_high = col("o_orderpriority").is_in(["1-URGENT", "2-HIGH"])
    modes = join(items, read("orders"), l_orderkey="o_orderkey").group_by("l_shipmode")
    return modes.agg(high=is_high.sum(), low=(~is_high).sum()).sort("l_shipmode")


def q13(read):
    orders = read("orders").filter(~col("o_comment").str.contains("special.*requests"))
    counts = orders.group_by("o_custkey").len("placed")
    customers = join(read("customer"), counts, "left", c_custkey="o_custkey")
    return (
        customers.group_by(col("placed").fill_null(0)).len().sort("len", "placed", descending=True)
    )


def q14(read):
    items = during(exact(read), "l_shipdate", "1995-09-01", "1995-10-01")
    items = join(items, read("part"), l_partkey="p_partkey")
    return items.select(100 * share(col("p_type").str.starts_with("PROMO")))


def q15(read):
    items = during(exact(read), "l_shipdate", "1996-01-01", "1996-04-01")
    sales = items.group_by("l_suppkey").agg(revenue=NET.sum())
    best = sales.filter(col("revenue") == col("revenue").max())
    suppliers = join(read("supplier"), best, s_suppkey="l_suppkey").sort("s_suppkey")
    return suppliers.select("s_suppkey", "s_name", "s_address", "s_phone", "revenue")


def q16(read):
    parts = read("part").filter(
        col("p_brand") != "Brand#45",
        ~col("p_type").str.starts_with("MEDIUM POLISHED"),
        col("p_size").is_in([49, 14, 23, 45, 19, 3, 36, 9]),
    )
    blamed = read("supplier").filter(col("s_comment").str.contains("Customer.*Complaints"))
    offers = join(read("partsupp"), parts, ps_partkey="p_partkey")
    keys = "p_brand", "p_type", "p_size"
    kinds = join(offers, blamed, "anti", ps_suppkey="s_suppkey").group_by(keys)
    return top(kinds.agg(col("ps_suppkey").n_unique()), "ps_suppkey", *keys)


def q17(read):
    parts = read("part").filter(p_brand="Brand#23", p_container="MED BOX")
    items = join(read("lineitem"), parts, l_partkey="p_partkey")
    small = items.filter(col("l_quantity") < 0.2 * col("l_quantity").mean().over("l_partkey"))
    return small.select(col("l_extendedprice").sum().cast(pl.Float64) / 7)


def q18(read):
    sizes = read("lineitem").group_by("l_orderkey").agg(units=col("l_quantity").sum())
    orders = join(read("orders"), sizes.filter(col("units") > 300), o_orderkey="l_orderkey")
    orders = join(orders, read("customer"), o_custkey="c_custkey")
    return top(orders, "o_totalprice", "o_orderdate", limit=100).select(
        "c_name", "o_custkey", "o_orderkey", "o_orderdate", "o_totalprice", "units"
    )


def q19(read):
    items = exact(read).filter(
        col("l_shipmode").is_in(["AIR", "AIR REG"]), l_shipinstruct="DELIVER IN PERSON"
    )
    condition = pl.any_horizontal(
        (col("p_brand") == brand)
        & col("p_container").is_in(containers)
        & col("l_quantity").is_between(units, units + 10)
        & col("p_size").is_between(1, size)
        for brand, containers, units, size in OFFERS
    )
    return join(items, read("part"), l_partkey="p_partkey").filter(condition).select(NET.sum())


def q20(read):
    parts = read("part").filter(col("p_name").str.starts_with("forest"))
    items = during(read("lineitem"), "l_shipdate", "1994-01-01", "1995-01-01")
    items = join(items, parts, "semi", l_partkey="p_partkey")
    sold = items.group_by("l_partkey", "l_suppkey").agg(units=col("l_quantity").sum())
    offers = join(read("partsupp"), sold, ps_partkey="l_partkey", ps_suppkey="l_suppkey")
    offers = offers.filter(2 * col("ps_availqty") > col("units"))
    suppliers = join(read("supplier"), nations(read, "CANADA"), s_nationkey="n_nationkey")
    suppliers = join(suppliers, offers, "semi", s_suppkey="ps_suppkey")
    return suppliers.select("s_name", "s_address").sort("s_name")


def q21(read):
    suppliers = join(read("supplier"), nations(read, "SAUDI ARABIA"), s_nationkey="n_nationkey")
    late = join(read("lineitem").filter(IS_LATE), suppliers, l_suppkey="s_suppkey")
    late = join(late, read("orders").filter(o_orderstatus="F"), "semi", l_orderkey="o_orderkey")
    blamed = pl.when(IS_LATE).then("l_suppkey")
    orders = (
        join(read("lineitem"), late, "semi", l_orderkey="l_orderkey")
        .group_by("l_orderkey")
        .agg(all=col("l_suppkey").n_unique(), alone=blamed.min() == blamed.max())
        .filter(col("all") > 1, "alone")
    )
    counts = join(late, orders, "semi", l_orderkey="l_orderkey").group_by("s_name").len()
    return top(counts, "len", "s_name", limit=100)


def q22(read):
    balance = col("c_acctbal")
    customers = (
        read("customer")
        .with_columns(code=col("c_phone").str.head(2))
        .filter(col("code").is_in(CODES), balance > 0)
        .filter(balance > balance.mean())
    )
    idle = join(customers, read("orders"), "anti", c_custkey="o_custkey")
    return idle.group_by("code").agg(pl.len(), balance.sum()).sort("code")
