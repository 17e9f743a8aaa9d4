"""Problems of a flow that is split into partitions."""

import pytest

EDGE = {"placement": {"labels": {"site": "plant"}}}
TAB = {"id": "t", "type": "tab"}


def function(id, code, **fields):
    return {"id": id, "type": "function", "z": "t", "func": code, "wires": [[]], **fields}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "other",
    [
        function("b", "flow.set('n', 1); return msg;"),
        {"id": "b", "type": "change", "rules": [{"t": "set", "p": "n", "pt": "flow"}]},
        {"id": "b", "type": "template", "template": "{{flow.n}}"},
        {"id": "b", "type": "change", "rules": [{"to": "$flowContext('n')", "tot": "jsonata"}]},
    ],
)
def test_a_context_that_is_used_on_both_sides_is_told(findings, other):
    other = {**other, "z": "t", "wires": [[]], "vgd": EDGE}
    ((node, field, severity, seen),) = findings(
        "cut", TAB, function("a", "msg.payload = flow.get('n'); return msg;"), other
    )
    assert (node, field, severity) == ("a", "vgd.placement", "warning")
    assert "The flow context" in seen
    assert '"site=plant" (node b)' in seen


def test_a_context_of_one_partition_is_no_finding(findings):
    user = function("a", "flow.get('n')")
    assert findings("cut", TAB, user, function("b", "return msg", vgd=EDGE)) == []
    assert findings("cut", TAB, user, function("b", "flow.get('n')")) == []


def test_a_call_by_name_reaches_its_own_partition_only(findings):
    call = {"id": "c", "type": "link call", "linkType": "dynamic", "z": "t", "wires": [[]]}
    ((node, field, _, seen),) = findings("cut", TAB, call, function("b", "", vgd=EDGE))
    assert (node, field) == ("c", "links")
    assert "A dynamic link call" in seen
