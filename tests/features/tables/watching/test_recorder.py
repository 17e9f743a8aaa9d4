"""The steps that are recorded for a script."""

from pathlib import Path

import pytest

from vgd_kernel.features.tables.watching.recording.programs import run_script
from vgd_kernel.features.tables.watching.steps import Opaque

pytestmark = [
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.filterwarnings("ignore:The inplace keyword"),
]

START = """\
import numpy as np
import pandas as pd
df = pd.DataFrame({"k": ["a", "b", None, "a"], "x": [1, 2, 3, 4], "t": ["1", "?", None, "4"]})
"""


def record(code, **options):
    Path("script.py").write_text(START + code)
    recording = run_script("script.py", **options)
    assert (recording.error, recording.fault) == (None, None)
    return recording


def graph(recording):
    """Return the code, the numbers of the inputs and the row count of each step but the first."""
    steps = recording.steps
    return [(s.code, [steps.index(each) for each in s.inputs], s.row_count) for s in steps[1:]]


def test_each_link_of_a_chain_is_a_step_with_its_own_code():
    recording = record(
        "t = (df[df.x > 1]  # large\n  .groupby('k')['x'].sum()\n  .reset_index().head(1))"
    )
    assert graph(recording) == [
        ("df[df.x > 1]", [0], 3),
        (".groupby('k')['x'].sum()", [1], 2),
        (".reset_index()", [2], 2),
        (".head(1)", [3], 1),
    ]
    _, chosen, total, _, head = recording.steps
    assert chosen.operation.args[0].values.tolist() == [False, True, True, True]
    assert [(c.name, c.args) for c in total.operation.pending] == [
        ("groupby", ("k",)),
        ("[]", ("x",)),
    ]
    assert (head.place.line, head.place.column, head.place.end_column) == (6, 16, 24)
    assert recording.variables["t"] is head


def test_consecutive_assignments_are_one_step_and_their_formulas_are_none():
    recording = record(
        "df['a'] = df[['x']].sum(axis=1)\nmask = df.k.str.upper() == 'A'\n"
        "df.loc[mask, 'a'] = df.groupby('k').x.transform('sum')\ndel df['t']\n"
    )
    source, assigned = recording.steps
    assert [each.name for each in assigned.operation.assignments] == ["[]=", "loc[]=", "del []"]
    assert (source.columns, assigned.columns) == (("k", "x", "t"), ("k", "x", "a"))
    assert assigned.table["a"].tolist() == [5, 2, 3, 5]


def test_a_series_is_a_step_where_it_is_a_result():
    recording = record("counts = df['k'].str.upper().value_counts()\nshare = counts / 3\nx = df.x")
    assert graph(recording) == [
        ("df['k'].str.upper().value_counts()", [0], 2),
        ("counts / 3", [1], 2),
    ]
    assert recording.steps[1].operation.receiver.step is recording.steps[0]


def test_a_reordered_column_is_not_taken_for_the_rows_of_its_table():
    recording = record("df.x.sort_values(ascending=False, ignore_index=True).to_frame()")
    assert [step.operation.name for step in recording.steps[1:]] == ["sort_values", "to_frame"]


def test_conversions_have_the_rows_that_lost_their_values():
    recording = record(
        "numbers = pd.to_numeric(df.t, errors='coerce').fillna(0)\ndf['n'] = numbers\n"
        "df['m'] = np.where(df.k.map({'b': 1}) > 0, 1, 0)\n"
    )
    source, assigned = recording.steps
    lost = [(c.name, c.step, c.positions.tolist()) for c in assigned.operation.conversions]
    assert lost == [("to_numeric", source, [1]), ("map", source, [0, 3])]


def test_an_in_place_call_leaves_the_earlier_snapshot_as_it_was():
    recording = record("same = df\nsame.dropna(inplace=True)\ndf.insert(0, 'z', 1)\ndf.x += 1")
    assert [(len(s.table), s.table.x.sum()) for s in recording.steps] == [
        *((4, 10), (3, 7), (3, 7), (3, 10))
    ]
    assert recording.variables["same"] is recording.variables["df"] is recording.steps[-1]


def test_wires_follow_objects_through_containers_and_groupings():
    recording = record(
        "parts = {'top': df.head(1)}\nparts['all'] = df.assign(z=1)\ngroups = df.groupby('k')\n"
        "df = None\npd.concat([*parts.values(), groups.first()])"
    )
    assert [inputs for _, inputs, _ in graph(recording)] == [[0], [0], [0], [1, 2, 3]]
    assert "df" not in recording.variables


