"""The REST route for editor requests that need no running flow.

It serves the editor's images, scripts and form choices, and manages the secrets of nodes.
"""

import json
from functools import partial
from pathlib import Path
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
from vgd_kernel.services.inspection import Questions, choice_questions, editor_questions
from vgd_kernel.toolkit.runtime.folders import FlowFolder


class EditorHandler(VGDHandler):
    @allowed("flows:change")
    async def post(self, question: str) -> None:
        """Run a query with the request body as its arguments."""
        try:
            arguments = json.loads(self.request.body or b"{}")
        except json.JSONDecodeError, UnicodeDecodeError, RecursionError:
            arguments = None
        if not isinstance(arguments, dict):
            raise BodyError("The request body must be a JSON object.", [])
        if question == "choices" and not await has_permission(self, "deployments:change"):
            raise web.HTTPError(403, refusal("deployments:change"))  # it uses saved secrets
        store, source = secret_store(installed()), arguments.pop("source", None)
        folder = await self._folder(source) if question == "choices" else None
        own: dict[type, Any] = {} if folder is None else {FlowFolder: folder}
        file = Path(self.settings["server_root_dir"], str(source))
        own_place = partial(store.claim_id, owners=[(file, "")]) if source else str
        questions = Questions(
            editor_questions(installed(), store, own_place),
            choice_questions(installed(), store.inject, lambda: {**deployment_services(), **own}),
        )
        value = await questions.answer(f"editor.{question}", arguments)
        if question.startswith("secrets."):
            # deployments may run elsewhere, with secrets of their own
            arguments |= {"place": value} if isinstance(value, str) else {}
            self.request.body = json.dumps(arguments).encode()  # in case it is forwarded
            questions = Questions(editor_questions(installed(), (await self.platform()).secrets))
            await questions.answer(f"editor.{question}", arguments)
        self.answer({"value": value})

    async def _folder(self, source: Any) -> RunFolder | None:
        """Return the folder that a deployment of the flow file ``source`` would run in."""
        if not isinstance(source, str):
            return None
        deployments = (await self.platform())[Deployments]
        origin = await deployments.origin_of(source, None) or Origin()
        return folder_on_worker(origin, deployments.root, is_local=True)


ROUTES = [("/editor/{question}", EditorHandler)]
