"""REST routes that read the history of job runs and deployment messages, and retry a failed run."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from vgd_server.access import allowed, has_permission
from vgd_server.base import Body, BodyError, VGDHandler

from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.history import views
from vgd_kernel.features.history.job_runs import LATEST, JobHistories, read_source
from vgd_kernel.features.history.messages import MessageHistory
from vgd_kernel.features.history.views import compare, debug_pins
from vgd_kernel.features.jobs.run_history.graph import storable
from vgd_kernel.features.jobs.run_history.stored import StoredRun
from vgd_kernel.features.jobs.run_history.values import HistoryError
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed

VIEWS = ("comparison", "data", "messages", "pins")


class RetryBody(Body):
    """The failed node to retry from, by id or name; all failed nodes are retried together."""

    node: str = ""


class RepeatBody(Body):
    """The numbers of the items to run again; ``node`` names their loop, if there are several."""

    numbers: list[int]
    node: str = ""


class _ViewHandler(VGDHandler):
    async def show(
        self,
        view: str,
        stored: StoredRun,
        *,
        source: Callable[[], Awaitable[tuple[str, FlowDocument]]],
        other: Callable[[], Awaitable[StoredRun]],
    ) -> None:
        """Respond with a view; ``source`` loads the current flow, and ``other`` a second run."""
        node = self.get_query_argument("node", "")
        match view:
            case "data" | "messages" | "pins" if stored.is_pandas:
                raise HistoryError(
                    "The history has no cells of pandas steps. To see their rows, run the notebook "
                    "with vgd.watch()."
                )
            case "data":
                question = self.get_query_argument("question", "data.node")
                self.sends_data = question.startswith("data.")
                self.answer({"value": await views.answer(stored, question, self._arguments())})
            case "messages":
                self.answer(await asyncio.to_thread(views.messages, stored, node))
            case "pins":
                path, document = await source()
                pins = await asyncio.to_thread(debug_pins, stored, document, installed(), node)
                may_read = await has_permission(self, "flows:read")
                flow = {"flow": storable(document, installed())} if may_read else {}
                self.answer({**pins, **flow, "path": path if may_read else ""})
            case "comparison":
                rows = await asyncio.to_thread(compare, await other(), stored, installed())
                self.answer({"nodes": rows})
            case _:
                raise HistoryError(f"There is no view {view[:40]!r}. Use {', '.join(VIEWS)}.")

    def _arguments(self) -> dict[str, Any]:
        try:
            arguments = json.loads(self.get_query_argument("args", "{}"))
        except ValueError:
            arguments = None
        if not isinstance(arguments, dict):
            text = "The query parameter args must be a JSON object."
            raise BodyError(text, [{"field": "args", "text": "is not a JSON object"}])
        return arguments

    async def deployed_source(self, name: str, stored: StoredRun) -> tuple[str, FlowDocument]:
        """Return the file and the flow from which a deployment was made; see `read_source`."""
        platform = await self.platform()
        file = platform.root / str(platform[Deployments].describe(name).get("source") or "")
        return await asyncio.to_thread(read_source, platform.root, file, stored)


class RunHistoryHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str, run: str) -> None:
        self.answer(await (await self.platform())[JobHistories].entries(id, run))


class RunEntryHandler(_ViewHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str, run: str, entry: str) -> None:
        """Return a flow as it ran, and whether the run can be retried."""
        histories = (await self.platform())[JobHistories]
        entry, stored = await histories.open(id, run, entry)
        try:
            plan = (await histories.plan_retry(id, run, entry)).plan
            retry = {"is_possible": True, "note": plan.note}
        except VgdError as error:
            retry = {"is_possible": False, "note": str(error)}
        may_read = await has_permission(self, "flows:read")
        path = (await histories.source(id, run, entry, stored))[0] if may_read else ""
        described = views.describe(stored, may_read_flows=may_read)
        self.answer({"id": entry, **described, "path": path, "retry": retry})


class RunViewHandler(_ViewHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str, run: str, entry: str, view: str) -> None:
        """Return a node's data, the pins for debugging, or a comparison with another run."""
        histories = (await self.platform())[JobHistories]
        entry, stored = await histories.open(id, run, entry)

        async def other() -> StoredRun:
            before = self.get_query_argument("before", "")
            # a notebook may run several flows: compare the same one
            same = [
                each["id"]
                for each in (await histories.entries(id, before))["entries"]
                if each["name"] == stored.index["name"]
            ]
            is_same_place = entry in same and not stored.index["name"].endswith(".json")
            if stored.is_pandas and not same:
                raise HistoryError(f"Run {before} has no recorded pandas steps to compare with.")
            if is_same_place and not stored.is_pandas:  # each attempt has its own pandas steps
                chosen = entry
            elif same:
                chosen = same[-1]
            else:
                chosen = LATEST
            return (await histories.open(id, before, chosen))[1]

        source = partial(histories.source, id, run, entry, stored)
        await self.show(view, stored, source=source, other=other)


