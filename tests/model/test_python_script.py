import json
from pathlib import Path

import pytest

from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.python_script import python_script
from vgd_kernel.notebook.flow import Flow

CASES = sorted((Path(__file__).parents[1] / "nodered" / "cases").glob("*.json"))


def built(script: str) -> Flow:
    names: dict[str, Flow] = {}
    exec(compile(script, "script", "exec"), names)
    return names["flow"]


def test_the_script_reads_as_a_person_would_write_it():
    document = FlowDocument(
        [
            {"id": "t", "type": "tab", "label": "Main"},
            {"id": "a", "type": "switch", "z": "t", "name": "Is it?", "wires": [["b"], ["b"]]},
            {"id": "b", "type": "function", "z": "t", "func": "let a;\nreturn a;", "wires": [[]]},
        ]
    )
    assert python_script(document, "small").splitlines() == [
        '"""The flow small, as Python."""',
        "",
        "from vgd_kernel import Flow",
        "",
        "flow = Flow('small')",
        "main = flow.place('tab', id='t', label='Main')",
        "is_it = flow.place('switch', id='a', z='t', name='Is it?', wires=[[], []])",
        "function = flow.place(",
        "    'function',",
        "    id='b',",
        "    z='t',",
        '    func="""let a;',
        'return a;""",',
        "    wires=[[]],",
        ")",
        "",
        "is_it >> function",
        "is_it[1] >> function",
    ]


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
