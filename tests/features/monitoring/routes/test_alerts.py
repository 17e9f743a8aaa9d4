"""Alerts and metrics over REST, and the server's log."""

import json
import logging

from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.services.telemetry import logs
from vgd_kernel.services.telemetry.snapshot import Sample
from vgd_kernel.settings import read_settings


async def test_an_alert_is_listed_acknowledged_and_silenced(call, keeper):
    platform = await keeper.get()
    platform.alerts.note("DiskSoon", "The disk is full in 3 h.", flow="plant")

    async def listed():  # a busy machine may have alerts of its own
        alerts = (await call("GET", "/alerts"))["alerts"]
        return [alert for alert in alerts if "The disk is full in 3 h." in json.dumps(alert)]

    (alert,) = await listed()
    acknowledged = await call("POST", "/alerts/{id}/acknowledge", id=alert["id"])
    assert acknowledged["acknowledged"]["by"] == "ada"
    silence = await call("POST", "/silences", body={"matchers": {"flow": "plant"}}, expect=201)
    assert (await listed())[0]["silenced"]
    await call("DELETE", "/silences/{id}", id=silence["id"], expect=204)
    await call("DELETE", "/silences/{id}", id=silence["id"], expect=404)
    await call("POST", "/silences", body={"matchers": {}}, expect=400)
    assert all(rule["runbook"] for rule in (await call("GET", "/alert-rules"))["rules"])


async def test_the_metrics_stand_behind_those_of_jupyter(jp_fetch, keeper):
    platform = await keeper.get()
    platform.collector.add_source(lambda: [Sample("vgd_flow_up", {"flow": "plant"}, 1)])
    await platform.collector.collect()
    paths, ours, later = ("vgd/api/metrics", "metrics", "vgd/api/metrics"), b"", None
    while ours != later:  # a collection came in between
        ours, both, later = [(await jp_fetch(path)).body for path in paths]
    assert ours.endswith(b'# TYPE vgd_flow_up gauge\nvgd_flow_up{flow="plant"} 1\n')
    assert both.endswith(ours)
    assert b"kernel_currently_running" in both


async def test_a_job_has_metrics(jp_fetch, keeper):
    platform = await keeper.get()
    job = Job(id="j", name="daily", target="a.ipynb", created=0, paused=True)
    platform.store[JobTable].put(job, due=None)
    await platform.collector.collect()
    metrics = (await jp_fetch("vgd/api/metrics")).body
    assert b'vgd_job_paused{job_id="j",job_name="daily"} 1\n' in metrics


def test_a_json_log_keeps_the_level_of_the_server(jp_serverapp, tmp_path, monkeypatch, capsys):
    (app,) = jp_serverapp.extension_manager.extension_apps["vgd_server"]
    jp_serverapp.log_level = logging.INFO
    for logger in (jp_serverapp.log, *map(logging.getLogger, ("vgd_kernel", "vgd_server"))):
        monkeypatch.setattr(logger, "handlers", [])
    app._log_with_the_server(lambda: read_settings(tmp_path, {"VGD_LOG_FORMAT": "json"}))
    logs.log_deployments(on=False)
    jp_serverapp.log.debug("a request")
    jp_serverapp.log.info("a start")
    assert json.loads(capsys.readouterr().out)["text"] == "a start"