def test_a_loop_that_is_not_watched_is_one_node():
    recording = record(
        "parts = []\nfor k, part in df.groupby('k'):\n    global other\n"
        "    parts.append(part.head(1).copy())\npd.concat(parts)"
    )
    source, _missed, first, second, joined = recording.steps
    assert (first.node, first.operation.kind) == (second.node, "loop")
    assert first.inputs == second.inputs == (source,)
    assert joined.inputs == (first, second)


def test_a_call_that_is_not_watched_is_one_node_with_the_tables_that_it_reads_and_changes():
    recording = record(
        "k = df.head(1)\nother = df.head(2)\n"
        "join = lambda table: table.insert(0, 'z', table.k) or table.merge(other).dropna()\n"
        "joined = join(df)"
    )
    source, _, other, _missed, joined, changed = recording.steps
    assert (joined.code, joined.inputs, joined.node) == ("join(df)", (source, other), changed.node)
    assert recording.variables["df"] is changed


def test_a_function_of_pandas_is_recognized_in_pipe():
    source, merged = record("df.pipe(pd.merge, df, on='k')").steps
    assert (merged.operation.name, merged.operation.args) == ("merge", (source, source))


def test_a_change_by_unwatched_code_is_a_step_of_its_own():
    recording = record(
        "class A:\n    df.sort_values('x', ascending=False, inplace=True, ignore_index=True)\n"
        "df.head(1)"
    )
    assert [step.operation.kind for step in recording.steps] == ["function", "unseen", "method"]


def test_a_table_that_is_made_from_another_ones_values_is_no_source():
    assert graph(record("pd.DataFrame(df.values[::-1])"))[0][1] == [0]


def test_arguments_are_copies_and_callables_are_not_kept():
    recording = record(
        "keys = ['k']\nmask = np.array([True, False, True, True])\n"
        "df[mask].sort_values(keys, key=lambda s: s)\nkeys.clear()\nmask[:] = False"
    )
    _, chosen, ordered = recording.steps
    assert chosen.operation.args[0].sum() == 3
    assert ordered.operation.args == (["k"],)
    assert ordered.operation.kwargs == {"key": Opaque("<lambda>", is_callable=True)}


def test_writing_into_a_tables_array_does_not_change_its_snapshot():
    recording = record("df['x'].array[0] = 9")
    assert [step.table.x[0] for step in recording.steps] == [1, 9]


def test_files_are_found_also_in_loops_and_writers():
    recording = record(
        "df.to_csv('a.csv.gz')\nfor name in ['a.csv.gz']:\n    again = pd.read_csv(name)\n"
        "with pd.ExcelWriter('b.xlsx') as book:\n    again.head().to_excel(book)\n"
        "open('other.txt', 'w').close()\ndf.to_csv('c.csv', mode='a')"
    )
    files = [[(Path(f.path).name, f.is_written) for f in step.files] for step in recording.steps]
    written, read, book = ("a.csv.gz", True), ("a.csv.gz", False), ("b.xlsx", True)
    assert files == [[], [written], [read], [], [book], [("c.csv", True)]]
    assert [use.is_appended for use in recording.files] == [False, False, False, True]


def test_the_oldest_snapshots_go_first_and_counts_stay():
    dropped = []

    def prepare(recording):
        recording.max_bytes = 200_000
        recording.on_drop.append(lambda step: dropped.append(len(step.table)))

    recording = record(
        "a = pd.DataFrame({'x': np.arange(10_000)})\nb = a + 1\nc = b + 1\n"
        "huge = pd.DataFrame({'x': np.arange(30_000)})",
        prepare=prepare,
    )
    assert dropped == [4, 10_000]
    assert [step.table is not None for step in recording.steps] == [False, False, True, True, False]
    assert [step.row_count for step in recording.steps] == [4, 10_000, 10_000, 10_000, 30_000]


def test_memory_that_snapshots_share_counts_once():
    recording = record(
        "a = pd.DataFrame({'x': np.arange(10_000)})\n" + "a = a.rename(columns=str.upper)\n" * 5,
        prepare=lambda recording: setattr(recording, "max_bytes", 200_000),
    )
    assert sum(step.table is not None for step in recording.steps) == 7
