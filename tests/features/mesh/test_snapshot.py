"""How pictures are drawn, compared, kept and shown."""

import contextlib
import json
import subprocess
import sys
from datetime import datetime, timedelta
from types import SimpleNamespace

import msgspec
import pytest
from mesh.pictures import plant

import vgd_kernel
from vgd_kernel.cli.main import main
from vgd_kernel.features.mesh import history
from vgd_kernel.features.mesh.builder import Report, SnapshotBuilder
from vgd_kernel.features.mesh.formatting import seconds_of
from vgd_kernel.features.mesh.history import RETENTION_S, History
from vgd_kernel.features.mesh.snapshot import Machine, MeshSnapshot, PlacedPart, changes
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.settings import read_settings

PART = PlacedPart("ovens", "ovens", "running", 5.0)
A, B = (Machine(f"worker/{name}", name, "worker", gossip="alive", parts=(PART,)) for name in "ab")


def drawn(before, time, *machines, unlinked=(), reports=None):
    drawing = SnapshotBuilder(before, time)
    for machine in machines:
        drawing.add(machine)
    for machine in unlinked:
        drawing.add_unlinked(machine)
    drawing.add_missing()
    reports = {id: msgspec.convert(report, Report) for id, report in (reports or {}).items()}
    for id, report in reports.items():
        drawing.add_report(id, report, {"key-a": A.id, "key-b": B.id}, {"key-a": 1, "key-b": 2})
    drawing.add_peers(reports)
    return drawing.finish((), has_gossip=True)


@pytest.mark.parametrize(
    ("gossip", "text", "stays_s"),
    [
        ("dead", "b is apart: no member can reach it", RETENTION_S),
        ("alive", "b is apart: other members can reach it, but the server has no link to it", None),
        ("left", "b left", 300),
    ],
)
def test_a_machine_without_a_link_stays_for_a_while_and_the_gossip_says_why(gossip, text, stays_s):
    before = drawn(MeshSnapshot(0), 1, A, B)
    member = Machine(B.id, "b", "worker", gossip=gossip)
    after = drawn(before, 2, A, unlinked=[member])
    assert next(changes(before, after))[1] == text
    assert after.machines[1].since == 2
    assert list(changes(after, drawn(after, 3, A, unlinked=[member]))) == []
    assert ("info", "b is back") in changes(after, drawn(after, 3, A, B))
    if stays_s:
        assert [m.name for m in drawn(after, 2 + stays_s, A, unlinked=[member]).machines] == ["a"]


def test_probes_and_wires_of_both_ways_become_one_link():
    probe = {"name": "b", "role": "worker", "latency_s": 0.004, "loss": 0.1, "via": ""}
    wire = {"delivered": 0, "is_up": True}
    reports = {
        A.id: {"neighbours": [probe], "wires": [{**wire, "key": "key-b", "via": "c"}]},
        B.id: {"wires": [{**wire, "key": "key-a", "via": ""}, {**wire, "key": "gone", "via": ""}]},
    }
    before = drawn(MeshSnapshot(0), 1, A, B)
    after = drawn(before, 2, A, B, reports=reports)
    (link,) = after.links
    assert (link.kind, link.via, link.latency_s, link.loss, link.rate) == (
        "wire",
        "c",
        0.004,
        0.1,
        3,
    )
    assert list(changes(before, after)) == [("warning", "a and b are connected through c")]


def test_libp2p_peers_stand_beside_their_worker_and_our_own_are_that_worker():
    connections = [{"peer": "browser", "transport": "webrtc", "latency_ms": 20}, {"peer": "on-b"}]
    reports = {
        A.id: {"libp2p": [{"id": "on-a", "connections": connections}]},
        B.id: {"libp2p": [{"id": "on-b", "connections": [{"peer": "on-a"}]}]},
    }
    picture = drawn(MeshSnapshot(0), 1, A, B, reports=reports)
    assert [machine.id for machine in picture.machines] == [A.id, B.id, "peer/browser"]
    assert sorted(link.latency_s or 0 for link in picture.links) == [0, 0.02]


