"""An exported script reads the next day's file as the flow does, or raises."""

from __future__ import annotations

import random
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd
import pytest
from exported_scripts import with_helper_module
from pandas.testing import assert_frame_equal

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

Script = Callable[[dict[str, Any]], None]

TODAY = "city;zip;amount\nBonn;10115;1,5\nUlm;80331;2,5\n"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["one file", "with a module"])
def export(request: pytest.FixtureRequest) -> Callable[..., Script]:
    def exported(today: str, path: str = "day.csv", to: str = "out.csv") -> Script:
        Path("day.csv").write_text(today, "utf-8")
        flow = Flow()
        flow.add("read table", path=path, name="day") >> flow.add("write table", path=to)
        if request.param == "one file":
            return partial(exec, flow.to_python("pandas"))
        return with_helper_module(flow)

    return exported


def run(script: Script, tomorrow: str) -> pd.DataFrame:
    Path("day.csv").write_text(tomorrow, "utf-8")
    names: dict[str, Any] = {}
    script(names)
    return names["day"]


def by_node(path: str = "day.csv") -> pd.DataFrame:
    return read_table(path, Options()).frame


@pytest.mark.parametrize(
    ("today", "tomorrow"),
    [
        (TODAY, TODAY + "None;;1.234,5\n;;\n Rom ;1234567890123456789;n/a\n"),
        ("a,b\nx,1,\ny,2,\n", "a,b\nx,1.5,\ny,0.30000000000000004,\n"),
        (TODAY + "Total;;4\n", TODAY + "Rom;1;1,25\nTotal;;5,25\n"),
        ("t,n\n2024-01-01T00:30+01:00,1", "t,n\n2024-01-02T00:30+01:00,1"),
    ],
)
def test_it_gives_the_same_table(export: Callable[..., Script], today: str, tomorrow: str) -> None:
    assert_frame_equal(run(export(today), tomorrow), by_node())


@pytest.mark.parametrize(
    ("today", "tomorrow", "text"),
    [
        (TODAY, TODAY + "Rom;01067;1\n", "not a code"),
        (TODAY, TODAY + "NA;NA;1\n", "missing value marker"),
        (TODAY, TODAY + "Rom;1;ask\n", "expected a number"),
        (TODAY, TODAY + "Total;;4\n", "may be a footer"),
        (TODAY, TODAY + "Rom;1;2;3\n", "Expected 3 fields"),
        (TODAY, TODAY + TODAY, "header is repeated"),
        (TODAY, TODAY.replace("zip;amount", "amount;zip"), "The header is"),
        (TODAY + "Total;;4\n", TODAY, "The footer is"),
        (TODAY + "Total;;4\n", TODAY + "Total;;9\n", "The total is 9"),
        ("t,n\n31/01/2024,1", "t,n\n01/02/2024,1", "date order"),
        ("t,n\n2024-01-01T00:30+01:00,1", "t,n\n2024-07-01T00:30+02:00,1", "a time in"),
    ],
)
def test_it_raises_for_another_kind_of_file(
    export: Callable[..., Script], today: str, tomorrow: str, text: str
) -> None:
    script = export(today)
    with pytest.raises(ValueError, match=text):
        run(script, tomorrow)


def test_odd_cells_never_give_another_table(export: Callable[..., Script]) -> None:
    odd = [
        "",
        " ",
        "NA",
        "007",
        "+5",
        "1E5",
        "1.234",
        "1,234",
        "1.5",
        "(3)",
        "5%",
        "true",
        "x",
        "1,",
    ]
    script, rng, compared = export(TODAY), random.Random(0), 0
    for _ in range(40):
        rows = [line.split(";") for line in TODAY.splitlines()]
        for _ in range(2):
            rng.choice(rows[1:])[rng.randrange(3)] = rng.choice(odd)
        try:
            table = run(script, "\n".join(map(";".join, rows)))
        except ValueError:
            continue
        assert_frame_equal(table, by_node(), obj=str(rows))
        compared += 1
    assert compared > 5


@pytest.mark.parametrize("to", ["o.csv", "new/o.xlsx", "o.json", "o.db"])
def test_new_files_formulas_and_digits_are_written_too(
    export: Callable[..., Script], to: str
) -> None:
    script = export(TODAY, "d*.csv", to)
    Path("day2.csv").write_text(TODAY + "=1+1;;3,14159e-14\n")
    assert len(run(script, TODAY)) == 5
    assert_frame_equal(by_node(to), by_node("d*.csv"), check_exact=True)
