"""MCP listings with many pages."""

from __future__ import annotations

import pytest
from mcp import types

from vgd_kernel.features.agents.calling.mcp_session import listing
from vgd_kernel.features.agents.calls import CallFailedError


@pytest.mark.asyncio
async def test_a_listing_is_complete_or_an_error():
    async def fetch(cursor):
        number = int(cursor or 0)
        following = str(number + 1) if number < 249 else None
        return types.ListPromptsResult(prompts=[{"name": str(number)}], next_cursor=following)

    assert len(await listing(fetch, "prompts")) == 250
    with pytest.raises(CallFailedError, match="does not end"):
        await listing(lambda cursor: fetch(None), "prompts")
