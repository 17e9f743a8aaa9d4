"""A deploy names the harm that it would do, asks for consent, and loses nothing."""

import asyncio
import contextlib
import io

import pytest
import pytest_asyncio
from deployment_site import DeploymentSite
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.app import deployment_services
from vgd_kernel.engine.state.acknowledgements import PENDING
from vgd_kernel.engine.state.change_tracker import LOGS
from vgd_kernel.features.deployments.cli import confirmation
from vgd_kernel.features.deployments.consents import ConsentError, Harm, require_consent
from vgd_kernel.features.deployments.control import handover
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.healing.dead_letters import DeadLetterQueues
from vgd_kernel.features.healing.store import HealingTables
from vgd_kernel.services import typed_json
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

CANARY = RolloutPlan(strategy="canary", key="topic")


class Site(DeploymentSite):
    async def deploy(self, flow, **options):
        """Deploy a flow, and return the warnings."""
        response = await self.service.put("f", flow.entries(), **options)
        await self.running()
        return response.get("warnings", [])

    async def running(self):
        def runs():
            status = self.service.describe("f")
            return (status["state"], status["running"]) == ("running", status["revision"])

        await until(runs)

    async def refusal(self, flow, **options):
        """Return the harms of a deploy that has no consent, by the consent that each needs."""
        revision = self.service.describe("f")["revision"]
        with pytest.raises(ConsentError) as refused:
            await self.service.put("f", flow.entries(), confirm=(), **options)
        assert self.service.describe("f")["revision"] == revision
        return dict(refused.value.harms)

    async def send(self, node, *payloads, kind="questions", to=None):
        """Send messages, and wait until a node has them."""
        for payload in payloads:
            await self.service.send("f", node, {"payload": payload})
        while (await self.ask("run.waiting"))[kind].get(to or node) != len(payloads):
            await asyncio.sleep(0.01)

    async def ask(self, question, **args):
        return await self.service.ask("f", question, args)

    async def questions(self):
        return [(each["node"], each["text"]) for each in await self.ask("person.questions")]

    async def dead_letters(self):
        letters = await self.ask("heal.letters", stored=[], most=100)
        return [(each["node"], each["msg"]["payload"]) for each in letters]


@pytest_asyncio.fixture
async def site(tmp_path):
    site = Site(tmp_path)
    site.services = deployment_services()
    await site.add_worker("one", site="far")
    await site.start()
    yield site
    await site.stop()
    await site.end_worker("one")


def asking(*questions, name=""):
    flow = Flow()
    for question in questions:
        flow.inject(name=f"start {question}").ask_a_person(
            question + " {{payload}}?", name=name
        ).debug(name=question)
    return flow


def step(code, *, delay=None):
    flow = Flow()
    node = flow.inject(name="start").python(f"def handle(msg):\n    {code}", name="step")
    if delay:
        node = node.delay(delay, name="wait")
    node.debug(name="out")
    return flow


@pytest.mark.parametrize("is_stopped", [False, True])
async def test_the_questions_of_a_removed_node_become_dead_letters(site, is_stopped):
    await site.deploy(asking("Pay", name="ask"))
    await site.send("ask", 1, 2)
    if is_stopped:
        await site.service.set_desired("f", running=False)
        await site.service.controller.settled("f")
    renamed = asking("Pay", name="accountant")
    (text,) = (await site.refusal(renamed)).values()
    assert '2 open questions of "ask" to the dead-letter queue' in text
    assert await site.deploy(renamed, confirm=["dead-letter"]) == [text]
    assert sorted(await site.dead_letters()) == [("ask", 1), ("ask", 2)]


async def test_messages_become_dead_letters_only_if_their_node_restarts(site):
    await site.deploy(step("return msg", delay=3600))
    await site.send("wait", 1, kind="messages")
    assert await site.deploy(step("return msg  # edited", delay=3600), confirm=()) == []
    assert await site.dead_letters() == []
    changed = step("return msg  # edited", delay=60)
    assert '1 waiting message of "wait"' in (await site.refusal(changed))["dead-letter"]
    await site.deploy(changed)
    assert await site.dead_letters() == [("wait", 1)]


