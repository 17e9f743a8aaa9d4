"""A trace on its way out of a run: to another worker, over HTTP, and to a back end."""

import asyncio
import json
import logging
import sys

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from waiting import until

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import make_services
from vgd_kernel.features.monitoring.tracing import make_tracing
from vgd_kernel.model import installed
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.nodes.network._mqtt_values import properties_of
from vgd_kernel.services.telemetry.config import TelemetrySettings
from vgd_kernel.services.telemetry.logs import JsonLines, log_deployments
from vgd_kernel.settings import read_settings
from vgd_kernel.toolkit.telemetry.tracing import Tracing

TRACEPARENT = f"00-{'a' * 32}-{'b' * 16}-01"


def on(site):
    return {"z": "t", "vgd": {"placement": {"labels": {"site": site}}}}


@pytest.mark.asyncio
async def test_a_trace_crosses_to_a_worker_that_was_not_tracing_and_reaches_the_log(
    platform, caplog
):
    deployments = platform.deployments
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "mark", "type": "trace", **on("east"), "wires": [["say"]]},
        {"id": "say", "type": "python", **on("west"), "code": "node.warn('here')", "wires": [[]]},
    ]
    await deployments.put("plant", flow)
    await until(lambda: deployments.describe("plant")["state"] == "running")
    log_deployments(on=True)
    try:
        await deployments.send("plant", "mark", {"_msgid": "m1"})
        await until(lambda: "here" in caplog.messages)
    finally:
        log_deployments(on=False)
    (arrived,) = await deployments.ask("plant", "trace.find", {"at": "say"})
    spans = await deployments.ask("plant", "trace.spans", {"trace": arrived["trace"]})
    by_id = {span["id"]: span for span in spans}
    wire = by_id[arrived["parent"]]
    assert [(span["type"], span["worker"]) for span in (by_id[wire["parent"]], wire, arrived)] == [
        ("trace", "east"), ("wire out", "east"), ("python", "west"),
    ]  # fmt: skip
    line = json.loads(JsonLines().format(caplog.records[caplog.messages.index("here")]))
    about = {"flow": "plant", "node": "say", "cause": "m1", "trace": arrived["trace"]}
    assert line.items() >= {**about, "level": "warning", "text": "here"}.items()


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_an_http_call_names_its_span_and_the_back_end_gets_that_span(tmp_path):
    headers, exported = [], []

    async def answer(request):
        if request.path == "/v1/traces":
            exported.extend(
                ExportTraceServiceRequest.FromString(await request.read()).resource_spans
            )
        else:
            headers.append(request.headers.get("traceparent"))
        return web.Response()

    app = web.Application()
    app.router.add_route("*", "/{path:.*}", answer)
    async with TestServer(app) as server:
        url = str(server.make_url("/"))
        variables = {
            "VGD_TRACE_ENDPOINT": url,
            "VGD_TRACE_SHARE": "1",
            "VGD_TRACE_FLOWS": "a,plant",
        }
        services = make_services(read_settings(tmp_path, variables))
        flow = FlowDocument([{"id": "ask", "type": "http request", "name": "Ask", "url": url}])
        for name in ("plant#1/vision", "other"):
            run = await start(flow, installed(), RunOptions(name=name, services=services))
            run.send("ask", {"req": {"headers": {"traceparent": TRACEPARENT}}})
            await run.idle()
            await run.stop()
        await until(lambda: exported)
        await asyncio.to_thread(services[Tracing].export.close)
    (service,) = exported
    (span,) = service.scope_spans[0].spans
    attributes = {each.key: each.value.string_value for each in service.resource.attributes}
    assert (attributes["service.name"], span.name, span.parent_span_id) == (
        "plant",
        "Ask",
        b"\xbb" * 8,
    )
    assert headers == [f"00-{'a' * 32}-{span.span_id.hex()}-01", None]


def test_an_mqtt_5_message_names_its_span_beside_its_own_properties():
    msg = {"_trace": TRACEPARENT, "userProperties": {"a": "b"}}
    assert properties_of(msg) == {"userProperties": {"a": "b", "traceparent": TRACEPARENT}}


def test_only_the_run_of_a_job_goes_on_with_the_trace_of_its_process():
    settings, variables = TelemetrySettings(trace_endpoint="http://a"), {"TRACEPARENT": TRACEPARENT}
    assert make_tracing(settings, variables).parent is None
    assert make_tracing(settings, {**variables, "VGD_RUN_FOLDER": "run"}).parent.span_id == "b" * 16


def test_without_the_extra_the_log_says_what_to_install(monkeypatch, caplog):
    monkeypatch.setitem(sys.modules, "opentelemetry.exporter.otlp.proto.http.trace_exporter", None)
    export = make_tracing(TelemetrySettings(trace_endpoint="http://a"), {}).export
    with caplog.at_level(logging.WARNING):
        export(None)
        export._thread.join()
    assert "pip install 'visualgriddev[telemetry]'" in caplog.text
