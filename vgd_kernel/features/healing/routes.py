"""REST routes for incidents, actions, healing rules and the dead-letter queue."""

from typing import Any, Literal

from pydantic import Field
from tornado import web
from vgd_server.access import allowed, has_permission, refusal
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.audit.extension import Watch
from vgd_kernel.features.healing.guards import Mode
from vgd_kernel.features.healing.incidents import Remedy
from vgd_kernel.features.healing.service import Healing

_OF_WORKERS = ("add_worker", "restart_worker")


class ActionBody(Body):
    """A request to apply a remedy, optionally as a dry run."""

    flow: str
    remedy: Remedy
    target: str = Field(default="", max_length=2000)
    dry_run: bool = False


class RuleBody(Body):
    """A healing rule; ``*`` matches every deployment or remedy."""

    flow: str = "*"
    remedy: Remedy | Literal["*"] = "*"
    mode: Mode | Literal["default"]


class ResendBody(Body):
    """An optional replacement message and receiving node."""

    msg: dict[str, Any] | None = None
    node: str = ""


class ResendAllBody(Body):
    """The node whose failed messages are resent; empty for all nodes."""

    node: str = ""


class _RemedyHandler(VGDHandler):
    async def check(self, remedy: str) -> None:
        """Require ``workers:change`` for a remedy that starts or stops workers."""
        if remedy in _OF_WORKERS and not await has_permission(self, "workers:change"):
            raise web.HTTPError(403, refusal("workers:change"))


class HealingHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self) -> None:
        """Return incidents, rules, forecasts and the capacity."""
        since, flow = self.query_number("since", 0), self.get_query_argument("flow", "")
        self.answer((await self.platform())[Healing].overview(since=since, flow=flow))


class ActionsHandler(_RemedyHandler):
    @allowed("deployments:change")
    async def post(self) -> None:
        """Apply a remedy, or describe it in a dry run."""
        body = self.body(ActionBody)
        await self.check(body.remedy)
        healing = (await self.platform())[Healing]
        self.answer(
            await healing.request(
                body.flow, body.remedy, body.target, by=self.user, dry_run=body.dry_run
            )
        )


class ApplyHandler(_RemedyHandler):
    @allowed("deployments:change")
    async def post(self, action: str) -> None:
        healing = (await self.platform())[Healing]
        await self.check(healing.remedy_of(action))
        self.answer(await healing.apply(action, by=self.user))


class UndoHandler(_RemedyHandler):
    @allowed("deployments:change")
    async def post(self, action: str) -> None:
        healing = (await self.platform())[Healing]
        await self.check(healing.remedy_of(action))
        self.answer(await healing.undo(action, by=self.user))


class RulesHandler(_RemedyHandler):
    @allowed("deployments:change")
    async def put(self) -> None:
        body = self.body(RuleBody)
        await self.check(body.remedy)
        healing = (await self.platform())[Healing]
        mode = None if body.mode == "default" else body.mode
        self.answer({"rules": await healing.set_rule(body.flow, body.remedy, mode, by=self.user)})


class DeadLettersHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self, name: str) -> None:
        self.answer({"messages": await (await self.platform())[Healing].quarantine.messages(name)})

    @allowed("deployments:run")
    async def post(self, name: str) -> None:
        """Resend all messages, or those of one node."""
        body = self.body(ResendAllBody)
        self.answer(await (await self.platform())[Healing].quarantine.send_all(name, body.node))


class DeadLetterHandler(VGDHandler):
    @allowed("deployments:run")
    async def post(self, name: str, message: str) -> None:
        """Resend a message, or a corrected version of it."""
        body, id = self.body(ResendBody), self.path_number("message", message)
        quarantine = (await self.platform())[Healing].quarantine
        self.answer({"node": await quarantine.send(name, id, body.msg, node=body.node)})

    @allowed("deployments:run")
    async def delete(self, name: str, message: str) -> None:
        id = self.path_number("message", message)
        await (await self.platform())[Healing].quarantine.drop(name, id)
        self.set_status(204)
        self.finish()


WATCHES = [("healing", Watch)]
ROUTES = [
    ("/healing", HealingHandler),
    ("/healing/actions", ActionsHandler),
    ("/healing/actions/{action}/apply", ApplyHandler),
    ("/healing/actions/{action}/undo", UndoHandler),
    ("/healing/rules", RulesHandler),
    ("/deployments/{name}/set-aside", DeadLettersHandler),
    ("/deployments/{name}/set-aside/{message}", DeadLetterHandler),
]