async def test_questions_stay_with_their_node_when_generated_ids_shift(site):
    await site.deploy(asking("Pay"))
    await site.send("ask-a-person", 7)
    assert await site.deploy(asking("Known", "Pay"), confirm=()) == []
    assert await site.questions() == [("ask-a-person-2", "Pay 7?")]

    await site.send("ask-a-person", 8)
    await site.service.rollback("f", 1)  # an automatic one does not ask
    await site.running()
    assert await site.questions() == [("ask-a-person", "Pay 7?")]
    assert await site.dead_letters() == [("ask-a-person (removed)", 8)]

    (question,) = await site.ask("person.questions")
    await site.ask("person.answer", id=question["id"], answer="yes")
    await until(lambda: site.service.journal("f").read("debug", node="pay"))


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_late", [False, True], ids=["before the deploy", "during it"])
async def test_pending_messages_follow_a_node_whose_id_has_shifted(site, monkeypatch, is_late):
    def flow(*bodies):
        flow = Flow()
        start = flow.inject(name="start")
        start.set(vgd={"placement": {"labels": {"site": "far"}}})
        for name, body in bodies:
            code = f"import asyncio, os\nasync def handle(msg):\n    {body}\n    return msg"
            flow.inject(name=name).python(code).debug(name=f"{name} out")
        flow.connect(start, flow[f"python-{len(bodies)}" if bodies[1:] else "python"])
        return flow

    gate = site.folder / "gate"
    slow = "slow", f"while not os.path.exists({str(gate)!r}): await asyncio.sleep(0.01)"
    await site.deploy(flow(slow))
    states, loop, original = (
        site.store[StateTable],
        asyncio.get_running_loop(),
        handover._readdressed,
    )

    async def send():
        await site.service.send("f", "start", {"payload": 1})
        await until(lambda: (LOGS, PENDING) in states.scopes("f"))

    def read_and_then_send(*args):
        monkeypatch.setattr(handover, "_readdressed", original)
        yield from original(*args)
        asyncio.run_coroutine_threadsafe(send(), loop).result()

    if is_late:
        monkeypatch.setattr(handover, "_readdressed", read_and_then_send)
    else:
        await send()
    await site.deploy(flow(("quick", "pass"), slow))
    gate.touch()
    await until(lambda: site.service.journal("f").read("debug"))
    assert [each.node for each in site.service.journal("f").read("debug")] == ["slow-out"]


@pytest.mark.exhaustive
async def test_shifted_ids_are_refused_if_state_on_devices_could_not_follow(site):
    await site.deploy(asking("Pay"), placement=Placement(labels={"site": "far"}, each=True))
    await site.send("ask-a-person", 7)
    with pytest.raises(DeploymentStateError, match=r"have shifted \(ask-a-person\)"):
        await site.deploy(asking("Known", "Pay"))


@pytest.mark.exhaustive
async def test_shifted_ids_are_refused_if_devices_could_have_state_by_a_rollback(site):
    await site.deploy(asking("Pay"), placement=Placement(labels={"site": "far"}, each=True))
    with pytest.raises(DeploymentStateError, match=r"have shifted \(ask-a-person\)"):
        await site.deploy(asking("Known", "Pay"))


@pytest.mark.exhaustive
async def test_an_outbox_stays_with_its_node_through_a_shift_and_a_rollback(site):
    def flow(*names):
        flow = Flow()
        for name in names:
            gate = f"open({str(site.folder / name)!r}).close()"
            code = f"def handle(msg):\n    {gate}\n    return msg"
            flow.inject(name=name).outbox().python(code, name=f"{name} gate").debug(name=f"{name}2")
        return flow

    def delivered():
        return {(it.node, it.body["value"]) for it in site.service.journal("f").read("debug")}

    async def store(name):
        await site.service.send("f", name, {"payload": name})
        await until(lambda: str(site.folder / name) in str(site.service.journal("f").read("log")))

    await site.deploy(flow("pay"))
    await store("pay")
    await site.deploy(flow("mail", "pay"))
    await store("mail")
    await site.service.rollback("f", 1)
    await site.running()
    (site.folder / "pay").touch()
    await until(delivered)
    (site.folder / "mail").touch()
    await site.service.rollback("f", 2)
    await until(lambda: len(delivered()) == 2)
    assert delivered() == {("pay2", "pay"), ("mail2", "mail")}


