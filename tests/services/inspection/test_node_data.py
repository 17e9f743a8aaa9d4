"""The ``data.*`` questions: tables are shown exactly, a window at a time, without secrets."""

import asyncio
import datetime
import json
from decimal import Decimal

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection import Questions
from vgd_kernel.services.inspection.node_data import (
    DataQuestions,
    NodeData,
    NodeError,
    PortData,
    RetainedMessage,
)
from vgd_kernel.toolkit.security.redaction import conceal


class Panel:
    """Asks about a node that has sent one payload, and gets what JSON lets through."""

    def __init__(self, payload, warnings=None, **more):
        msg = {"payload": payload} | ({"warnings": warnings} if warnings else {})
        self._data = NodeData(outputs=[PortData(1, [RetainedMessage(msg)])], **more)
        self._questions = Questions(DataQuestions(self).questions())

    def node_data(self, node):
        return self._data

    def ask(self, verb, **args):
        if verb not in ("node", "display"):
            args.setdefault("ref", self.ask("node")["outputs"][0]["messages"][0]["ref"])
        answer = asyncio.run(self._questions.answer(f"data.{verb}", {"node": "n", **args}))
        return json.loads(json.dumps(answer, allow_nan=False))

    def column(self, **args):
        return [row[0] for row in self.ask("rows", **args)["cells"]]


BERLIN = pd.to_datetime(["2025-03-30 03:00:00.000000001", None]).tz_localize("Europe/Berlin")


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("column", "cells"),
    [
        (pd.Series([2**63 - 1, 2**53 + 1]), ["9223372036854775807", "9007199254740993"]),
        (pd.Series([2**53 + 1, None], dtype="Int64"), ["9007199254740993", ["<NA>"]]),
        (pd.Series([10**30, None], dtype=object), [str(10**30), ["None"]]),
        (pd.Series([Decimal("1.10"), Decimal("NaN")]), ["1.10", ["NaN"]]),
        (pd.Series([0.1 + 0.2, np.nan, -np.inf]), ["0.30000000000000004", ["NaN"], "-inf"]),
        (pd.Series([0.1], dtype="float32"), ["0.1"]),
        (pd.Series(BERLIN), ["2025-03-30 03:00:00.000000001+02:00", ["NaT"]]),
        (pd.Series(pd.to_datetime(["2025-01-02"])), ["2025-01-02"]),
        (pd.Series([datetime.date(1, 2, 3)]), ["0001-02-03"]),
        (pd.Series(["NaN", "", None], dtype=object), ["NaN", "", ["None"]]),
        (pd.Series([1, "1", True, [1]]), ["1", '"1"', "True", "[1]"]),
        (pd.Series(["b", None, "a"], dtype="category"), ["b", ["NaN"], "a"]),
        (pd.Series([2**53 + 1, None], dtype="int64[pyarrow]"), ["9007199254740993", ["<NA>"]]),
        (pd.Series([[1], None], dtype=pd.ArrowDtype(pa.list_(pa.int8()))), ["[1]", ["<NA>"]]),
        (pd.Series([True, False]), ["True", "False"]),
        (pd.Series([], dtype=float), []),
    ],
    ids=lambda value: str(getattr(value, "dtype", "")),
)
def test_a_cell_is_shown_exactly_and_found_as_it_is_shown(column, cells):
    panel = Panel(pd.DataFrame({"value": column, "other": 0.5}))
    assert panel.column() == cells
    for descending in (False, True):
        ordered = panel.column(sort=0, descending=descending)
        assert sorted(map(str, ordered)) == sorted(map(str, cells))
    for cell in cells:
        assert cell in panel.column(search=cell if isinstance(cell, str) else cell[0])
    statistics = panel.ask("column", column=0)
    assert statistics["missing"] == sum(isinstance(cell, list) for cell in cells)


def test_columns_of_one_name_and_an_index_are_all_there():
    table = pd.DataFrame([[1, "x"], [2, "y"]], columns=["a", "a"], index=pd.Index(["p", "q"]))
    panel = Panel(table)
    columns = panel.ask("table")["columns"]
    assert [(each["name"], each["kind"]) for each in columns] == [
        ("index", "text"), ("a", "number"), ("a", "text"),
    ]  # fmt: skip
    rows = panel.ask("rows", sort=2, descending=True)
    assert rows["cells"] == [["q", "2", "y"], ["p", "1", "x"]]


