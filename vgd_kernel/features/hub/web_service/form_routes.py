"""Serves the forms of jobs behind the hub's login and shares.

A cookie cannot start a run, so the page gets a ticket, as in `page_routes`. The ticket reaches only
this job's form and report, with the permissions that its user has at the time of each request.
"""

import asyncio

from tornado import web

from vgd_kernel.features.hub.web_service.gateway import ProxyHandler
from vgd_kernel.features.hub.web_service.page_routes import POLICY, Tickets, Visit, user_of
from vgd_kernel.features.jobs.routes.form_page import TICKET_HEADER, form_page


class _FormHandler(ProxyHandler):
    @property
    def tickets(self) -> Tickets:
        tickets: Tickets = self.settings.setdefault("vgd_form_tickets", Tickets())
        return tickets

    def set_default_headers(self) -> None:
        self.set_header("Content-Security-Policy", POLICY)
        self.set_header("Cache-Control", "no-store")


class FormPageHandler(_FormHandler):
    """``/forms/{space}/{job}``: the page. It has no data, so any user gets it."""

    async def get(self, space: str, job: str) -> None:
        if await self.page_user():
            ticket = self.tickets.issue(Visit(space, job, "", self.hub_auth.get_token(self)))
            self.finish(await asyncio.to_thread(form_page, ticket))


class FormRequestHandler(_FormHandler):
    """``/forms/{space}/{job}/{route}``: forwards the page's requests to the job's routes."""

    has_token = True
    _username = ""

    def set_default_headers(self) -> None:
        """Accept any origin: the page has none, and cookies are ignored here."""
        super().set_default_headers()
        self.set_header("Access-Control-Allow-Origin", "*")
        self.set_header("Access-Control-Allow-Headers", TICKET_HEADER)

    def check_xsrf_cookie(self) -> None:
        """Skip the check: a request without the ticket can do nothing."""

    def options(self, *arguments: str) -> None:
        self.set_status(204)

    async def get(self, space: str, job: str, route: str) -> None:
        visit = self.tickets.visits.get(self.request.headers.get(TICKET_HEADER, ""))
        user = None
        if visit is not None and visit == Visit(space, job, "", visit.token):
            user = await user_of(self, visit)
        if user is None:
            raise web.HTTPError(401, "This page has expired. Reload it.")
        self._username = user["name"]
        path = f"jobs/{job}/{route}"
        try:
            person = await self.enter(space, user, path)
        except web.HTTPError:
            text = "This job is not shared with you (%s). Ask the person who sent you the link."
            raise web.HTTPError(404, text, user["name"]) from None
        await self.forward(person, f"{path}?{self.request.query}")

    post = get

    def on_finish(self) -> None:
        """Audit each submission here, because users can edit their spaces' logs."""
        if self.request.method == "POST" and self._username:
            self.settings["vgd_spaces"].audit.note(
                f"POST {self.request.path}",
                self.get_status(),
                who=self._username,
                address=str(self.request.remote_ip),
                space=self.path_args[0],
            )


def form_routes(prefix: str) -> list[tuple[str, type[web.RequestHandler]]]:
    page = prefix + r"forms/([^/]+)/([\w-]+)"
    return [(page, FormPageHandler), (page + r"/(form|form/\w+|report)", FormRequestHandler)]