class RetryHandler(VGDHandler):
    @allowed("jobs:run", share="job")
    async def post(self, id: str, run: str) -> None:
        """Continue a failed run where it failed."""
        body, histories = self.body(RetryBody), (await self.platform())[JobHistories]
        self.answer(await histories.retry(id, run, body.node, cause=f"retry by {self.user}"), 202)


class ItemsHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str, run: str) -> None:
        """Return the finished items of a run's loops."""
        self.answer({"loops": await (await self.platform())[JobHistories].items(id, run)})


class RepeatItemsHandler(VGDHandler):
    @allowed("jobs:run", share="job")
    async def post(self, id: str, run: str) -> None:
        """Resume a run, and run chosen items of a loop again."""
        body, histories = self.body(RepeatBody), (await self.platform())[JobHistories]
        cause = f"items repeated by {self.user}"
        self.answer(
            await histories.repeat_items(id, run, body.numbers, body.node, cause=cause), 202
        )


class MessageHistoryHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return the failed messages and the samples of a deployment, newest first."""
        entries = await (await self.platform())[MessageHistory].entries(name)
        reason = "No message has been recorded yet, or the flow's history is disabled."
        self.answer({"entries": entries, "reason": "" if entries else reason})


class MessageEntryHandler(_ViewHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str, entry: str) -> None:
        """Return the flow with what each node did with one message."""
        stored = await (await self.platform())[MessageHistory].open(name, entry)
        # a user who may view a deployment sees its revisions
        described = views.describe(stored, may_read_flows=True)
        may_read = await has_permission(self, "flows:read")
        path = (await self.deployed_source(name, stored))[0] if may_read else ""
        self.answer({"id": entry, **described, "path": path})


class MessageViewHandler(_ViewHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str, entry: str, view: str) -> None:
        """Return a node's data, the pins for debugging, or a comparison with another message."""
        history = (await self.platform())[MessageHistory]
        stored = await history.open(name, entry)
        source = partial(self.deployed_source, name, stored)
        other = partial(history.open, name, self.get_query_argument("before", ""))
        await self.show(view, stored, source=source, other=other)


ROUTES = [
    ("/jobs/{id}/runs/{run}/history", RunHistoryHandler),
    ("/jobs/{id}/runs/{run}/history/{entry}", RunEntryHandler),
    ("/jobs/{id}/runs/{run}/history/{entry}/{view}", RunViewHandler),
    ("/jobs/{id}/runs/{run}/retry", RetryHandler),
    ("/jobs/{id}/runs/{run}/items", ItemsHandler),
    ("/jobs/{id}/runs/{run}/items/repeat", RepeatItemsHandler),
    ("/deployments/{name}/recordings", MessageHistoryHandler),
    ("/deployments/{name}/recordings/{entry}", MessageEntryHandler),
    ("/deployments/{name}/recordings/{entry}/{view}", MessageViewHandler),
]
