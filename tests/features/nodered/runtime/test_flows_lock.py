"""One server per flows file."""

import pytest

from vgd_kernel.features.nodered.runtime.files import FlowsLock, ServedElsewhereError

pytestmark = pytest.mark.asyncio


async def test_who_comes_second_is_told_where_the_first_one_is(tmp_path):
    first = FlowsLock(tmp_path / "flows.json")
    first.announce("http://127.0.0.1:1880/")
    (tmp_path / "same.json").symlink_to(tmp_path / "flows.json")
    with pytest.raises(ServedElsewhereError, match=r"served by http://127\.0\.0\.1:1880/, process"):
        FlowsLock(tmp_path / "same.json")
    await first.close()
    await FlowsLock(tmp_path / "flows.json").close()
    assert [file.name for file in tmp_path.iterdir()] == ["same.json"]