def test_a_list_of_rows_keeps_integers_and_tells_absent_from_none():
    panel = Panel([{"id": 2**53 + 1, "note": None}, {"id": None}, {"id": 3, "late": 1.5}])
    assert panel.ask("rows", sort=0)["cells"] == [
        ["3", [""], "1.5"], ["9007199254740993", ["None"], [""]], [["None"], [""], [""]],
    ]  # fmt: skip


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "ordered",
    [
        ["899.73", "98.79", "-5", "433.O1"],
        ["£1,050.52", "£59.56", "£9.00", "£4O.10"],
        ["1.050,52 €", "59,56 €", "9,00 €", "offen"],
        ["pear", "apple", "9", "10"],
    ],
)
def test_numbers_that_a_bad_cell_kept_text_are_sorted_as_numbers(ordered):
    panel = Panel(pd.DataFrame({"cost": [ordered[at] for at in (3, 1, 0, 2)]}))
    assert panel.column(sort=0, descending=True) == ordered


@pytest.mark.exhaustive
def test_a_million_rows_are_sorted_searched_and_summarized_a_window_at_a_time():
    panel = Panel(pd.DataFrame({"n": np.arange(1_000_000), "tag": ["a"] * 999_999 + ["Odd"]}))
    last = panel.ask("rows", start=999_999, count=100)
    assert last == {"total": 1_000_000, "labels": ["999999"], "cells": [["999999", "Odd"]]}
    assert panel.column(sort=0, descending=True, count=2) == ["999999", "999998"]
    assert panel.column(search="oDD", sort=0, descending=True) == ["999999"]
    numbers = panel.ask("column", column=0)
    assert (numbers["min"], numbers["max"], numbers["mean"]) == ("0", "999999", "499999.5")
    assert sum(numbers["histogram"]) == numbers["distinct"] == 1_000_000
    assert panel.ask("column", column=1)["top"] == [["a", 999_999], ["Odd", 1]]
    with pytest.raises(FlowError, match="at most 20,000 cells"):
        panel.ask("rows", count=1_000_000)


def test_a_message_keeps_big_integers_decimals_and_time_zones():
    zone = datetime.timezone(datetime.timedelta(hours=2))
    payload = [2**64, Decimal("1.10"), datetime.datetime(2025, 1, 1, 0, 0, 0, 1, zone)]
    page = Panel(payload).ask("get", path=["payload"])
    assert [item["text"] for item in page["start"]] == [
        "18446744073709551616", "1.10", "2025-01-01T00:00:00.000001+02:00",
    ]  # fmt: skip


def test_no_answer_shows_a_secret_and_a_search_cannot_find_it():
    secret = "panel-secret-4711"
    conceal(secret)
    table = Panel(
        pd.DataFrame({secret: [f"key {secret}"], "lists": [[secret]]}),
        warnings=[f"skipped {secret}"],
        errors=[NodeError(f"refused {secret}")],
        display={"text/plain": secret},
    )
    text = Panel({"long": "x" * 1000 + secret, "raw": secret.encode(), "error": OSError(secret)})
    answers = [
        Panel({"data": [], "layout": {"title": secret}}).ask("bundle", path=["payload"]),
        *[table.ask(verb) for verb in ("node", "table", "rows", "get", "text", "display")],
        *[table.ask("column", column=column) for column in (0, 1)],
        *[text.ask(verb, path=["payload", "long"]) for verb in ("get", "text")],
        *[text.ask(verb, path=["payload"]) for verb in ("get", "text")],
    ]
    shown = json.dumps(answers).replace("\\n", "").replace(" ", "")
    assert secret not in shown
    assert ",".join(map(str, secret.encode())) not in shown
    assert table.ask("rows", search="secret-47")["total"] == 0


def test_a_figure_as_plain_data_is_a_chart_with_its_warnings():
    figure = {"data": [{"type": "bar", "y": [1, 2]}], "layout": {}}
    panel = Panel(figure, warnings=["2 rows were skipped.", 7])
    (message,) = panel.ask("node")["outputs"][0]["messages"]
    assert (message["kind"], message["warnings"]) == ("image", ["2 rows were skipped."])
    assert panel.ask("bundle", path=["payload"]) == {"application/vnd.plotly.v1+json": figure}
    other = Panel({"data": [1, 2], "layout": {}}).ask("node")
    assert other["outputs"][0]["messages"][0]["kind"] == "message"


def test_a_message_that_has_gone_is_refused():
    with pytest.raises(FlowError, match="no longer retained"):
        Panel([{"a": 1}]).ask("rows", ref="out//0/1/5.0")
