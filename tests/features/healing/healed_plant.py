"""A platform with the default settings for healing, and workers in this process."""

import asyncio
from contextlib import AsyncExitStack

from servers import settings_of
from waiting import until, until_value

from vgd_kernel.app import Platform
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model import installed


class OwnWorkers:
    """A cluster whose workers are flow hosts in this process."""

    scheduler = dashboard = problem = ""

    def __init__(self):
        self.orders, self.stacks = asyncio.Queue(), {}
        self.grow()
        self.grow()

    async def run(self, on_cards):
        while True:
            if name := await self.orders.get():
                await self.stacks[name].aclose()
                continue
            name, stack = f"w{len(self.stacks) + 1}", AsyncExitStack()
            options = WorkerOptions("", name=name, host="127.0.0.1", embedded=True)
            hosting = host_flows(
                options, installed(), runtime_services(), {}, on_shutdown=print, on_scheduler=print
            )
            self.stacks[name] = stack
            on_cards([(await stack.enter_async_context(hosting)).card])

    def grow(self):
        self.orders.put_nowait("")

    def end(self, card):
        self.orders.put_nowait(card.name)

    def lost(self, card):
        pass

    async def exit_code(self, card):
        return None

    async def close(self):
        for stack in self.stacks.values():
            await stack.aclose()


class Plant:
    """A platform with the deployment "plant", whose rounds are 5 s long and come when called."""

    def __init__(self, folder):
        self.folder, self.now_s = folder, 0.0

    async def start(self):
        settings = settings_of(
            self.folder, telemetry={"metrics_interval_s": 300}, healing={"healing": "on"}
        )
        self.platform = Platform(settings, self.folder, cluster=OwnWorkers())
        self.platform.collector._monotonic = lambda: self.now_s
        await self.platform.start()
        self.service, self.healing = self.platform.deployments, self.platform.healing
        await until(lambda: len(self.service.workers()["workers"]) == 2)

    async def deploy(self, entries):
        await self.runs((await self.service.put("plant", entries))["revision"])

    async def runs(self, revision):
        await until(lambda: (self.state["state"], self.state["running"]) == ("running", revision))

    @property
    def state(self):
        return self.service.describe("plant")

    async def play(self, rounds, payloads):
        for _ in range(rounds):
            for payload in payloads:
                await self.service.send("plant", "n", {"payload": payload})
            await self.handled()
            self.now_s += 5
            await self.platform.collector.collect()
            await until(lambda: all(a["state"] != "running" for a in self.actions()))

    async def handled(self):
        await until_value(self.waiting, lambda count: not count)

    async def waiting(self):
        samples = await self.platform.collector.samples()
        return sum(sample.value for sample in samples if sample.name == "vgd_flow_queued")

    def actions(self, remedy=""):
        incidents = self.healing.overview()["incidents"]
        return [a for i in incidents for a in i["actions"] if remedy in ("", a["remedy"])]

    async def do(self, remedy, target=""):
        action = await self.healing.request("plant", remedy, target, by="ada")
        assert action["state"] == "done", action["sentence"]
        return action

    async def undo(self, action):
        assert (await self.healing.undo(action["id"], by="ada"))["state"] == "undone"

    def outputs(self):
        return [r.body["msg"]["payload"] for r in self.service.journal("plant").read("debug")]

    def log(self):
        return "\n".join(
            record.body["text"] for record in self.service.journal("plant").read("log")
        )
