"""A job does not end silently while a node still holds data."""

import pytest

from vgd_kernel.engine import RunOptions
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.nodes.dataframe import DataFrame
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.testing import run_node


@pytest.mark.asyncio
@pytest.mark.parametrize("is_job", [True, False])
@pytest.mark.parametrize(
    ("node", "held"),
    [
        (DataFrame(mode="collect"), ["2 rows"]),
        (DataFrame(mode="collect", count="1"), []),
        (JoinTables(right="prices"), ["1 table"]),
    ],
)
async def test_data_that_still_waits_is_reported(node, held, is_job, tmp_path):
    options = RunOptions(services={Publishing: LocalPublishing(str(tmp_path) * is_job)})
    outcome = await run_node(node, [{"payload": [{"a": 1}, {"a": 2}]}], options=options)
    warnings = [log.text.split(".")[0] for log in outcome.events if "job ended" in str(log)]
    assert warnings == [f"The job ended with {each} still waiting here" for each in held] * is_job
