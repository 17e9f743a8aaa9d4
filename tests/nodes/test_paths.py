"""Every field of a built-in node that names a file starts at the flow's folder."""

import re

import pytest

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.registry import builtin_packages

PATH_FIELDS = {
    ("backup", "to"): {},
    ("backup", "passphrase_file"): {},
    ("cache", "file"): {},
    ("chat in", "file"): {},
    ("evaluate", "file"): {},
    ("file", "filename"): {"filenameType": "str"},
    ("file in", "filename"): {"filenameType": "str"},
    ("for each", "path"): {"over": "files"},
    ("load", "path"): {},
    ("mcp server", "folder"): {"command": "true"},
    ("notebook", "notebook"): {},
    ("notebook", "output"): {"notebook": "absent.ipynb"},
    ("outbox", "file"): {},
    ("read table", "path"): {},
    ("report", "path"): {},
    ("report", "workbook"): {"workbook": "probe.xlsx"},
    ("retrieve", "file"): {},
    ("send email", "file"): {"to": "a@plant.example"},
    ("sql", "file"): {},
    ("tls-config", "ca"): {},
    ("tls-config", "cert"): {"key": "absent.pem"},
    ("tls-config", "key"): {"cert": __file__},
    ("tls-config", "p12"): {"certType": "pfx"},
    ("vector store", "file"): {},
    ("watch", "files"): {},
    ("write table", "path"): {},
    ("write table", "template"): {"path": "out.xlsx"},
}
"""The fields that name files, each with what else its node needs in order to get to it."""

OTHER_FIELDS = {
    ("agent", "url"), ("ask a person", "url"), ("backup", "exclude"), ("chat in", "page"),
    ("chat in", "api"), ("file", "createDir"), ("file", "filenameType"), ("file", "overwriteFile"),
    ("file in", "filenameType"), ("http in", "upload"), ("langgraph", "url"), ("load", "encoding"),
    ("load", "patterns"), ("notebook", "inputs"), ("notebook", "reuse"),
    ("read table", "file_column"), ("read table", "join_columns"), ("vector store", "prune"),
    ("read table", "keep_types"), ("write table", "partition_by"),
    ("write table", "keep_partitions"), ("write table", "key_columns"),
    ("sandbox", "read"), ("sandbox", "write"), ("python environment", "files"),
    ("watch", "recursive"), ("websocket-client", "path"), ("websocket-listener", "path"),
    ("form", "url"), ("report", "url"), ("read api", "records"), ("read api", "cursor_path"),
    ("read api", "has_more_path"), ("read api", "next_path"), ("read api", "total_path"),
    ("for each", "reuse"), ("read table", "run_in"),
}  # fmt: skip
"""Fields that only sound like it."""


def test_every_field_that_sounds_like_a_path_is_listed():
    fields = {
        (type, name)
        for type, cls in builtin_packages().classes.items()
        for name, info in cls.model_fields.items()
        if re.search(r"(?i)path|file|folder|director", f"{name} {info.title} {info.description}")
    }
    assert fields == PATH_FIELDS.keys() | OTHER_FIELDS, (
        "Add each new field to a list in this file: to PATH_FIELDS if it names a file, which the "
        "node must resolve with `file_locator`, and otherwise to OTHER_FIELDS."
    )


def test_every_path_field_has_a_browse_button():
    classes = builtin_packages().classes
    assert [
        (type, name) for type, name in PATH_FIELDS if name not in classes[type].spec.browse
    ] == []


class Recording(RunFolder):
    def __init__(self, path):
        super().__init__(path)
        self.names = []

    def locate(self, name):
        self.names.append(name)
        return super().locate(name)


@pytest.mark.exhaustive_after(5)
@pytest.mark.asyncio
@pytest.mark.parametrize(("type", "field"), PATH_FIELDS)
async def test_a_path_is_resolved_by_the_flows_folder(type, field, tmp_path, monkeypatch):
    for name in ("flow", "process"):
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / "process")
    folder = Recording(tmp_path / "flow")
    entry = {"id": "n", "type": type, "z": "t", field: "probe.csv", **PATH_FIELDS[type, field]}
    document = FlowDocument([{"id": "t", "type": "tab"}, entry])
    options = RunOptions(services=runtime_services(), folder=folder, observer=lambda event: None)
    run = await start(document, installed(), options)
    if not any(name.startswith("probe") for name in folder.names):
        run.send("n", {"payload": [{"n": 1}]})
        await run.idle()
    await run.stop()
    assert any(name.startswith("probe") for name in folder.names)
    assert list((tmp_path / "process").iterdir()) == []
