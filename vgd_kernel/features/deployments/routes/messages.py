"""REST routes that send messages and queries to a deployment, and read its output and log."""

from typing import Any

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import MAX_WAIT_S, Body, VGDHandler, wants_marked_numbers

from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.services.typed_json import without_exact
from vgd_kernel.toolkit.values.preview import with_null_cells
from vgd_kernel.toolkit.values.serialize import with_null_numbers


class MessageBody(Body):
    """A message for a node, given by ID or name; an empty message presses an inject node."""

    node: str
    msg: dict[str, Any] = Field(default_factory=dict)
    device: str = ""


class QuestionBody(Body):
    """A query for a node (by ID or name), or about calls, approvals and threads."""

    node: str = ""
    question: str
    args: dict[str, Any] = Field(default_factory=dict)


class MessagesHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return debug messages after a sequence number, optionally waiting for the first."""
        deployments = (await self.platform())[Deployments]
        node = self.get_query_argument("node", "")
        after = int(self.query_number("after", 0))
        wait_s = self.query_number("wait_s", 0, most=MAX_WAIT_S, unit="s")
        is_marked = wants_marked_numbers(self)
        journal = deployments.journal(name)
        id = await deployments.node_id(name, node) if node else ""
        records = await journal.wait("debug", after=after, node=id, timeout_s=wait_s)
        bodies = [record.body for record in records]
        if not is_marked:
            bodies = [
                {**body, **{key: with_null_numbers(body[key]) for key in ("msg", "value")}}
                for body in bodies
            ]
        if self.get_query_argument("exact", "") != "true":
            bodies = [without_exact(body) for body in bodies]
        messages = [
            {"seq": record.seq, **body} for record, body in zip(records, bodies, strict=True)
        ]
        self.answer({"messages": messages, "next": records[-1].seq if records else after})

    @allowed("deployments:run", share="deployment")
    async def post(self, name: str) -> None:
        body = self.body(MessageBody)
        deployments = (await self.platform())[Deployments]
        self.answer({"node": await deployments.send(name, body.node, body.msg, body.device)}, 202)


class QuestionsHandler(VGDHandler):
    @allowed("deployments:run", share="deployment")
    async def post(self, name: str) -> None:
        """Query a running node and return its response."""
        body = self.body(QuestionBody)
        is_marked = wants_marked_numbers(self)
        deployments = (await self.platform())[Deployments]
        if not body.node and body.question.startswith(("calls.", "graph.", "person.")):
            value = await deployments.ask(name, body.question, body.args)
        else:
            node = await deployments.node_id(name, body.node)
            query = {"node": node, "name": body.question, "args": body.args}
            value = await deployments.ask(name, "node.do", query)
        self.answer({"value": value if is_marked else with_null_cells(value)})


class LogsHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return the lines after a sequence number, optionally waiting for the first."""
        deployments = (await self.platform())[Deployments]
        after = int(self.query_number("after", 0))
        wait_s = self.query_number("wait_s", 0, most=MAX_WAIT_S, unit="s")
        records = await deployments.journal(name).wait("log", after=after, timeout_s=wait_s)
        logs = [{"seq": record.seq, **record.body} for record in records]
        self.answer({"logs": logs, "next": records[-1].seq if records else after})


ROUTES = [
    ("/deployments/{name}/messages", MessagesHandler),
    ("/deployments/{name}/questions", QuestionsHandler),
    ("/deployments/{name}/logs", LogsHandler),
]
