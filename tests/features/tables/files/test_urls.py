"""Nodes that cannot write to a URL say so, and create no folder for it."""

from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.model.errors import VgdError


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("method", "fields"),
    [
        ("file", {"filename": "s3://lake/a.txt"}),
        ("sql", {"file": "s3://lake/a.db"}),
        ("outbox", {"file": "s3://lake/a.db"}),
        ("report", {"path": "ftp://127.0.0.1/a"}),
        ("write_table", {"path": "ftp://127.0.0.1/a", "partition_by": "n"}),
    ],
)
def test_a_url_is_refused(method, fields, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("in.csv").write_text("n,m\n1,2\n")
    flow = Flow()
    getattr(flow.read_table("in.csv"), method)(**fields)
    with pytest.raises(VgdError, match=r"cannot use a URL|Writing to ftp:// is not supported"):
        flow.run(wait=True)
    assert not list(Path().glob("*:"))
