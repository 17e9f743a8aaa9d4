"""The work for a burst of refused rows grows only with its length."""

from types import SimpleNamespace

import pytest

from vgd_kernel.features.sql.running.handler import MIN_GROUP, Handler


@pytest.mark.asyncio
async def test_few_messages_are_prepared_after_a_bad_row():
    sizes = []

    async def run(msgs):
        sizes.append(len(msgs))
        return [ValueError()] if msgs[0]["is_bad"] else msgs

    handler = SimpleNamespace(
        is_grouping=True, can_join=bool, _group_limit=None, _run_in_folder=run
    )
    msgs = [{"is_bad": number < 3} for number in range(100)]
    while msgs:
        del msgs[: len(await Handler._run_each(handler, msgs))]
    assert sizes == [100, *[MIN_GROUP] * 3, 97 - MIN_GROUP]
