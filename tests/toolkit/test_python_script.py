import contextlib
import json
import random
from pathlib import Path
from typing import Any

import pytest

from vgd_kernel.model import installed
from vgd_kernel.model.document.layout import FIRST_X, FIRST_Y
from vgd_kernel.model.document.wiring import inputs_of
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.node import config_references
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.toolkit.convert.python_script import python_script

pytestmark = pytest.mark.exhaustive

CASES = sorted((Path(__file__).parents[1] / "nodered" / "cases").glob("*.json"))


def built(script: str) -> Flow:
    names: dict[str, Flow] = {}
    exec(compile(script, "script", "exec"), names)
    return names["flow"]


SCRIPT = '''"""The flow sales, as Python."""

from datetime import timedelta

from vgd_kernel import Flow, col, msg

flow = Flow("sales")
(
    flow.read_table("sales.csv")
    .filter_rows(col("units") > 40)
    .add_column(revenue=col("units") * col("price"))
    .group_rows("region", revenue=col("revenue").sum())
    .plot("bar", x="region", y="revenue")
)
mqtt_broker = flow.mqtt_broker("localhost")
switch = flow.mqtt_in("plant/+/temp", broker=mqtt_broker).switch(msg.payload > 80, otherwise=True)
out = switch.change(topic="alarm").debug(name="out")
delay = switch[1].delay(timedelta(minutes=2))

delay >> out
'''


def test_the_script_reads_as_a_person_would_write_it():
    assert python_script(built(SCRIPT), "sales") == SCRIPT


def _values(schema: dict, definitions: dict, chance: random.Random) -> Any:
    """Return a value for a field, as its JSON Schema describes it."""
    if "$ref" in schema:
        schema = definitions[schema["$ref"].rpartition("/")[2]]
    if "anyOf" in schema:
        return _values(chance.choice(schema["anyOf"]), definitions, chance)
    if "enum" in schema:
        return chance.choice(schema["enum"])
    match schema.get("type"):
        case "boolean":
            return chance.random() < 0.5
        case "integer" | "number":
            return chance.choice([0, 1, 2, 30, 1.5 if schema["type"] == "number" else 7])
        case "array":
            return [
                _values(schema["items"], definitions, chance) for _ in range(chance.randrange(3))
            ]
        case "object" if "properties" in schema:
            fields = schema["properties"].items()
            return {k: _values(v, definitions, chance) for k, v in fields if chance.random() < 0.8}
        case "object":
            return {chance.choice(TEXTS): chance.choice(TEXTS)}
    return chance.choice(TEXTS)


TEXTS = [
    "", "5", "1.50", "payload", "a.b[0]", "msg", "num", "str", "json", "flow", "jsonata", "name",
    "${X}", 'it\'s "so"', "two\nlines\\", "a > 1", "`a b` + -2", "ünï", "class", "a, b", "true",
]  # fmt: skip


def _random_node(type: str, id: str, chance: random.Random) -> dict:
    """Return a valid entry in which many fields are changed, and a few missing or unknown."""
    cls = installed().get(type)
    schema = cls.model_json_schema(by_alias=True)
    entry = cls.parse({"id": id}).to_raw() | {"id": id, "type": type}
    for key, field in schema["properties"].items():
        if chance.random() < 0.4:
            changed = entry | {key: _values(field, schema.get("$defs", {}), chance)}
            with contextlib.suppress(NodeConfigError):
                cls.parse(changed)
                entry = changed
    if chance.random() < 0.2:
        entry = {key: value for key, value in entry.items() if key != "name"} | {"d": True}
    if not cls.spec.config:
        entry |= {"z": "t", "x": chance.choice([FIRST_X, 333]), "y": FIRST_Y}
        entry["wires"] = [[] for _ in range(cls.spec.count_outputs(entry))]
    return entry


@pytest.mark.parametrize(
    "seed", [0, 1, *(pytest.param(n, marks=pytest.mark.long) for n in range(2, 30))]
)
def test_flow_to_code_to_flow_gives_the_same_document_for_every_node_type(seed):
    chance, types = random.Random(seed), installed().shown
    nodes = [_random_node(type, f"n{n}", chance) for n, type in enumerate(types)]
    chance.shuffle(nodes)
    receivers = [
        entry["id"] for entry in nodes if types[entry["type"]].spec.inputs and "x" in entry
    ]
    for entry in nodes:
        for port in entry.get("wires", ()):
            port += chance.sample(receivers, chance.randrange(3))
        for key, type, _ in config_references(types[entry["type"]]):
            if chance.random() < 0.5:
                reference = {key: next(each["id"] for each in nodes if each["type"] == type)}
                with contextlib.suppress(NodeConfigError):  # it may need another field
                    types[entry["type"]].parse(entry | reference)
                    entry |= reference
    by_id = {entry["id"]: entry for entry in nodes}
    for entry in nodes:  # as drawing the wires does
        if entry["type"] == "append tables" and len(order := inputs_of(entry["id"], by_id)) > 1:
            entry["order"] = order
    document = FlowDocument([{"id": "t", "type": "tab", "label": "Main"}, *nodes])
    script = python_script(document)
    assert built(script).to_json() == document.to_json()
    assert script.count("flow.place(") == 1  # the tab; each node is made by its method


@pytest.mark.parametrize(
    "fields",
    [
        {"as": 1, "class": 2, "a-b": 3, "self": 4, "flow": 5},
        {"wires": [["gone", "a"]]},
        {"wires": [["a", "a"]]},
        {"wires": "none"},
        {"wires": [["a"], []]},
        {"name": "for"},
        {"name": "7 up"},
        {"name": "Flow", "label": ""},
        {"func": 'quotes """ inside\n'},
        {"func": "a\\n\nb"},
        {"func": 'ends with "\nquote"'},
        {"func": "\r\ntab\t\u2028\x00\n"},
        {"value": [None, True, 1.5, {"deep": [10**20]}]},
    ],
)
def test_running_it_gives_the_same_document(fields):
    document = FlowDocument(
        [
            {"id": "a", "type": "debug"},
            {"id": "b", "type": "debug", **fields},
            {"id": "c", "type": "debug", "name": "debug_2"},
            {"id": "d", "type": "debug"},
        ]
    )
    flow = built(python_script(document, "a 'name'"))
    assert flow.to_json() == document.to_json()
    assert flow.name == "a 'name'"


@pytest.mark.parametrize("path", CASES[:60], ids=lambda path: path.stem)
def test_flows_of_the_conformance_corpus_come_back(path):
    data = json.loads(path.read_text("utf-8"))
    document = FlowDocument(data["flow"] if isinstance(data, dict) else data)
    assert built(python_script(document)).to_json() == document.to_json()
