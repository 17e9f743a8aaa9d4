"""Stored steps that deleted other partitions and sheets now fail."""

from pathlib import Path

import pytest
from stored_formats import since

from vgd_kernel import Flow
from vgd_kernel.model.errors import RunFailedError


@since(7)
def test_a_stored_write_removes_no_partition(stored):
    with pytest.raises(RunFailedError, match="remove_partitions=True"):
        Flow.load("defaults/partitions/case.flow.json").run(wait=True)
    assert Path("defaults/partitions/lake/day=a/part-0.parquet").exists()


@since(7)
@pytest.mark.parametrize(
    ("step", "name"), [("template", "month"), ("single", "single"), ("report", "report")]
)
def test_a_stored_write_deletes_no_sheet(stored, step, name):
    workbook = Path(f"defaults/other-sheets/{name}.xlsx")
    before = workbook.read_bytes()
    with pytest.raises(RunFailedError, match='"Notes"'):
        Flow.load("defaults/other-sheets/case.flow.json")[step].output()
    assert workbook.read_bytes() == before
