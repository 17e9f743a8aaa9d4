"""From snapshots to the store, the overview, ``vgd top`` and the Grafana dashboard."""

import re
import subprocess

import pytest
import yaml

from vgd_kernel.features.monitoring.cli.top import lines_of, moment, screen
from vgd_kernel.features.monitoring.grafana import dashboard
from vgd_kernel.features.monitoring.series.overview import overview_at, overview_now, warnings_of
from vgd_kernel.features.monitoring.series.recorder import Recorder
from vgd_kernel.features.monitoring.settings import SeriesSettings
from vgd_kernel.services.telemetry.metrics import METRICS
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot

NOON = 1_800_000_000.0


def snapshot(time_s, **flows):
    """Return five seconds in which each flow took 100 messages, and has these peculiarities."""
    samples, increases = [Sample("vgd_worker_memory_bytes", {"worker": "w"}, 2**28)], []
    for flow, facts in flows.items():
        of, node = {"flow": flow}, {"flow": flow, "node": "n"}
        gauges = {"wanted": 1, "up": 1, "revision": 2, "queued": 0, "queue_limit": 100} | facts
        gauges.setdefault("waiting_in_memory", gauges["queued"])
        errors = gauges.pop("errors", 0)
        samples += [Sample(f"vgd_flow_{name}", of, value) for name, value in gauges.items()]
        samples += [
            Sample("vgd_copy_up", of | {"worker": "w"}, 1),
            Sample("vgd_node_info", node | {"name": "parse", "type": "json", "label": "parse"}, 1),
        ]
        increases += [
            Sample("vgd_flow_inputs_total", of, 100),
            Sample("vgd_flow_messages_total", of, 300),
            Sample("vgd_flow_errors_total", of, errors),
            Sample("vgd_node_errors_total", node, errors),
            Sample("vgd_flow_latency_seconds_bucket", of | {"le": "0.1"}, 300),
            Sample("vgd_flow_latency_seconds_bucket", of | {"le": "+Inf"}, 300),
        ]
    return Snapshot(time_s, samples + increases, 5.0, increases)


def deployment(name, state="running", **more):
    return {"name": name, "state": state, "desired": "running", "reason": "", "revision": 2} | more


def healths(overview):
    return [(row["name"], row["health"], row["reason"]) for row in overview["flows"]]


def test_the_worst_flows_come_first_each_with_its_weightiest_reason():
    flows = {"fine": {}, "bad": {"errors": 30}, "full": {"queued": 90}, "quiet": {}, "warned": {}}
    deployments = [
        *map(deployment, flows),
        deployment("offline", outboxes={"text": "3 messages wait on disk."}),
        deployment("off", "stopped", desired="stopped"),
        deployment("down", "waiting", reason="No worker has the label gpu."),
    ]
    alert = {"state": "firing", "severity": "warning", "summary": "It is slow.", "silenced": False}
    alerts = [
        alert | {"labels": {"flow": "warned"}},
        alert | {"labels": {"flow": "bad"}},
        alert | {"labels": {"flow": "quiet"}, "silenced": True},
    ]
    overview = overview_now(snapshot(NOON, **flows, offline={}), deployments, alerts)
    assert healths(overview) == [
        ("bad", "failing", '30 % of its messages fail, mostly in "parse".'),
        ("down", "failing", "No worker has the label gpu."),
        ("full", "degraded", "90 messages are queued; the limit is 100."),
        ("offline", "degraded", "3 messages wait on disk."),
        ("warned", "degraded", "It is slow."),
        ("fine", "healthy", ""),
        ("quiet", "healthy", ""),
        ("off", "stopped", ""),
    ]
    total = overview["total"]
    assert (total["inputs"], total["errors"], total["memory_bytes"]) == (120, 6, 2**28)
    assert total["p50_s"] == pytest.approx(0.05)


def test_people_read_the_state_that_ps_shows_and_programs_the_health():
    flows = {"bad": {"errors": 30}, "broken": {"errors": 100}, "full": {"queued": 90}}
    condition = {"state": "degraded", "reason": "No database.", "faults": []}
    deployments = [deployment("bad"), deployment("broken", condition=condition), deployment("full")]
    deployments.append(deployment("new", "starting"))
    overview = overview_now(snapshot(NOON, **flows), deployments, []) | {"problems": []}
    assert [(row["label"], row["health"]) for row in overview["flows"]] == [
        ("running with errors", "failing"),
        ("degraded", "failing"),
        ("running with warnings", "degraded"),
        ("starting", "degraded"),
    ]
    head, _, *rows = (line for _, line in lines_of(overview, "health"))
    assert "1 degraded, 1 running with warnings" in head
    (degraded,) = (row for row in rows if "degraded" in row)
    assert degraded.startswith("broken")
    assert degraded.endswith("No database.")


