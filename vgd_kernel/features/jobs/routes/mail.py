"""The ``POST /mail`` route, which sends a flow's email through the platform's mail server."""

import asyncio
from dataclasses import asdict

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.jobs.delivery import send_mail
from vgd_kernel.features.jobs.mail import MailBody
from vgd_kernel.features.jobs.settings import ScheduleSettings


class _Body(Body, MailBody):
    """An email, without unknown fields."""


class MailHandler(VGDHandler):
    @allowed("jobs:change")
    async def post(self) -> None:
        """Send an email. A user who may add jobs can already do so with notifications."""
        mail = self.body(_Body).to_mail()
        settings = (await self.platform()).settings[ScheduleSettings]
        rejections = await asyncio.to_thread(send_mail, settings, mail)
        self.answer({"rejections": [asdict(each) for each in rejections]})


ROUTES = [("/mail", MailHandler)]
