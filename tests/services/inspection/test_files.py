"""A canvas browses, names and uploads files, relative to the folder of its flow."""

import base64

import pytest

from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.files import MAX_UPLOAD_BYTES, FlowFiles
from vgd_kernel.toolkit.runtime.folders import FlowFolder


@pytest.fixture
def files(tmp_path):
    for name in ("flows/a.csv", "flows/.hidden", "flows/sub/b.csv", "data/c.csv"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("old")
    return FlowFiles(lambda: {FlowFolder: RunFolder(tmp_path / "flows")})


def paths(listing):
    return listing["folder"], listing["parent"], [entry["path"] for entry in listing["entries"]]


def test_a_listing_starts_where_the_value_of_the_field_points(files):
    for value in ("", "missing/x.csv", "https://example.org/x.csv"):
        assert paths(files.list_folder(value)) == (".", "..", ["sub", "a.csv"])
    assert paths(files.list_folder("sub/*.csv")) == ("sub", ".", ["sub/b.csv"])
    assert paths(files.list_folder("../data")) == ("../data", "..", ["../data/c.csv"])
    assert paths(files.list_folder(".."))[2] == ["../data", "."]
    assert paths(files.list_folder(search="A."))[2] == ["a.csv"]
    assert paths(files.list_folder(beside="sub/n.ipynb"))[2] == ["b.csv"]


def test_a_file_of_the_file_browser_is_named_from_the_flows_folder(files, tmp_path):
    assert files.locate(str(tmp_path), "flows/sub/b.csv") == "sub/b.csv"
    assert files.locate(str(tmp_path), "RTC:data/c.csv") == "../data/c.csv"
    with pytest.raises(FlowError, match=r"cannot find gone\.csv"):
        files.locate(str(tmp_path), "gone.csv")


def test_an_upload_never_replaces_a_file(files, tmp_path):
    def upload(name, data):
        assert files.upload("id", name, len(data), 0, base64.b64encode(data[:1])) is None
        return files.upload("id", name, len(data), 1, base64.b64encode(data[1:]))

    names = [upload("a.csv", data) for data in (b"new", b"old", b"new", b"newer")]
    assert names == ["a-2.csv", "a.csv", "a-2.csv", "a-3.csv"]
    assert upload("../d.csv", b"new") == "d.csv"
    stored = {file.name: file.read_text() for file in (tmp_path / "flows").glob("*.csv")}
    assert stored == {"a.csv": "old", "a-2.csv": "new", "a-3.csv": "newer", "d.csv": "new"}
    with pytest.raises(FlowError, match="was interrupted"):
        files.upload("other", "e.csv", 9, 3, "")
    with pytest.raises(FlowError, match="larger than 1 GiB"):
        files.upload("other", "e.csv", MAX_UPLOAD_BYTES + 1, 0, "")
