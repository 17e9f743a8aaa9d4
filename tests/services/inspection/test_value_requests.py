"""Questions about values that are shown in part."""

import json

import pandas as pd
import plotly.graph_objects as go
import pytest

from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.value_requests import value_questions

PNG = bytes.fromhex("89504e470d0a1a0a") + b"rest"


@pytest.fixture
def values():
    return ValueCache()


@pytest.fixture
def ask(values):
    table = value_questions(values)
    return lambda question, *args, **named: table[question](*args, **named)


def test_items_of_a_long_list_come_by_the_page(values, ask):
    ref = values.keep({"msg": {"payload": list(range(1000))}})
    page = ask("value.get", ref, ["msg", "payload"], start=200, count=3)
    assert page == {"$vgd": "array", "start": [200, 201, 202], "size": 1000, "from": 200}


def test_keys_of_a_large_object_and_the_rest_of_a_text_come_likewise(values, ask):
    ref = values.keep({str(n): n for n in range(300)} | {"text": "ab" * 1000})
    page = ask("value.get", ref, start=299)
    assert page["start"]["299"] == 299
    assert page["size"] == 301
    assert ask("value.get", ref, ["text"], start=1998)["start"] == "ab"


def test_rows_of_a_table_come_by_the_page(values, ask):
    ref = values.keep(pd.DataFrame({"n": range(500)}))
    page = ask("value.get", ref, start=490, count=100)
    assert page["start"] == [[n] for n in range(490, 500)]
    assert (page["rows"], page["columns"]) == (500, ["n"])


def test_a_whole_value_is_copied_as_json(values, ask):
    ref = values.keep({"msg": {"a": list(range(500))}})
    assert json.loads(ask("value.text", ref, ["msg"])) == {"a": list(range(500))}
    assert ask("value.text", values.keep("plain")) == "plain"


def test_pictures_come_as_a_mime_bundle(values, ask):
    assert ask("value.bundle", values.keep(PNG)) == {"image/png": "iVBORw0KGgpyZXN0"}
    figure = go.Figure(data=[go.Scatter(y=[1, 2])])
    assert "application/vnd.plotly.v1+json" in ask("value.bundle", values.keep(figure))
    with pytest.raises(FlowError, match="not an image"):
        ask("value.bundle", values.keep(b"text"))


def test_a_value_without_parts_is_refused(values, ask):
    with pytest.raises(FlowError, match="A int cannot be expanded"):
        ask("value.get", values.keep(5))
