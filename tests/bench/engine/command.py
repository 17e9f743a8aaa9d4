"""The parts that measure the engine alone."""

from __future__ import annotations

from figures import Measure

from engine.latency import latency_rows, many_flows_rows
from engine.throughput import chain_rows, fanout_rows, runtime_rows

PARTS: dict[str, Measure] = {
    "engine-chain": chain_rows,
    "engine-fanout": fanout_rows,
    "engine-runtime": runtime_rows,
    "engine-latency": latency_rows,
    "engine-flows": many_flows_rows,
}
"""Part to what measures it."""
