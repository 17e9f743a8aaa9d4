"""The same cases as `tests/web/model/fileStyle.test.ts`."""

import json
from pathlib import Path

import pytest

from vgd_kernel.model.document.file_style import FileStyle

CASES = json.loads(
    (Path(__file__).parents[1] / "web/fixtures/fileStyle.json").read_text(encoding="utf-8")
)


@pytest.mark.parametrize("case", CASES, ids=[case["name"] for case in CASES])
def test_a_changed_flow_is_written_in_the_style_of_its_file(case):
    assert FileStyle(case["source"]).write(case["entries"]) == case["text"]
