"""Compares the traces of random pandas scripts with a hidden column of row numbers.

The watched script has no such column. A second, plain run has it: ``rows`` holds one bit for each
source row, and each operation has a twin that carries or combines the bits.
"""

import operator
import random
import warnings
from functools import reduce

import numpy as np
import pandas as pd
import pytest

from vgd_kernel.features.tables.watching import questions
from vgd_kernel.features.tables.watching.recording.programs import run_script
from vgd_kernel.features.tables.watching.relations import relation_of

ROW_COUNT = 9
COLUMNS = "[['k', 'g', 'v']]"

# Each makes a table with the columns k, g and v of `t` and `u`. The twin is the same code unless
# one follows. {c} stands for the hidden column in a list of columns.
CARRYING = [
    "t[t['v'] > 1]",
    "t[(t['v'] > 1).to_numpy()]",
    "t.loc[t['k'].notna(), ['k', 'g', 'v'{c}]]",
    "t.loc[lambda d: d['v'] != 2]",
    "t.loc[list(t.index[:2])]",
    "t.iloc[::-2]",
    "t.iloc[[0, 0, -1], :]",
    "t[1:]",
    "t.query('v > 1')",
    "t.head(5)",
    "t.tail(-2)",
    "t.drop(t.index[0])",
    "t.drop(index=t.index[-1:])",
    "t.dropna()",
    "t.dropna(subset='k', ignore_index=True)",
    "t.drop_duplicates(['k', 'g'], keep='last')",
    "t.drop_duplicates('g', ignore_index=True)",
    "t.sort_values('v', ascending=False)",
    "t.sort_values(['g', 'k'], ignore_index=True)",
    "t.sort_values('v', key=lambda v: -v)",
    "t.sort_index()",
    "t.nlargest(4, 'v')",
    "t.sample(frac=1, random_state=1)",
    "t.sample(6, replace=True, random_state=2, ignore_index=True)",
    "t.groupby('k').head(2)",
    "t.groupby(['g', 'k'], dropna=False).tail(1)",
    "t.groupby('g').nth(0)",
    "t.groupby('g').filter(lambda d: len(d) > 1)",
    "t.reset_index(drop=True)",
    "t.set_index(t['g'].rename('label'))",
    "t.set_index([t['g'].rename('one'), t['k'].rename('two')])",
    "t.assign(v=t['v'] % 2)",
    "t.fillna({{'g': 0}})",
    "t.assign(v=[[1, 2]] * len(t)).explode('v').astype({{'v': int}})",
    "t.assign(w=1).melt(['k', 'g'{c}], value_name='x').rename(columns={{'x': 'v'}})",
    "t.set_index(['k', 'g'{c}]).assign(w=2).stack().rename('v').reset_index()",
    "pd.concat([t, u])",
    "pd.concat([u, t, t], ignore_index=True)",
    "pd.concat({{'a': t, 'b': u}})",
]
MERGING = [
    *(
        f"t.merge(u, {keys}, how='{how}', suffixes=('', '_u'), sort={how == 'left'})"
        for how in ("inner", "left", "right", "outer")
        for keys in ("on='k'", "on=['k', 'g']", "left_on='v', right_on='g'")
    ),
    "pd.merge(t, t, on='g', suffixes=('', '_u'))",
    "t.head(3).merge(u.head(2), how='cross', suffixes=('', '_u'))",
    "t.join(u.set_index('k'), on='k', rsuffix='_u')",
    "t.set_index('k').join(u.set_index('k'), how='outer', rsuffix='_u').reset_index()",
    "pd.merge_asof(t.sort_values('v'), u.sort_values('v'), on='v', suffixes=('', '_u'))",
    "pd.concat([t.reset_index(drop=True), u.reset_index(drop=True).add_suffix('_u')], axis=1)",
]
GROUPING = [
    ("t.groupby(['k', 'g'])['v'].sum().reset_index()", "['k', 'g']"),
    ("t.groupby(['g', 'k'], as_index=False, sort=False).max()", "['g', 'k'], sort=False"),
    (
        "t.groupby(['k', 'g'], dropna=False).agg(v=('v', 'size')).reset_index()",
        "['k', 'g'], dropna=False",
    ),
    ("t.groupby([t['k'], 'g']).v.apply(lambda v: v.sum()).reset_index()", "['k', 'g']"),
    ("t.value_counts(['k', 'g']).rename('v').sort_index().reset_index()", "['k', 'g']"),
    ("t.pivot_table('v', ['k', 'g'], aggfunc='sum').reset_index()", "['k', 'g']"),
    (
        "t.pivot_table('v', 'k', 'g').sum(axis=1).rename('v').reset_index().assign(g=1)",
        "t['k'].where(t['g'].notna())",
    ),
    (
        "pd.crosstab(t['k'], t['g']).max(axis=1).rename('v').reset_index().assign(g=1)",
        "t['k'].where(t['g'].notna())",
    ),
    (
        "t.groupby(['k', 'g'])['v'].sum().unstack().min(axis=1).to_frame('v').reset_index()"
        ".assign(g=1)",
        "t['k'].where(t['g'].notna())",
    ),
]


