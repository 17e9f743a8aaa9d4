import json
from typing import Any

import pytest

from vgd_kernel.features.nodered.runtime.entries import read_entries
from vgd_kernel.model.errors import FlowSyntaxError


def text_of(*entries: dict[str, Any]) -> bytes:
    return json.dumps(entries).encode()


FIRST = {"id": "a", "type": "debug", "z": "t", "active": True}
SECOND = {"id": "b", "type": "debug", "z": "t", "wires": [[]]}


@pytest.mark.parametrize(
    "body", [b"[{]", b"nonsense", b'[{"id": "a", "type": "b\xff"}]', b"[" * 9999]
)
def test_what_is_no_json_is_refused(body):
    with pytest.raises(FlowSyntaxError):
        read_entries(body, "the file")


def test_entries_of_a_file_share_what_is_equal():
    text = text_of({**FIRST, "rules": [{"t": "set"}]}, {**SECOND, "rules": [{"t": "set"}]})
    first, second = read_entries(text, "the file")
    assert [first, second] == json.loads(text)
    assert first["rules"] is second["rules"]
    assert first["z"] is second["z"]


@pytest.mark.parametrize("text", [b'{"flows": []}', b"[]", b'[{"id": "\\ud800"}]', b"[1e999]"])
def test_other_texts_are_read_as_any_json(text):
    assert read_entries(text, "the file") == json.loads(text)