@pytest.mark.parametrize("is_old", [False, pytest.param(True, marks=pytest.mark.exhaustive)])
async def test_a_dead_letter_follows_a_node_whose_id_has_shifted(site, is_old):
    def flow(**codes):
        flow = Flow()
        for name, code in codes.items():
            flow.inject(name=name).python(f"def handle(msg): {code}").debug(name=f"{name} out")
        return flow

    queues = DeadLetterQueues(site.service, site.store[HealingTables], site.store[StateTable])
    await site.deploy(flow(pay="raise KeyError"))
    await site.service.send("f", "pay", {"payload": 1})
    await until(lambda: "KeyError" in str(site.service.journal("f").read("log")))
    await queues.collect("f")
    if is_old:  # earlier versions did not store the revision
        tables = site.store[HealingTables]
        (letter,) = tables.messages("f")
        await queues.drop("f", letter.pop("id"))
        del letter["revision"]
        tables.add_messages("f", [letter])
    await site.deploy(flow(other="return msg", pay="return {**msg}"))
    assert [each["node"] for each in await queues.messages("f")] == ["python-2"]
    assert await queues.send_all("f", "python-2") == {"resent": 1, "skipped": 0}
    await until(lambda: site.service.journal("f").read("debug"))
    assert [each.node for each in site.service.journal("f").read("debug")] == ["pay-out"]


@pytest.mark.exhaustive
async def test_a_table_that_waits_at_a_removed_join_becomes_a_whole_dead_letter(site):
    def flow(name):
        flow = Flow()
        code = "import pandas as pd\ndef handle(msg): return {'payload': pd.DataFrame({'k': [7]})}"
        left, right = (flow.inject(name=x).python(code, name=f"read {x}") for x in "ab")
        left.join_tables(right, on="k", name=name)
        return flow

    await site.deploy(flow("first"))
    await site.send("a", 1, kind="messages", to="first")
    await site.deploy(flow("second"))
    ((node, table),) = await site.dead_letters()
    assert (node, list(typed_json.read(table)["k"])) == ("first", [7])


async def test_a_file_does_not_replace_the_deployment_of_another(site):
    one, other = site.folder / "a" / "flows.json", site.folder / "b" / "flows.json"
    for file in (one, other):
        file.parent.mkdir()
        file.touch()

    def origin(file):
        return Origin(str(file), str(file.parent))

    await site.deploy(step("return msg"), origin=origin(one))
    await site.deploy(step("return None"), origin=origin(one), confirm=())
    assert list(await site.refusal(step("return msg"), origin=origin(other))) == ["replace"]
    one.unlink()  # it has moved
    await site.deploy(step("return msg"), origin=origin(other), confirm=())


async def test_a_rejected_revision_needs_consent_and_is_not_available(site):
    service, bad = site.service, step("return msg['qty']")
    await site.deploy(step("return msg"))
    await site.deploy(bad)
    await service.send("f", "start", {})
    await until(lambda: "KeyError" in str(service.journal("f").read("log")))
    assert (await service.status("f"))["nodes"]["step"]["errors"] == 1
    await service.rollback("f", 1, confirm=())
    await site.running()
    assert (await service.status("f"))["nodes"]["step"]["errors"] == 0
    first, second, _ = service.rollouts.history("f")["revisions"]
    assert (first["availability"], second["availability"]) == (1, 0)

    assert "installs revision 2 again" in (await site.refusal(bad))["rejected"]
    with pytest.raises(ConsentError, match="installs revision 2 again"):
        await service.rollback("f", 2, confirm=())
    await service.rollback("f", 2, confirm=["rejected"])
    failed = [each["failed"] for each in service.rollouts.history("f")["revisions"]]
    assert failed == [False, True, False, False]


async def test_a_canary_needs_consent_to_take_all_messages_or_to_lose_its_context(site):
    await site.deploy(step("return msg"))
    assert list(await site.refusal(asking("Pay"), rollout=CANARY)) == ["all-messages"]
    counting = step("flow.set('n', 1)")
    assert list(await site.refusal(counting, rollout=CANARY)) == ["discard-context"]
    edited = step("return {'payload': 1}").entries()
    assert (await site.service.put("f", edited, rollout=CANARY, confirm=()))["rollout"]


@pytest.mark.parametrize(("reply", "expected"), [("y\n", [[], ["rejected"]]), ("\n", [[]])])
async def test_a_terminal_asks_and_repeats_the_change(monkeypatch, capsys, reply, expected):
    monkeypatch.setattr(confirmation, "can_ask", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO(reply))
    attempts = []

    def change(confirm):
        attempts.append(confirm)
        require_consent([Harm("rejected", "It was rolled back.")], confirm)

    with contextlib.suppress(ConsentError):
        confirmation.confirmed(change, [])
    assert attempts == expected
    assert "It was rolled back.\nGo ahead? [y/N]" in capsys.readouterr().err
