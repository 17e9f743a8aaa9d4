"""An argument that a node's mode ignores selects another mode, is refused, or gets a warning."""

import pytest

from vgd_kernel import Flow, col
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.checks.validation import check
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.field_modes import layout_of
from vgd_kernel.toolkit.builder.signatures import signature_of

TYPES = installed().classes

USED_IN_EVERY_MODE = {
    "agent": "token", "ask a person": "token password",
    "chat in": "key", "chat model": "key headers",
    "form": "password", "http proxy": "username password", "http request": "user password",
    "influxdb": "username password token", "langgraph": "token", "libp2p-peer": "private_key",
    "mqtt-broker": "user password", "notify": "url", "offer": "key",
    "read api": "token user password", "read table": "s3_key_id s3_secret token",
    "report": "password s3_key_id s3_secret",
    "send email": "user password", "tls-config": "passphrase", "write table": "s3_key_id s3_secret",
}  # fmt: skip
"""A new credential belongs here or in its type's ``credential_modes``."""

REQUIRED = {
    "a2a agent": {"url": "http://localhost/"},
    "endpoint": {"address": "http://localhost/"},
    "mcp server": {"url": "http://localhost/"},
    "chat model": {"model": "m"},
    "predict": {"model": "m"},
}


def values_for(schema):
    return schema.get("enum", ["a", 7, True, ["a"]])


@pytest.mark.exhaustive
@pytest.mark.parametrize("type", TYPES)
def test_no_argument_is_ignored_silently(type):
    cls = TYPES[type]
    signature, layout = signature_of(cls), layout_of(cls)
    schemas = cls.model_json_schema()["properties"]
    credential_modes = getattr(cls, "credential_modes", {})
    classified = {*credential_modes, *USED_IN_EVERY_MODE.get(type, "").split()}
    assert classified == set(getattr(cls, "credential_fields", ()))
    defaults = {key: schema.get("default") for key, schema in schemas.items()}
    names = {(each.keys or [name])[0]: name for name, each in signature.parameters.items()}

    def built_entries(key, mode):
        choices = values_for(schemas[mode]) if mode in names else ()
        for chosen in ({}, *({names[mode]: choice} for choice in choices)):
            for value in values_for(schemas.get(key, {})):
                try:
                    arguments = {**REQUIRED.get(type, {}), names[key]: value, **chosen}
                    yield {
                        "id": "n",
                        "type": type,
                        **signature.stored(signature.bind((), arguments)),
                    }
                except FlowError:
                    continue

    for key, condition in {**layout.conditions, **credential_modes}.items():
        for mode, allowed in condition.items() if key in names else ():
            entries = list(built_entries(key, mode))
            assert entries or key not in credential_modes, "add its required fields to REQUIRED"
            for entry in entries:
                values = defaults | entry  # a field that was added later is stored only if used
                if key in credential_modes or layout.is_written(key, values[key]):
                    problems = check(FlowDocument([entry]), installed())
                    is_reported = any(p.field == key and "no effect" in p.seen for p in problems)
                    assert is_reported == (values[mode] not in allowed), entry


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("method", "arguments", "field"),
    [
        ("add_column", {"name": "x"}, "left"),
        ("add_column", {"column": "x"}, "left"),
        ("add_column", {"left": "a"}, "right"),
        ("add_column", {"name": col.lit("x")}, None),
        ("add_column", {"left": "a", "number": "2"}, None),
        ("dates_and_texts", {"action": "upper"}, "column"),
        ("pivot_table", {"rows": "a", "values": "b"}, "column"),
        ("pivot_table", {"action": "unpivot", "rows": "a"}, None),
        ("resample", {"period": "week"}, "column"),
        ("select_columns", {"action": "drop"}, "columns"),
        ("select_columns", {"renames": {"a": "c"}}, None),
        ("sort_rows", {"name": "b"}, "by"),
        ("sort_rows", {"limit": 1}, None),
        ("window", {"function": "running sum", "by": "a"}, "column"),
        ("window", {"function": "rank", "order": "a"}, None),
    ],
)
def test_a_step_whose_settings_change_nothing_gets_a_warning(method, arguments, field):
    flow = Flow()
    add_step = getattr(flow.read_table("a.csv"), method)
    step, placeholder = add_step(**arguments), add_step()
    problems = [(each.node, each.field, each.severity) for each in flow.check()]
    assert problems == ([(step.id, field, "warning")] if field else [])

    def passes_table_on(node):
        entry, rows = flow.entry(node.id), [{"a": 2, "b": 4}, {"a": 1, "b": 3}]
        return TYPES[entry["type"]].parse(entry).apply(rows)[0].to_dict("records") == rows

    assert passes_table_on(placeholder)
    assert passes_table_on(step) == bool(field)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("path", "fields"), [("a.csv", ["sheet"]), ("a.xlsx", ["separator"]), ("${FILE}", [])]
)
def test_the_extension_of_a_written_file_is_a_mode(path, fields):
    flow = Flow()
    flow.read_table("in.csv").write_table(path, sheet="North", separator=";")
    assert [each.field for each in flow.check()] == fields


@pytest.mark.exhaustive
def test_output_prints_the_warnings_of_the_steps_that_it_runs(caplog):
    flow = Flow()
    rows = flow.inject([{"a": 1}])
    rows.sort_rows(name="other")
    assert list(rows.sort_rows(name="x").output().columns) == ["a"]
    (warning,) = caplog.messages
    assert 'node "x"' in warning
    assert "passes its table on unchanged" in warning
