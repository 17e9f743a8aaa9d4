"""The implementation of `NodeRef.dropped_rows`, ``unmatched_rows`` and ``source_rows``."""

from collections.abc import Iterable
from typing import cast

import pandas as pd

from vgd_kernel.features.tables.lineage.run_lineage import RunLineage
from vgd_kernel.features.tables.lineage.source_rows import Trace
from vgd_kernel.features.tables.lineage.tracing import Side
from vgd_kernel.model.errors import RunFailedError
from vgd_kernel.notebook import node_values
from vgd_kernel.notebook.live_run import IDLE_WAIT_S
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.node_ref import NodeRef
from vgd_kernel.notebook.rows_by_source import RowsBySource as RowsBySource
from vgd_kernel.services.inspection.snapshots import private_message


def dropped_rows(node: NodeRef) -> pd.DataFrame:
    return _private(_lineage(node).dropped_rows())


def unmatched_rows(node: NodeRef, side: Side) -> pd.DataFrame:
    return _private(_lineage(node, may_have_failed=True).unmatched_rows(side))


def source_rows(node: NodeRef, position: int | Iterable[int]) -> RowsBySource:
    return rows_by_source(_lineage(node).trace(position))


def rows_by_source(trace: Trace) -> RowsBySource:
    rows = RowsBySource((source.name, _private(source.rows)) for source in trace.sources)
    rows.notes = trace.notes
    return rows


def _lineage(node: NodeRef, *, may_have_failed: bool = False) -> RunLineage:
    """Bring the node's result up to date as ``output()`` does, and return its lineage."""
    retention = node.flow.inspection.retention
    try:
        document, data = node.flow._outputs.data(node.id, "output", IDLE_WAIT_S)
    except RunFailedError:
        own = engine_loop().call(retention.node_data, node.id)
        if not (may_have_failed and own and own.errors):
            raise
    else:
        has_table = any(each.count for each in data.outputs if each.port == node.port)
        if not has_table and not (may_have_failed and data.errors):
            name = node_values.name_in_errors(document, node.id)
            node_values.output_of(data, name, node.port, None)  # raises the error with the cause
    loops = node.flow.inspection.shown.items
    return engine_loop().call(RunLineage, retention, node.id, node.port, None, loops)


def _private(frame: pd.DataFrame) -> pd.DataFrame:
    return cast("pd.DataFrame", private_message({"payload": frame})["payload"])