def union(bits):
    return reduce(operator.or_, (int(each) for each in bits if pd.notna(each)), 0)


def random_table(rng):
    labels = rng.choice([range(ROW_COUNT), rng.choices(range(4), k=ROW_COUNT), list("abcabcxyz")])
    cells = {
        "k": rng.choices(["a", "b", "c", None], k=ROW_COUNT),
        "g": rng.choices([1.0, 2.0, np.nan], [3, 3, 1], k=ROW_COUNT),
        "v": rng.choices(range(4), k=ROW_COUNT),
    }
    return pd.DataFrame(cells, index=labels)


def random_operation(rng, t, u):
    """Return code for the watched script, and its result with the hidden column."""
    kind = rng.choices([CARRYING, MERGING, GROUPING], [6, 2, 1])[0]
    code, names = rng.choice(kind), {"pd": pd, "t": t, "u": u}
    if kind is GROUPING:
        code, keys = code
        bits = eval(f"t.groupby({keys})['rows']", names).agg(union)
        result = eval(code, names | {"t": t.drop(columns="rows")})
        return code, result.assign(rows=bits.to_numpy())
    result = eval(code.format(c=", 'rows'"), names)
    if kind is MERGING:
        pairs = zip(result["rows"], result["rows_u"], strict=True)
        result = result.assign(rows=[union(pair) for pair in pairs])
    return code.format(c=""), result


def random_script(rng, folder):
    """Return a script whose last table is ``t``, and that table with the hidden column."""
    lines, tables = ["import pandas as pd"], []
    for at, name in enumerate("tu"):
        table = random_table(rng)
        table.to_pickle(folder / name)
        lines.append(f"{name} = pd.read_pickle({str(folder / name)!r})")
        tables.append(table.assign(rows=1 << (np.arange(ROW_COUNT) + at * ROW_COUNT)))
    t, u = tables
    while len(lines) < 7:
        try:
            code, result = random_operation(rng, t, u)
        except ValueError, TypeError, LookupError:
            continue  # pandas refuses it for this table
        if 0 < len(result) < 60:
            t = result[["k", "g", "v", "rows"]]
            lines.append(f"t = {code}{COLUMNS}")
    return "\n".join(lines), t


def traced_bits(sources):
    return union(
        1 << (number - 1 + "tu".index(name) * ROW_COUNT)
        for name, rows in sources.items()
        for number in rows.index
    )


def check_script(seed, folder):
    """Check every row's trace, and return whether the traces have reached the sources."""
    script = folder / "script.py"
    with warnings.catch_warnings(action="ignore"):
        code, expected = random_script(random.Random(seed), folder)
        script.write_text(code)
        recording = run_script(script)
    assert (recording.error, recording.fault) == (None, None), code
    last = recording.variables["t"]
    reasons = {relation_of(step).reason for step in last.ancestors()} - {""}
    assert reasons <= {"it has chosen among identical rows"}, code
    for position, bits in enumerate(expected["rows"]):
        sources = questions.source_rows(last, position)
        if any("The trace stops" in note for note in sources.notes):
            assert reasons, code
            continue
        reached = {name: rows for name, rows in sources.items() if len(rows)}
        assert traced_bits(reached) == bits, f"row {position} of\n{code}"
    return not reasons


@pytest.mark.parametrize("seed", range(8))
def test_a_trace_is_right_or_says_that_it_stops(seed, tmp_path):
    check_script(seed, tmp_path)


@pytest.mark.exhaustive
@pytest.mark.parametrize("first_seed", range(100, 400, 50))
def test_most_traces_of_many_scripts_reach_their_sources(first_seed, tmp_path):
    assert sum(check_script(first_seed + at, tmp_path) for at in range(50)) >= 40
