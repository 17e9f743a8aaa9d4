"""The REST route for events that trigger jobs by topic."""

from __future__ import annotations

from typing import Any

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.jobs.routes.answers import answer
from vgd_kernel.features.jobs.service import Schedule


class EventBody(Body):
    """A message."""

    topic: str = Field(min_length=1)
    payload: Any = None


class EventsHandler(VGDHandler):
    @allowed("jobs:run")
    async def post(self) -> None:
        """Run the jobs that wait for a message on this topic."""
        body = self.body(EventBody)
        runs = await (await self.platform())[Schedule].happened(body.topic, body.payload)
        await answer(self, {"runs": [run.model_dump(mode="json") for run in runs]}, 202)


ROUTES = [("/events", EventsHandler)]
