"""Tables of devices that reach only their server."""

import json

import pytest

from vgd_kernel.features.edge.table_model import Schema
from vgd_kernel.features.edge.tables import relay, sync
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.model.errors import WorkerLostError

pytestmark = pytest.mark.asyncio

STOCK = Schema.parse("stock", "count: integer", "part")


class Site:
    def __init__(self, folder):
        self.files = {name: TableFile(folder / f"{name}.sqlite") for name in ("server", "a", "b")}
        self.relay = relay.TableRelay(self.files["server"])
        self.requests, self.lost_at = 0, 0

    async def beat(self, names="ababab", *, is_device=True):
        for name in names:

            async def request(tables=self.files[name], **fields):
                self.requests += 1
                reply = relay.serve_relay(tables, json.loads(json.dumps(fields)))
                if self.requests == self.lost_at:
                    raise WorkerLostError("cut")
                return json.loads(json.dumps(reply))

            progress = sync.progress(self.files[name])
            await self.relay.hear(name, progress, request, is_device=is_device)


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setattr(sync, "ROUND_S", 0)
    monkeypatch.setattr(relay, "PAGE_CHARACTERS", 500)
    yield (made := Site(tmp_path))
    for tables in made.files.values():
        tables.close()


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("lost_at", [0, 1, 3])
async def test_devices_converge_in_pages_and_then_fall_silent(site, lost_at):
    site.lost_at = lost_at
    for name in "ab":
        site.files[name].write(STOCK, [{"part": f"{name}{n}", "count": n} for n in range(30)])
    await site.beat()
    site.files["a"].delete(STOCK, [{"part": "b0"}])
    site.files["server"].write(STOCK, [{"part": "a0", "count": 7}])
    await site.beat()
    server, a, b = (tables.read(STOCK, {}) for tables in site.files.values())
    assert server == a == b
    assert (len(a), a[0]) == (59, {"part": "a0", "count": 7})
    before = site.requests
    await site.beat()
    assert site.requests == before


async def test_a_table_that_no_device_shares_stays_where_it_is(site):
    site.files["a"].write(STOCK, [{"part": "bolt"}])
    await site.beat()
    assert site.requests == 0


async def test_direct_workers_leave_their_tables_to_the_mesh(site):
    for name in "ab":
        site.files[name].declare(STOCK)
    await site.beat(is_device=False)
    assert site.requests == 0


async def test_another_key_is_reported_for_that_table_only(site):
    site.files["server"].declare(STOCK)
    site.files["a"].write(Schema.parse("stock", "", "id"), [{"id": "1"}])
    await site.beat()
    (problem,) = site.relay.problems("a", ["stock"])
    assert "has the key (id: text) on a" in problem
    assert site.relay.problems("a", ["orders"]) == site.files["server"].read(STOCK, {}) == []
