"""The relations, findings and row questions of watched steps."""

import warnings

import pandas as pd
import pytest

from vgd_kernel.features.tables.watching import questions
from vgd_kernel.features.tables.watching.findings import (
    check_before_dropping,
    findings_of,
    known_findings,
)
from vgd_kernel.features.tables.watching.recording.programs import run_script
from vgd_kernel.features.tables.watching.relations import relation_of
from vgd_kernel.model.errors import FlowError

TABLES = """
import numpy as np
import pandas as pd
sales = pd.DataFrame({
    "shop": ["a", "b", None, "a", "c"],
    "kind": ["x", "x", "y", "y", "y"],
    "units": [5, 3, 4, 1, 2],
    "price": ["1", "n/a", "3", None, "5 6"],
    "day": pd.to_datetime(["2024-03-02", "2024-01-05", "2024-01-09", None, "2024-03-01"]),
}, index=[7, 7, 8, 9, 9])
shops = pd.DataFrame({"shop": ["a", "a", None, "z"], "city": ["p", "q", "r", "s"]})
"""
EACH = [[1], [2], [3], [4], [5]]
ALL = [1, 2, 3, 4, 5]


@pytest.fixture
def watch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(code, **options):
        script = tmp_path / "script.py"
        script.write_text(TABLES + code)
        with warnings.catch_warnings(action="ignore"):
            recording = run_script(script, **options)
        assert (recording.error, recording.fault) == (None, None)
        return recording.variables

    return run


def sales_behind(step):
    traces = (questions.source_rows(step, at) for at in range(step.row_count))
    return [list(trace["sales"].index) for trace in traces]


@pytest.mark.exhaustive_after(8)
@pytest.mark.parametrize(
    ("code", "name", "rows"),
    [
        ("t = sales.rename(columns=str.upper)", "same", EACH),
        ("t = sales.drop(columns='day')", "same", EACH),
        ("t = sales.filter(like='i')", "same", EACH),
        ("t = sales.loc[:, 'shop':'units']", "same", EACH),
        ("t = sales.dropna(axis=1)", "same", EACH),
        ("t = sales.price.str.split(expand=True)", "same", EACH),
        ("t = sales[['units']] * 2", "same", EACH),
        ("t = pd.get_dummies(sales, columns=['kind'])", "same", EACH),
        ("t = sales.apply(lambda row: row, axis=1)", "same", EACH),
        ("t = pd.DataFrame({'a': sales.shop, 'b': sales.units * 2})", "same", EACH),
        ("t = sales.copy(); t.loc[t.units > 3, 'kind'] = 'z'; del t['day']", "same", EACH),
        ("t = sales.copy(); t.index = list('vwxyz')", "same", EACH),
        ("t = sales.copy()\nfor c in 'ab':\n    t[c] = 1", "same", EACH),
        ("t = sales.pipe(lambda d: d.assign(kind=d.kind * 2))", "same", EACH),
        ("t = sales.copy(); t.sort_values('units', inplace=True); t = t[:2]", "chosen", [[4], [5]]),
        ("n = 3; t = sales.query('units > @n')", "chosen", [[1], [3]]),
        ("t = sales[sales.shop.isin(shops.shop.dropna())]", "chosen", [[1], [4]]),
        ("t = {k: part for k, part in sales.groupby('shop')}; t = t['a']", "chosen", [[1], [4]]),
        ("for _, (_, t) in enumerate(sales.groupby('shop').units): pass", "chosen", [[5]]),
        ("t = sales.loc[9]", "chosen", [[4], [5]]),
        ("t = sales.shop.drop_duplicates()", "chosen", [[1], [2], [3], [5]]),
        ("t = sales.set_index('units').reindex([3, 0])", "chosen", [[2], []]),
        ("t = sales.set_index(['kind', 'units']).loc[(slice(None), 4), :]", "chosen", [[3]]),
        ("t = sales.set_index(['kind', 'units']).xs('x')", "chosen", [[1], [2]]),
        ("t = sales.set_index('day').groupby('kind').units.nlargest(1)", "chosen", [[1], [3]]),
        ("t = sales.groupby('shop').units.sum()", "grouped", [[1, 4], [2], [5]]),
        ("t = sales.groupby(level=0).size()", "grouped", [[1, 2], [3], [4, 5]]),
        ("t = sales.groupby('kind').shop.value_counts().sort_index()[:1]", "chosen", [[1]]),
        ("t = sales.groupby('kind').units.describe()", "grouped", [[1, 2], [3, 4, 5]]),
        (
            "t = sales.groupby(pd.cut(sales.units, [0, 2, 2.5, 4]), observed=False).size()",
            "grouped",
            [[4, 5], [], [2, 3]],
        ),
        ("t = sales.resample('MS', on='day').units.sum()", "grouped", [[2, 3], [], [1, 5]]),
        (
            "t = sales.groupby(['kind', pd.Grouper(key='day', freq='YE')]).size()",
            "grouped",
            [[1, 2], [3, 5]],
        ),
        ("t = sales.kind.str.upper().value_counts()", "grouped", [[3, 4, 5], [1, 2]]),
        ("t = sales[['units']].sum()", "grouped", [ALL]),
        ("t = sales[['units']].T", "reshaped", [ALL]),
        ("t = sales[['kind', 'units']].iloc[2]", "reshaped", [[3], [3]]),
        ("t = sales.pivot(index='kind', columns='units')", "reshaped", [[1, 2], [3, 4, 5]]),
        (
            "t = sales.pivot_table('units', 'kind', 'shop', margins=True)",
            "reshaped",
            [[1, 2], [4, 5], [1, 2, 4, 5]],
        ),
        ("t = sales.pivot_table('units', columns='shop')", "reshaped", [[1, 2, 4, 5]]),
        ("t = sales.price.str.extractall(r'(\\d)')", "reshaped", [[1], [3], [5], [5]]),
        ("t = sales.pipe(pd.merge, shops[1:], 'left')", "paired", EACH),
        ("t = sales.copy(); t.loc[0] = sales.iloc[0]", "appended", [*EACH, []]),
    ],
)
def test_the_rows_behind_each_row_follow_from_the_operation(watch, code, name, rows):
    step = watch(code)["t"]
    with warnings.catch_warnings(action="error"):
        assert (relation_of(step).name, relation_of(step).reason) == (name, "")
        assert sales_behind(step) == rows