def test_the_history_keeps_a_day_and_no_more_than_its_limit(tmp_path, monkeypatch):
    book = History(tmp_path / "mesh.sqlite")
    assert (book.at(1e12), book.timeline()) == (None, {"since": None, "events": []})
    for time in (10, 20, 15 + RETENTION_S):
        book.add(plant(4, time), [("info", f"at {time:.0f}")])
    assert (book.at(19), book.at(21)) == (None, plant(4, 20))
    assert [event["text"] for event in book.timeline()["events"]] == ["at 86415", "at 20"]
    monkeypatch.setattr(history, "MAX_BYTES", 1000)
    book.add(plant(4, 16 + RETENTION_S), [])
    assert book.timeline()["since"] > 20


def test_times_are_read_as_people_write_them():
    now = datetime(2026, 3, 10, 12, 0).astimezone()
    for moment, ago_s in (
        ("10m", 600),
        ("1.5 H ago", 5400),
        (timedelta(minutes=-1), 60),
        ("9:30", 9000),
        ("13:00", 23 * 3600),
        ("2026-03-10 11:00", 3600),
        (now, 0),
        (now.timestamp() - 5, 5),
    ):
        assert now.timestamp() - seconds_of(moment, now.timestamp()) == ago_s
    for wrong in ("", "noon", "25:00", "10", "nan"):
        with pytest.raises(FlowError, match="Use a duration ago"):
            seconds_of(wrong, now.timestamp())


def client_of(picture):
    return SimpleNamespace(mesh=lambda at_s: json.loads(msgspec.json.encode(picture)))


def test_the_command_prints_machines_and_links_or_json(monkeypatch, capsys):
    client = contextlib.nullcontext(client_of(plant(200, 1.0)))
    monkeypatch.setattr("vgd_kernel.features.mesh.cli.mesh.server", lambda: client)
    assert main(["mesh"]) == 0
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert lines[0].endswith(
        "hub is the leader, 1 server, 200 workers, 1 libp2p peer, 1 apart, 1 relayed"
    )
    assert lines[-2] == "edge-1 edge-2 wire via edge-3 4.2 ms 5% 240.0/s"
    assert main(["mesh", "--json"]) == 0
    assert len(json.loads(capsys.readouterr().out)["machines"]) == 202


def test_the_figure_has_every_machine_and_names_stay_text(monkeypatch):
    picture = plant(4, 1.0)
    odd = Machine("peer/x", "<b>x</b>", "peer")
    picture = msgspec.structs.replace(picture, machines=(*picture.machines, odd))
    monkeypatch.setattr("vgd_kernel.features.mesh.notebook.connect", lambda: client_of(picture))
    view = vgd_kernel.mesh()
    *lines, labels, marks = view.figure().data
    assert [line.name for line in lines] == ["idle", "libp2p", "relayed"]
    assert "4.2 ms · 240.0/s · via edge-3" in labels.text
    assert len(marks.x) == 7
    assert "<b>x</b>" not in marks.hovertext[-1] + view._repr_html_()


def test_bootstrap_addresses_are_completed_or_refused(tmp_path):
    mesh = read_settings(tmp_path, {"VGD_BOOTSTRAP": "hub, 127.0.0.2:9000 ::1"}).mesh
    assert mesh.bootstrap == ("hub:8791", "127.0.0.2:9000", "[::1]:8791")
    for wrong in ("hub:http", "hub:70000", "tls://hub:1", ":1"):
        with pytest.raises(PlatformError, match=r"mesh\.bootstrap.*host or host:port"):
            read_settings(tmp_path, {"VGD_BOOTSTRAP": wrong})


@pytest.mark.integration
def test_on_one_machine_no_member_starts_and_its_libraries_are_not_loaded():
    code = """
import asyncio, sys
import vgd_kernel.features.deployments.control.cluster
import vgd_kernel.features.deployments.worker.worker
import vgd_kernel.features.mesh.survey
from vgd_kernel.features.deployments.mesh.startup import MeshSettings, open_mesh
assert asyncio.run(open_mesh(MeshSettings(), object(), "127.0.0.1")) is None
assert not {"kinship", "zeroconf", "vgd_kernel.features.deployments.mesh.node"} & sys.modules.keys()
"""
    subprocess.run((sys.executable, "-c", code), check=True)
