"""Which flows can run in two revisions at once, and what these then consist of."""

import pytest

from vgd_kernel.features.deployments.canary import is_shift, side_by_side
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.features.deployments.rollouts.split_plan import STATE_STAYS, plan_split
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.model import installed
from vgd_kernel.toolkit.distribution.placement import Placement

BROKER = {
    "id": "b",
    "type": "mqtt-broker",
    "broker": "hub",
    "clientid": "plant",
    "willTopic": "off",
}


def flow(*more, work=None, source=None):
    return [
        {"id": "t", "type": "tab"},
        BROKER,
        {"id": "in", "type": "mqtt in", "z": "t", "broker": "b", "topic": "a", "wires": [["w"]],
         **(source or {})},
        {"id": "w", "type": "change", "z": "t", "name": "work", "wires": [[]], **(work or {})},
        *({"z": "t", "wires": [], **entry} for entry in more),
    ]  # fmt: skip


def revision(entries, environment=None, **placement):
    return Revision("plant", 1, entries, Placement(**placement), environment or {}, "", 0.0)


def split(new, key="", old=None, pinned=()):
    return plan_split(old or revision(flow()), new, key, installed(), pinned)


def test_a_flow_is_split_behind_its_sources_wherever_they_were_moved_or_wired():
    division = split(
        revision(flow({"id": "c", "type": "catch"}, source={"x": 5, "wires": [["w", "w"]]}))
    )
    assert (division.sources, division.key, division.note) == (("in",), "", "")


@pytest.mark.parametrize(
    ("new", "why"),
    [
        (revision(flow(source={"topic": "b"})), 'the mqtt in node "b (in)" has changed'),
        (
            revision([{**e, "port": 1} if e is BROKER else e for e in flow()]),
            '"a (in)" has changed',
        ),
        (
            revision(flow({"id": "i", "type": "inject"})),
            'the inject node "timestamp (i)" has changed',
        ),
        (revision(flow(), {"A": "1"}), "the environment has changed"),
        (revision(flow(), replicas=2), "the placement has changed"),
        (revision(flow(work={"type": "join"})), 'the join node "work" is stateful'),
        (revision(flow(work={"type": "anomaly"})), 'the anomaly node "work" is stateful'),
        (revision(flow(work={"type": "forecast"})), 'the forecast node "work" is stateful'),
        (revision(flow(work={"type": "function", "func": "flow.get('a')"})), "specify a key"),
        (revision(flow(work={"type": "python", "code": "state['n'] = 1"})), "specify a key"),
        (revision(flow(work={"type": "websocket out"})), "only one revision can have"),
        (revision(flow(work={"type": "ask a person"})), "holds open conversations"),
        (revision(flow(source={"wires": [[]]})), "no wired source"),
    ],
)
def test_a_flow_that_cannot_be_split_says_why(new, why):
    division = split(new)
    assert not division.sources
    assert division.note.startswith("Switched in place: ")
    assert why in division.note


@pytest.mark.parametrize(
    ("code", "needs_consent"),
    [
        ({"code": "store = flow\nstore.set('n', 1)"}, True),
        ({"code": "global_.get('seen').append(1)"}, True),
        ({"code": "count(state)"}, True),
        ({"func": "const {set} = flow; set('n', 1)"}, True),
        ({"func": "global['set']('n', 1)"}, True),
        ({"func": "return msg", "finalize": "context.set('n', 1)"}, True),
        ({"code": "return {'payload': msg['overflow'] + msg['flow_rate']}"}, False),
    ],
)
def test_code_that_names_a_context_needs_consent(code, needs_consent):
    work = {"type": "function" if "func" in code else "python", **code}
    harms = split(revision(flow(work=work)), key="topic").harms()
    assert [harm.consent for harm in harms] == ["discard-context"] * needs_consent


def test_what_belongs_to_one_machine_does_not_run_twice():
    assert '"work" is tied to one machine' in split(revision(flow()), pinned={"main"}).note


def test_a_flow_that_remembers_is_split_by_a_key_and_told_what_that_costs():
    joining = flow(work={"type": "join"})
    assert split(revision(joining), key="topic").note == STATE_STAYS
    placed = revision(joining, partition_key="device")
    assert split(placed, old=placed).key == "device"


@pytest.mark.parametrize("publishes", [False, True])
def test_a_canary_has_no_source_and_never_the_session_of_the_old_revision(publishes):
    new = flow(work={"type": "mqtt out", "broker": "b"} if publishes else {})
    both = side_by_side(cut(flow(), Placement()), cut(new, Placement()), ["in"], 7)
    stable, canary = ({e["id"]: e for e in part.entries} for part in both.partitions)
    (crossing,) = filter(is_shift, both.crossings)
    assert (crossing.origin, crossing.to) == ("main", "canary-7")
    assert stable["in"]["wires"] == [[crossing.id]]
    assert stable[crossing.id]["wires"] == canary[crossing.id]["wires"] == [["w"]]
    assert stable["b"] == BROKER
    assert "in" not in canary
    brokers = [(e["clientid"], e["willTopic"]) for e in canary.values() if e["id"] == "b"]
    assert brokers == [("", "")] * publishes