@pytest.mark.parametrize(
    "code",
    [
        "t = sales.pipe(lambda d: d.iloc[::-1].set_axis(d.index))",
        "t = sales.reset_index()\n"
        "sort = lambda c: t.sort_values(c, inplace=True, ignore_index=True)\nsort('units')",
        "t = sales.groupby(lambda label: label % 2).size()",
        "t = sales.groupby('kind', group_keys=False).units.apply(lambda v: v[::-1])",
        "t = sales[['kind']].sample(2, ignore_index=True)",
    ],
)
def test_a_trace_stops_where_only_the_users_code_or_chance_knows_the_rows(watch, code):
    step = watch(code)["t"]
    trace = questions.source_rows(step, 0)
    assert relation_of(step).name == "unknown"
    assert list(trace) == ["t"]
    assert trace.notes[0].startswith('The trace stops at "t", because')


@pytest.mark.parametrize(
    "formula", ["t.units.shift()", "t.groupby('kind').units.transform('sum')", "len(shops.city)"]
)
def test_a_trace_says_that_a_formula_reads_other_rows(watch, formula):
    steps = watch(f"t = sales.copy()\nt['a'] = {formula}\nu = sales.assign(a=sales.units * 2)")
    assert "also reads other rows" in questions.source_rows(steps["t"], 1).notes[0]
    assert questions.source_rows(steps["u"], 1).notes == []


def found(step):
    return {each.kind: each.positions.tolist() for each in findings_of(step)}


def test_a_merge_has_its_multiplied_unmatched_and_empty_keys(watch):
    steps = watch("inner = sales.merge(shops)\nleft = sales.merge(shops, how='left')")
    assert known_findings(steps["inner"]) is None
    expected = {"multiplied": [0, 1], "unmatched-left": [1, 4], "empty-keys-matched": [2]}
    assert found(steps["left"]) == expected
    assert found(steps["inner"]) == expected | {"unmatched-right": [3]}
    assert [each.text for each in known_findings(steps["left"])] == [
        "2 rows of the right table have a duplicate key. They repeat 2 rows of the left table, "
        "which adds 2 rows.",
        "2 rows of the left table have no match and were kept.",
        '1 row of the left table matched on an empty key in "shop".',
    ]
    assert questions.unmatched_rows(steps["left"], "right")["shop"].tolist() == ["z"]
    assert questions.dropped_rows(steps["inner"])["shop"].tolist() == ["b", "c"]
    assert questions.dropped_rows(steps["left"]).empty


