"""REST routes for the map of jobs and datasets, for one dataset, and for refreshes."""

import asyncio

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import MAX_WAIT_S, Body, VGDHandler

from vgd_kernel.features.jobs.datasets.views import View
from vgd_kernel.features.jobs.service import Schedule


class RefreshBody(Body):
    """The datasets to refresh, and the IDs of the jobs whose effects the user accepts."""

    names: list[str] = Field(default_factory=list)
    confirm: list[str] = Field(default_factory=list)


class ClearDoubledBody(Body):
    """The dataset that the user has checked."""

    name: str


async def _view(handler: VGDHandler) -> View:
    """Return the datasets of the jobs in the query, which a hub's gateway sets for a guest."""
    only = handler.get_query_arguments("job") or None
    return await asyncio.to_thread((await handler.platform())[Schedule].datasets.view, only)


class MapHandler(VGDHandler):
    @allowed("jobs:read", share="narrowed")
    async def get(self) -> None:
        """Return all jobs and their datasets."""
        view = await _view(self)
        refresh = await (await self.platform())[Schedule].refreshes.active()
        refresh_id = refresh.id if refresh and not self.get_query_arguments("job") else ""
        self.answer(await asyncio.to_thread(view.map) | {"refresh": refresh_id})


class DatasetHandler(VGDHandler):
    @allowed("jobs:read", share="narrowed")
    async def get(self) -> None:
        """Return one dataset, with the jobs that write and read it."""
        view = await _view(self)
        self.answer(view.details(view.find(self.get_query_argument("name"))))


class ClearDoubledHandler(VGDHandler):
    @allowed("jobs:run")
    async def post(self) -> None:
        """Record that a dataset has no doubled rows, and return it."""
        body, catalog = self.body(ClearDoubledBody), (await self.platform())[Schedule].datasets
        name = await asyncio.to_thread(catalog.clear_doubled, body.name)
        self.answer((await asyncio.to_thread(catalog.view)).details(name))


class RefreshPlanHandler(VGDHandler):
    @allowed("jobs:read")
    async def get(self) -> None:
        """Return the jobs that a refresh would run."""
        refreshes = (await self.platform())[Schedule].refreshes
        self.answer((await refreshes.plan(self.get_query_arguments("name"))).describe())


class RefreshesHandler(VGDHandler):
    @allowed("jobs:run")
    async def post(self) -> None:
        """Start a refresh."""
        body, refreshes = self.body(RefreshBody), (await self.platform())[Schedule].refreshes
        cause = f"refresh by {self.user}"
        refresh = await refreshes.start(body.names, confirm=body.confirm, cause=cause)
        self.answer(refresh.describe(), 202 if refresh.id else 200)


class RefreshHandler(VGDHandler):
    @allowed("jobs:read")
    async def get(self, refresh: str) -> None:
        """Return the progress of a refresh; wait for its end if asked."""
        wait_s = self.query_number("wait_s", 0, most=MAX_WAIT_S, unit="s")
        refreshes = (await self.platform())[Schedule].refreshes
        self.answer((await refreshes.get(refresh, wait_s=wait_s)).describe())


ROUTES = [
    ("/datasets", MapHandler),
    ("/datasets/lookup", DatasetHandler),
    ("/datasets/clear-doubled", ClearDoubledHandler),
    ("/datasets/refresh-plan", RefreshPlanHandler),
    ("/datasets/refreshes", RefreshesHandler),
    ("/datasets/refreshes/{refresh}", RefreshHandler),
]
