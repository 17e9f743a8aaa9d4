"""The REST route for editor queries that need no run: images, scripts, choices and secrets."""

from __future__ import annotations

import json
from typing import Any

from tornado import web
from vgd_server.access import allowed, has_permission, refusal
from vgd_server.base import BodyError, VGDHandler

from vgd_kernel.app import deployment_services, secret_store
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.features.deployments.folders import folder_on_worker
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.registry import installed
from vgd_kernel.model.runtime.folders import FlowFolder
from vgd_kernel.services.inspection import Questions, choice_questions, editor_questions
from vgd_kernel.services.secrets import SecretStore


class EditorHandler(VGDHandler):
    @allowed("flows:change")
    async def post(self, question: str) -> None:
        """Run a query with the request body as its arguments."""
        try:
            arguments = json.loads(self.request.body or b"{}")
        except (json.JSONDecodeError, UnicodeDecodeError, RecursionError):
            arguments = None
        if not isinstance(arguments, dict):
            raise BodyError("The request body must be a JSON object.", [])
        if question == "choices" and not await has_permission(self, "deployments:change"):
            raise web.HTTPError(403, refusal("deployments:change"))  # it uses saved secrets
        registry = installed()
        folder = (
            await self._folder(arguments.pop("source", None)) if question == "choices" else None
        )
        value = await _answer(question, arguments, secret_store(registry), folder)
        if question.startswith("secrets."):
            # deployments may run elsewhere, with secrets of their own
            await _answer(question, arguments, (await self.platform()).secrets)
        self.answer({"value": value})

    async def _folder(self, source: Any) -> RunFolder | None:
        """Return the folder of the flow file that a form belongs to, as a deployment has it."""
        if not isinstance(source, str):
            return None
        deployments = (await self.platform())[Deployments]
        origin = await deployments.origin_of(source, None) or Origin()
        return folder_on_worker(origin, deployments.root, is_local=True)


async def _answer(
    question: str, arguments: dict[str, Any], secrets: SecretStore, folder: RunFolder | None = None
) -> Any:
    own: dict[type, Any] = {} if folder is None else {FlowFolder: folder}
    questions = Questions(
        editor_questions(installed(), secrets),
        choice_questions(installed(), secrets.give, lambda: {**deployment_services(), **own}),
    )
    return await questions.answer(f"editor.{question}", arguments)


ROUTES = [("/editor/{question}", EditorHandler)]