@pytest.mark.parametrize(
    ("how", "fate"), [("inner", "dropped"), ("outer", "kept"), ("right", "kept")]
)
def test_a_merge_says_what_became_of_its_unmatched_rows(watch, how, fate):
    step = watch(f"merged = sales.merge(shops, how={how!r})")["merged"]
    texts = [each.text for each in findings_of(step)]
    assert f"1 row of the right table has no match and was {fate}." in texts


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("sales.groupby(['kind', 'shop']).size()", {"empty-keys-dropped": [2]}),
        ("sales.groupby('shop', dropna=False).size()", {}),
        ("sales.pivot_table('units', 'kind', 'shop')", {"empty-keys-dropped": [2]}),
        ("pd.crosstab(sales.kind, sales.shop)", {"empty-keys-dropped": [2]}),
        ("sales.resample('D', on='day').size()", {"empty-keys-dropped": [3]}),
        ("sales.assign(p=pd.to_numeric(sales.price, errors='coerce'))", {"made-missing": [1, 4]}),
        ("sales.assign(s=sales.shop.map({'a': 1, 'b': 2}).fillna(0))", {"made-missing": [4]}),
        ("sales.merge(shops, how='cross')", {}),
        ("sales.describe()", {}),
    ],
)
def test_groupings_and_conversions_have_the_rows_that_they_lose(watch, code, expected):
    assert found(watch(f"t = {code}")["t"]) == expected


def test_a_pivot_that_keeps_empty_keys_has_no_finding(watch):
    step = watch("t = sales.pivot_table('units', 'shop', aggfunc='sum', dropna=False)")["t"]
    assert questions.output(step)["units"].sum() == 15
    assert found(step) == {}


def test_the_inside_of_a_lambda_is_not_checked(watch):
    assert findings_of(watch("t = sales.pipe(lambda d: d.merge(shops))")["t"]) is None


def test_findings_and_their_rows_outlive_the_tables(watch):
    def prepare(recording):
        recording.max_bytes = 100_000
        check_before_dropping(recording)

    code = "t = sales.merge(shops, how='left')\nlarge = pd.DataFrame({'n': np.arange(12_499)})"
    step = watch(code, prepare=prepare)["t"]
    unmatched = next(each for each in known_findings(step) if each.kind == "unmatched-left")
    assert unmatched.rows()["shop"].tolist() == ["b", "c"]
    for question in (questions.output, questions.unmatched_rows):
        with pytest.raises(FlowError, match="dropped to save memory"):
            question(step)


def test_an_answer_is_a_copy(watch):
    step = watch("")["sales"]
    answer = questions.output(step)
    answer.iloc[0, 2] = 99
    assert questions.output(step).iloc[0, 2] == 5


@pytest.mark.parametrize(
    ("text", "options", "after", "label"),
    [
        ("n\n1\n2\n", "", "", 3),
        ("note\r\nn\r\n1\r\n2", "skiprows=1", "", 4),
        ("n\n\n1\n2\n", "", "", None),
        ('n\n"1\n"\n2\n', "", "", None),
        ("n\n1\n2\n", "", "pd.DataFrame({'n': [10, 20]}).to_csv('in.csv', index=False)", None),
    ],
)
def test_a_source_row_has_its_line_only_if_that_is_certain(
    watch, tmp_path, text, options, after, label
):
    (tmp_path / "in.csv").write_bytes(text.encode())
    step = watch(f"t = pd.read_csv('in.csv', {options}).tail(1)\n{after}")["t"]
    index = questions.source_rows(step, 0)["in.csv"].index
    assert index.tolist() == ([(str(tmp_path / "in.csv"), label)] if label else [2])
    assert isinstance(index, pd.MultiIndex) == bool(label)