@pytest.mark.asyncio
async def test_the_past_is_read_from_what_was_recorded_even_after_a_damaged_file(tmp_path):
    (tmp_path / "series.sqlite").write_bytes(b"not a database" * 100)
    recorder = Recorder(tmp_path, SeriesSettings())
    await recorder.take(snapshot(NOON, a={"errors": 50}, b={"up": 0}, c={"wanted": 0, "up": 0}))
    await recorder.take(snapshot(NOON + 5, a={}, b={}))
    try:
        assert healths(overview_at(recorder.store, NOON + 4, within_s=15)) == [
            ("a", "failing", "50 % of its messages fail."),
            ("b", "failing", "It was not running."),
            ("c", "stopped", ""),
        ]
        assert overview_at(recorder.store, NOON + 5, within_s=3)["counts"]["healthy"] == 2
        assert overview_at(recorder.store, NOON - 1, within_s=15)["flows"] == []
        (node,) = recorder.store.read("vgd_node_errors_per_second", start_s=0, end_s=NOON + 5)
        assert (node.labels["name"], node.values) == ("parse", [10])
    finally:
        await recorder.close()
    assert (tmp_path / "series.sqlite.unreadable").is_file()


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_the_past_has_its_warnings_and_nothing_while_no_server_ran(tmp_path, monkeypatch):
    recorder = Recorder(tmp_path, SeriesSettings())
    first = snapshot(NOON + 1, a={}, b={}, c={"faults": 1})
    stalled = deployment("a", outboxes={"messages": 3, "text": "3 messages wait."})
    alert = {"state": "firing", "severity": "warning", "silenced": False}
    alert["labels"] = {"flow": "b", "alertname": "Silent"}
    await recorder.take(first, warnings_of(first, [stalled, deployment("b")], [alert]))
    await recorder.take(snapshot(NOON + 6, a={}, b={}, c={}))
    monkeypatch.setattr("time.time", lambda: NOON + 8)
    await recorder.close()
    recorder = Recorder(tmp_path, SeriesSettings())
    await recorder.take(snapshot(NOON + 100, a={}))
    await recorder.take(snapshot(NOON + 200_000, a={}))  # the samples are rolled up
    try:
        past = {s: healths(overview_at(recorder.store, NOON + s, within_s=15)) for s in range(100)}
    finally:
        await recorder.close()
    assert past[2] == [
        ("a", "degraded", "Messages were waiting in its outbox."),
        ("b", "degraded", "The alert Silent was firing."),
        ("c", "degraded", "Some of its nodes were failing."),
    ]
    assert {health for _, health, _ in past[7]} == {"healthy"}
    assert not any(past[s] for s in range(8, 100))


def test_top_fits_500_flows_into_a_terminal_and_names_cannot_steer_it():
    flows = {f"flow{number}": {} for number in range(499)} | {"z\x1b[2J": {"queued": 7}}
    overview = overview_now(snapshot(NOON, **flows), list(map(deployment, flows)), [])
    drawn = screen(overview | {"problems": []}, "queue", 80, 24)
    assert "\x1b[2J" not in drawn
    lines = re.sub(r"\x1b\[\d*[mKHJ]", "", drawn).split("\n")
    assert (len(lines), max(map(len, lines)) < 80) == (24, True)
    assert "500 healthy  10,000 in/s, 0 errors/s" in lines[0]
    assert " ".join(lines[2].split()) == r"z\x1b[2J healthy 2 20 0 99 ms 7 0 % 256 MiB"
    assert lines[-1].startswith("… and 479 more")


def test_a_time_of_top_may_leave_out_its_date():
    assert moment("9:05") + 60 == moment("09:06")
    assert moment("2026-12-24T14:05+00:00") == 1_798_121_100


@pytest.mark.needs("promtool")
def test_the_dashboard_has_a_panel_for_each_metric_with_queries_that_prometheus_takes(tmp_path):
    panels = dashboard()["panels"]
    queries = [target["expr"] for panel in panels for target in panel.get("targets", ())]
    missing = [name for name in METRICS if not any(name in query for query in queries)]
    assert missing == ["vgd_device_info", "vgd_node_info"]
    assert len({(it["gridPos"]["x"], it["gridPos"]["y"]) for it in panels}) == len(panels)
    rules = [
        {"record": f"query{at}", "expr": query.replace("$__rate_interval", "1m")}
        for at, query in enumerate(queries)
    ]
    file = tmp_path / "rules.yaml"
    file.write_text(yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}))
    done = subprocess.run(["promtool", "check", "rules", file], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
