"""What is reused for an idle flow equals what would be computed."""

from dataclasses import replace
from itertools import count

import pytest

from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.features.monitoring.series.levels import LevelCache, levels_of
from vgd_kernel.services.telemetry.snapshot import Sample


@pytest.mark.asyncio
async def test_levels_follow_every_change_of_a_mostly_idle_flow():
    collector, cache = Collector(monotonic=count().__next__), LevelCache()
    samples, idle, flow = [], [], {"flow": "f"}
    collector.add_source(lambda: samples)
    for step, (messages, queued) in enumerate([(1, 0)] * 3 + [(2, 0)] * 3 + [(2, 7)] * 3):
        samples[:] = [
            Sample("vgd_flow_wanted", flow, 1),
            Sample("vgd_copy_counted_seconds", flow, 100 + step),
            Sample("vgd_flow_messages_total", flow, messages),
            Sample("vgd_flow_queued", flow, queued),
            Sample("vgd_copy_up", {**flow, "worker": "w"}, 1),
            Sample("vgd_worker_memory_bytes", {"worker": "w"}, 1000 + step),
        ]
        snapshot = await collector.collect()
        assert dict(levels_of(snapshot, cache)) == dict(levels_of(replace(snapshot, idle={})))
        idle.append("f" in snapshot.idle)
    assert idle == [False, True, True] * 3
