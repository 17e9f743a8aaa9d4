"""Code that was not watched says so."""

from pathlib import Path

import pytest

import vgd_kernel as vgd
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.usefixtures("in_empty_folder")

START = 'import pandas as pd\ndf = pd.DataFrame({"k": ["a", "b", None], "t": ["1", "?", "3"]})\n'


def watch(code):
    Path("script.py").write_text(START + code)
    return vgd.watch("script.py")


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("code", "line", "function"),
    [
        ("count = (lambda: len(df.merge(df)))()", 3, "<lambda>"),
        (
            "class A:\n  @property\n  def n(self):\n    return df.groupby('k').ngroups\nA().n",
            6,
            "A.n",
        ),
        (
            "import threading\ndef work():\n  pd.to_numeric(df.t, errors='coerce')\n"
            "thread = threading.Thread(target=work)\nthread.start()\nthread.join()",
            5,
            "work",
        ),
        ("if len(df.join(df.add_suffix('2'))):\n  pass", 3, ""),
        ("sum(len(pd.merge(df, df)) for _ in range(3))", 3, "<genexpr>"),
        ("df.assign(n=lambda d: d.k.map({'a': 1}))", 3, "<lambda>"),
    ],
)
def test_an_operation_out_of_sight_is_not_checked_at_its_line(code, line, function):
    seen = watch(code)
    (finding,) = seen.findings().itertuples()
    assert (finding.kind, finding.file) == ("not checked", "script.py")
    assert (finding.line, finding.function) == (line, function)
    with pytest.raises(FlowError, match="ran in code that was not watched"):
        seen[finding.step].output()


def test_what_is_recorded_or_cannot_have_lost_a_value_is_not_reported():
    seen = watch(
        "df = df.dropna().assign(n=lambda d: d.t.map(len))\n"
        "print(df.merge(df).pivot_table('n', 'k'), df.groupby('k').size())\n"
        "try:\n  df.merge(df, on='nothing')\nexcept KeyError:\n  pass"
    )
    assert seen.findings().empty


def test_a_script_without_a_pandas_step_does_not_pass_as_checked():
    Path("other.py").write_text("print(sum([1, 2]))")
    assert vgd.watch("other.py").findings()["kind"].tolist() == ["not checked"]


def test_an_unwatched_call_that_keeps_the_rows_gives_the_true_reason():
    (text,) = watch("out = (lambda d: d.assign(z=1))(df)").findings()["text"]
    assert text.endswith("because the inside of its function was not watched.")
