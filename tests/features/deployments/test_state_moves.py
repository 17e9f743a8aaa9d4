"""State follows a node to another part, and a deploy names what cannot."""

import pytest
import pytest_asyncio
from deployment_site import DeploymentSite
from waiting import until

from vgd_kernel.app import deployment_services
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.exhaustive]

FAR = {"placement": {"labels": {"site": "far"}}}


def counter(id="a", scope="context", more=""):
    code = f'msg.payload = ({scope}.get("n") || 0) + 1; {scope}.set("n", msg.payload);'
    return {"id": id, "type": "function", "func": f"{code} {more} return msg;"}


def far(node):
    return {**node, "vgd": FAR}


class Site(DeploymentSite):
    async def deploy(self, *nodes, others=(), **options):
        """Deploy nodes that send to a debug node; return the warnings."""
        flow = [
            {"id": "tab", "type": "tab"},
            {"id": "out", "type": "debug", "z": "tab", "wires": []},
            *({"z": "tab", "wires": [["out"]], **node} for node in nodes),
            *others,
        ]
        response = await self.service.put("f", flow, **options)
        await self.running()
        return response.get("warnings", [])

    async def running(self):
        await until(lambda: self.service.describe("f")["state"] == "running")

    def results(self):
        return [each.body["value"] for each in self.service.journal("f").read("debug", node="out")]

    async def answer(self, node="a", payload=0):
        count = len(self.results())
        await self.running()
        await self.service.send("f", node, {"payload": payload})
        await until(lambda: len(self.results()) > count)
        return self.results()[-1]


@pytest_asyncio.fixture
async def site(tmp_path):
    site = Site(tmp_path)
    site.services = deployment_services()
    await site.add_worker("one", site="far")
    await site.add_worker("two", site="far")
    await site.start()
    yield site
    await site.stop()
    for name in list(site.workers):
        await site.end_worker(name)


@pytest.mark.parametrize("scope", ["context", "flow", "global"])
async def test_a_count_continues_in_another_part_and_after_a_rollback(site, scope):
    node = counter(scope=scope)
    await site.deploy(node)
    assert await site.answer() == 1
    main = site.service.controller.machine.copy("f")
    address = main.address
    assert await site.deploy(far(node)) == []
    assert main.address == address, "the part that restarts stays with its worker's files"
    assert await site.answer() == 2
    assert "warnings" not in await site.service.rollback("f", 1)
    assert await site.answer() == 3
    await site.service.set_desired("f", running=False)
    (warning,) = await site.deploy(far(node))
    assert warning.startswith("This installs revision 2 again")
    assert await site.answer() == 4


async def test_nodes_swap_parts_and_move_to_another_tab(site):
    await site.deploy(counter("a"), far(counter("b")))
    assert [await site.answer(id) for id in "aab"] == [1, 2, 1]
    tab = {"id": "other", "type": "tab", "vgd": FAR}
    assert await site.deploy({**counter("a"), "z": "other"}, counter("b"), others=[tab]) == []
    assert [await site.answer(id) for id in "ab"] == [3, 2]


@pytest.mark.parametrize("scope", ["context", "flow"])
async def test_a_subflow_instance_takes_its_contexts_along(site, scope):
    ports = {"in": [{"wires": [{"id": "n"}]}], "out": [{"wires": [{"id": "n", "port": 0}]}]}
    inner = {**counter("n", scope), "z": "s", "wires": [[]]}
    subflow = [{"id": "s", "type": "subflow", **ports}, inner]
    instance = {"id": "a", "type": "subflow:s"}
    await site.deploy(instance, others=subflow)
    assert await site.answer() == 1
    assert await site.deploy(far(instance), others=subflow) == []
    assert await site.answer() == 2


async def test_held_messages_follow_and_are_sent_once(site):
    feed = {"id": "feed", "type": "change", "rules": [], "wires": [["a", "out"]]}
    join = {"id": "a", "type": "join", "mode": "custom", "build": "array", "count": "4"}
    for payload, node in enumerate([join, far(join), join]):
        assert await site.deploy(feed, node) == []
        await site.answer("feed", payload)
    assert await site.answer("a", 3) == [0, 1, 2, 3]
    await site.service.set_desired("f", running=False)
    await site.service.set_desired("f", running=True)
    for payload in (4, 5, 6):
        await site.answer("feed", payload)
    assert await site.answer("a", 7) == [4, 5, 6, 7]


async def test_no_message_is_missed_by_a_count_that_moves_under_load(site):
    tick = {"id": "tick", "type": "inject", "repeat": "0.01", "props": [], "wires": [["a"]]}
    await site.deploy(tick, counter())
    await until(site.results)
    await site.deploy(tick, far(counter()))
    last = site.results()[-1]
    await until(lambda: site.results()[-1] > last + 10)
    counts = site.results()
    assert counts == list(range(counts[0], counts[-1] + 1))


async def test_state_moves_only_when_a_canary_is_kept(site):
    tick = {"id": "tick", "type": "inject", "props": [], "wires": [["a"]]}
    await site.deploy(tick, counter())
    assert await site.answer() == 1
    for count, keep in ((2, False), (3, True)):
        await site.deploy(tick, far(counter()), rollout=RolloutPlan(strategy="canary"))
        await site.service.end_rollout("f", keep=keep)
        assert await site.answer() == count


async def test_shared_context_that_stays_or_collides_is_named(site):
    a, b = counter("a", "flow"), counter("b", "flow")
    await site.deploy(a, b)
    await site.answer()
    (warning,) = await site.deploy(far(a), b)
    assert 'The flow context ("n") cannot follow "a"' in warning
    assert [await site.answer(id) for id in "ab"] == [1, 2]
    (warning,) = await site.deploy(a, b)
    assert 'part "main" has its own values' in warning
    assert await site.answer() == 3


@pytest.mark.parametrize(
    ("more", "placement", "text"),
    [
        ('context.set("f", "x".repeat(9e6));', {}, 'resets the values "f" of part "main"'),
        ("", {"replicas": 2}, "for only 1 of 2 replicas"),
        ("", {"each": True}, "each device of a group has its own state"),
    ],
)
async def test_other_state_that_cannot_follow_is_named(site, more, placement, text):
    node = counter(more=more)
    await site.deploy(node)
    await site.answer()
    moved = {**node, "vgd": {"placement": FAR["placement"] | placement}}
    (warning,) = await site.deploy(moved, rollout=RolloutPlan())
    assert text in warning
