"""The parts that are measured of operations."""

from __future__ import annotations

from figures import Measure

from operations import detection, history, outbox, recovery, retention, rollouts, series, telemetry

PARTS: dict[str, Measure] = {
    **series.PARTS,
    **telemetry.PARTS,
    **retention.PARTS,
    **history.PARTS,
    **outbox.PARTS,
    **recovery.PARTS,
    **rollouts.PARTS,
    **detection.PARTS,
}
"""Part to what measures it; every name begins with ``operations-``."""
