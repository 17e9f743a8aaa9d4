"""REST routes for alerts, their rules, and silences."""

from typing import Annotated

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.audit.extension import Watch
from vgd_kernel.features.monitoring.alerts import Alerts
from vgd_kernel.toolkit.units.times import Seconds

MAX_SILENCE_S = 366 * 86_400

_Text = Annotated[str, Field(max_length=500)]


class AlertsHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self) -> None:
        """Return the alerts, those that were resolved, and the silences."""
        platform = await self.platform()
        self.answer(platform[Alerts].overview(self.query_number("since", 0.0)))


class AcknowledgeHandler(VGDHandler):
    @allowed("deployments:change")
    async def post(self, id: str) -> None:
        platform = await self.platform()
        self.answer(await platform[Alerts].acknowledge(id, by=self.user))


class RulesHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self) -> None:
        platform = await self.platform()
        self.answer({"rules": platform[Alerts].rules()})


class SilenceBody(Body):
    """The labels of the alerts to mute, and the duration."""

    matchers: dict[_Text, _Text] = Field(min_length=1, max_length=20)
    duration_s: Seconds = Field(default=3600.0, gt=0, le=MAX_SILENCE_S)
    comment: _Text = ""


class SilencesHandler(VGDHandler):
    @allowed("deployments:change")
    async def post(self) -> None:
        body = self.body(SilenceBody)
        alerts = (await self.platform())[Alerts]
        self.answer(
            await alerts.silence(
                body.matchers, body.duration_s, by=self.user, comment=body.comment
            ),
            201,
        )


class SilenceHandler(VGDHandler):
    @allowed("deployments:change")
    async def delete(self, id: str) -> None:
        platform = await self.platform()
        await platform[Alerts].unsilence(id)
        self.set_status(204)
        self.finish()


WATCHES = [("silence", Watch)]
ROUTES = [
    ("/alerts", AlertsHandler),
    ("/alerts/{id}/acknowledge", AcknowledgeHandler),
    ("/alert-rules", RulesHandler),
    ("/silences", SilencesHandler),
    ("/silences/{id}", SilenceHandler),
]
