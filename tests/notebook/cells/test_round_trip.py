"""Every built-in node type makes the round trip from its form to code and back."""

import pytest
from notebook_driver import Notebook

from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.builder.parameters import hints_of

START = 'from vgd_kernel import Flow\n\nflow = Flow("x")\nflow'
FEW = ["inject", "change", "switch", "filter rows", "plot", "mqtt-broker", "python"]


def filled(row, column):
    """Fill in a table form's row, because the code omits empty rows and writes default names."""
    if not isinstance(row, dict):
        return row
    choices = {"column": column, "columns": [column], "name": f"{column}_total"}
    return {key: choices.get(key, value) for key, value in row.items()}


def other_values(schema, value, definitions):
    """Yield values that a form could give a field instead."""
    if "enum" in schema:
        yield from (each for each in schema["enum"] if each != value)
    elif isinstance(value, bool):
        yield not value
    elif isinstance(value, int | float):
        yield value + 1
    elif isinstance(value, str):
        yield from ("7", "größe")
    elif isinstance(value, list) and value:
        yield [*(filled(row, "a") for row in value), filled(value[0], "b")]
    elif item := definitions.get(schema.get("items", {}).get("$ref", "").rpartition("/")[2]):
        row = {key: each.get("default", "") or "a" for key, each in item["properties"].items()}
        if "column" in row:
            row.pop("expression", None)  # a form offers one of them, and the code keeps that one
        yield [row]


def round_trip(monkeypatch, type):
    book, cls = Notebook(monkeypatch, START), installed().get(type)
    code = book.draw(lambda c: c.add(type, "node"))
    assert not any(each in code for each in ("raw=", "omit=", ".place(")), code
    id = book.canvas().id("node")
    form = cls.model_json_schema(by_alias=True)
    for key, schema in form["properties"].items():
        for value in other_values(schema, book.flow.entry(id).get(key), form.get("$defs", {})):
            canvas = book.canvas()
            canvas.set(id, **{key: without_hidden_cells(cls, key, value)})
            try:
                cls.parse(canvas.entry(id))
            except FlowError:
                continue  # the form rejects it too
            book.apply(canvas)
            shown, typed = (cls.parse(each.entry(id)).to_raw() for each in (book.flow, canvas))
            hidden = hidden_fields(cls, typed)
            assert {k: v for k, v in shown.items() if k not in hidden} == {
                k: v for k, v in typed.items() if k not in hidden
            }
            break
    statements = book.code.count("\nflow.") + book.code.count("\nflow[")
    assert statements == 1, book.code


def without_hidden_cells(cls, key, value):
    """Return a list's rows without the fields that their form hides, which the code drops."""
    if not isinstance(value, list):
        return value

    def is_shown(row, name):
        modes = cls.spec.form.get(f"{key}.{name}", {}).get("when", {})
        return all(row[mode] in values for mode, values in modes.items() if mode in row)

    return [
        {name: cell for name, cell in row.items() if is_shown(row, name)}
        if isinstance(row, dict)
        else row
        for row in value
    ]


def hidden_fields(cls, entry):
    """Return the fields that the form does not show in the node's mode."""
    return {
        info.alias or name
        for name, info in cls.model_fields.items()
        for mode, values in hints_of(cls, name).get("when", {}).items()
        if entry.get(mode) not in values
    }


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("type", FEW)
def test_a_form_becomes_one_call_that_gives_the_same_form(monkeypatch, type):
    round_trip(monkeypatch, type)


@pytest.mark.long
@pytest.mark.parametrize("part", range(4))
def test_every_built_in_type(monkeypatch, part):
    for type in sorted(installed().shown)[part::4]:
        round_trip(monkeypatch, type)
