"""A step that knows that its result would be wrong fails, and its advice works."""

import pandas as pd
import pytest

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.pandas_helpers.refusals import refuse_cells
from vgd_kernel.features.tables.refusal import RefusalError


def test_a_reader_names_the_file_and_keeps_the_rows_and_remedies(tmp_path):
    (tmp_path / "a.jsonl").write_text('{"n": 1}\nbroken\n{"n": 2}\n')
    with pytest.raises(
        RefusalError, match=r'^a\.jsonl: Line 2 .* set on_misfit="warn"\.$'
    ) as error:
        read_table(str(tmp_path / "a.jsonl"), Options(is_strict=True))
    assert error.value.rows.table.to_dict() == {"line": {1: "broken"}}
    assert [remedy.fields for remedy in error.value.remedies] == [{"onMisfit": "warn"}]


def test_a_script_names_the_refused_cells():
    cells = pd.Series(["1", "x"], name="n")
    with pytest.raises(ValueError, match=r"^Column 'n' has words: 'x' at index 1\. Fix it\.$"):
        refuse_cells(cells, cells == "x", "words", "Fix it.")
