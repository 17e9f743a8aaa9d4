"""A worker reports only the replicas that changed, and the server still knows them all."""

import asyncio

import pytest
import pytest_asyncio
from waiting import until

from vgd_kernel.engine import start
from vgd_kernel.features.deployments.deltas import DeltaEncoder, decode
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed

FLOW = [
    {"id": "t", "type": "tab", "vgd": {"placement": {"labels": {"site": "east"}}}},
    {"id": "a", "type": "change", "z": "t", "rules": [], "wires": [[]]},
]


@pytest_asyncio.fixture
async def link(platform):
    """The link to a worker that runs the flows ``idle`` and ``busy``."""
    deployments = platform.deployments
    for name in ("idle", "busy"):
        await deployments.put(name, FLOW)
    await until(lambda: all(it["state"] == "running" for it in deployments.all()))
    return next(it for it in deployments.controller.links.values() if it.card.name == "east")


def test_a_delta_has_what_was_added_changed_or_removed():
    encoder = DeltaEncoder()
    first = {"copies": {"a": 1, "b": 1, "c": 1}, "faults": {"a": [], "b": [], "c": []}, "once": 1}
    second = {"copies": {"a": 1, "b": 2, "d": 0}, "faults": {"a": ["down"], "b": [], "d": []}}
    known = decode(encoder.encode(first, 0), {})
    delta = encoder.encode(second, known["number"])
    assert (delta["copies"], delta["faults"]) == ({"b": 2, "d": 0}, {"a": ["down"], "d": []})
    assert decode(delta, known) == second | {"number": 2}
    for number in (1, 0):  # a lost answer, a new link
        assert encoder.encode(second, number).items() >= second.items()


@pytest.mark.asyncio
async def test_an_idle_flow_is_left_out_and_a_lost_answer_loses_no_count(platform, link):
    first = await platform.collector.collect()
    known = await link.request("measure")
    await platform.deployments.send("busy", "a", {})
    await platform.deployments.status("busy")
    lost = await link._request("measure", {"known": known["number"]})
    assert list(lost["copies"]) == ["busy"]
    for increase in (1, 0):
        snapshot = await platform.collector.collect()
        assert snapshot.increase("vgd_flow_inputs_total") == increase
        assert snapshot.total("vgd_flow_inputs_total", flow="idle") == 0
    ages = [it.total("vgd_copy_counted_seconds", flow="idle") for it in (first, snapshot)]
    assert ages[0] < ages[1]


@pytest.mark.asyncio
async def test_overlapping_requests_get_every_flow(link):
    for report in await asyncio.gather(*(link.request("measure") for _ in range(3))):
        assert report["copies"].keys() == {"idle", "busy"}


@pytest.mark.asyncio
async def test_a_meters_fingerprint_changes_with_and_without_messages():
    run = await start(FlowDocument(FLOW), installed())
    meter = run.meter
    try:
        for change in [lambda: run.inject("a", {}), lambda: meter.add("a", {"cost": 1})] * 2:
            before = meter.fingerprint()
            assert meter.fingerprint() == before
            change()
            await run.idle()
            assert meter.fingerprint() != before
    finally:
        await run.stop()
