"""The backend of the ``vgd serve`` editor: checks permissions and answers its requests.

It handles the general canvas requests, ``flows.*`` for the draft and ``packages.*``, and routes a
request to the process that owns its node.
"""

import asyncio
from collections.abc import Mapping
from functools import partial
from typing import Any, get_args

from vgd_kernel.equipment import sandbox_site
from vgd_kernel.features.community.palette.requests import CHANGING, READING
from vgd_kernel.features.nodered.admin.access import allows
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.nodes import refuse_used_module
from vgd_kernel.features.nodered.admin.request import AdminRequest, User, json_answer
from vgd_kernel.features.nodered.editor.drafts import for_canvas, from_canvas
from vgd_kernel.features.nodered.editor.feed import PERMISSIONS, Feed
from vgd_kernel.features.nodered.editor.viewer import REFS_PER_PROCESS, Viewer
from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.features.nodered.runtime.runtime import DeployKind
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.model.catalog.palette import palette
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.services.confinement.access import Access, Subject
from vgd_kernel.services.confinement.grants import SandboxChoice
from vgd_kernel.services.inspection import Questions, choice_questions
from vgd_kernel.services.inspection.editor_requests import export_questions
from vgd_kernel.services.inspection.files import FlowFiles
from vgd_kernel.services.network.responses import Answer
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.runtime.folders import FlowFolder, folder_of
from vgd_kernel.toolkit.security.confinement import Policy

_PERMISSIONS = {
    **dict.fromkeys(
        ("flows.get", "editor.migrate", "editor.picture", "editor.script", "run.http"), "flows.read"
    ),
    **dict.fromkeys(("editor.session", "palette.get"), "flows.read"),
    **dict.fromkeys(("context.list", "context.read", "value.get", "value.text"), "context.read"),
    **dict.fromkeys(("context.set", "context.delete"), "context.write"),
    **{f"packages.{name}": "nodes.read" for name in READING},
    **{f"packages.{name}": "nodes.write" for name in CHANGING},
    "node.send": "inject.write",
}
"""Any other question needs ``flows.write``, unless it is marked as read-only."""

_WHOLE_MESSAGES = ("data.", "peek.", "run.seen", "record.at", "record.steps", "record.text")
"""Denied to read-only users, as in Node-RED: ``msg.req`` has visitors' passwords and cookies."""


class EditorBackend:
    """Serves all editors of one runtime; ``feed`` holds their WebSockets."""

    def __init__(self, api: AdminApi, settings: Settings) -> None:
        self._api, self._runtime, self._settings = api, api.runtime, settings
        viewer, registry, options = Viewer(), api.runtime.registry, api.runtime.options
        self.feed = Feed(api, viewer)
        self._services = dict(options.services)
        if options.folder is not None:
            self._services[FlowFolder] = options.folder
        self._read_only = viewer.questions.read_only()
        self._questions = Questions(
            {
                "flows.get": self._flows,
                "flows.deploy": self._deploy,
                "palette.get": lambda: asyncio.to_thread(palette, registry),
                "editor.reach": self._reach,
            },
            {f"packages.{name}": partial(self._packages, name) for name in (*READING, *CHANGING)},
            export_questions(registry),
            choice_questions(registry, self._with_secrets, lambda: self._services),
            further=lambda: viewer.questions,
        )
        self._reads_files = not self._services[Policy].confined
        if self._reads_files:
            tables = TablePreviews(
                lambda: registry,
                viewer.last_messages,
                lambda: options.environment,
                self._with_secrets,
                lambda: self._services,
            )
            self._questions.add(tables.questions())
            self._questions.add(FlowFiles(lambda: self._services).questions())

    async def answer(self, request: AdminRequest) -> Answer:
        """Answer ``POST …/ask/QUESTION``, whose body has the arguments.

        Raises:
            RefusedError: The user lacks a permission, or the question fails.
        """
        question, args, user = request.params["question"], request.fields(), request.user
        if not str(request.headers.get("content-type")).startswith("application/json"):
            raise RefusedError("Send the arguments as application/json.", status=415)
        for permission in (*PERMISSIONS, self._permission(question, args)):
            if not _has_permission(user, permission):
                text = f"This requires the permission {permission}. Log in as a user who has it."
                raise RefusedError(text, status=403, code="forbidden")
        if question == "editor.session":
            return json_answer(self._session(user))
        try:
            value = await self._route(question, args)
            if question == "run.http":
                # The key bypasses a page's password. Only Jupyter's proxy needs it.
                value.pop("key", None)
            return json_answer(value)
        except RefusedError:
            raise
        except VgdError as error:
            raise RefusedError(str(error), code=type(error).__name__) from None

    def _permission(self, question: str, args: Mapping[str, Any]) -> str:
        is_message = (
            question.startswith("value.") and next(iter(args.get("path", ())), "msg") == "msg"
        )
        if is_message or question.startswith(_WHOLE_MESSAGES):
            return "flows.write"
        default = "flows.read" if question in self._read_only else "flows.write"
        return _PERMISSIONS.get(question, default)

    async def _route(self, question: str, args: Mapping[str, Any]) -> Any:
        """Send a request to the process that owns its node, context or value."""
        node, pool = str(args.get("node", "")), self._runtime.pool
        if (question, args.get("name")) == ("node.do", "admin") and (run := self._runtime.run):
            request = args.get("args") or {}
            return await Questions({"admin": run.ask_packages}).answer("admin", request)
        if question == "node.send" and self._runtime.entry(node) is None:
            raise RefusedError("This node is not deployed yet. Deploy the flows first.")
        if pool is not None and not question.startswith(("table.", "editor.", "run.http")):
            ref, scope = args.get("ref"), str(args.get("scope", "")).partition(":")[0]
            number = pool.number_of(node or scope)
            number = ref // REFS_PER_PROCESS if isinstance(ref, int) else number
            if question in ("debug.set", "debug.pause", "record.start", "trace.follow"):
                raise RefusedError(
                    "Breakpoints, recordings and traces need a single process. Start vgd serve "
                    "without --processes."
                )
            if number:
                return await pool.inspect(number, question, args)
        return await self._questions.answer(question, args)

    def _session(self, user: User | None) -> dict[str, Any]:
        api = self._api
        return {
            "title": api.files.flows.name,
            "user": user.name if user else "",
            "isAnonymous": user is not None and user.anonymous,
            "mayEdit": _has_permission(user, "flows.write"),
            "mayInject": _has_permission(user, "inject.write"),
            "readsFiles": self._reads_files,
            "adminRoot": api.admin_root,
            "nodeRoot": api.node_root,
        }

    def _flows(self) -> dict[str, Any]:
        return {"flows": for_canvas(self._runtime), "rev": self._runtime.revision}

    async def _deploy(
        self, flows: list[Any], secrets: Mapping[str, Any], rev: str, kind: DeployKind
    ) -> dict[str, Any]:
        if kind not in get_args(DeployKind):
            raise RefusedError(f"Unknown deployment type {kind!r}. Use full, flows or nodes.")
        self._runtime.check_revision(rev)
        entries, credentials = from_canvas(self._runtime, flows, secrets)
        self._runtime.deploy_warning = ""
        await self._runtime.deploy(
            entries, kind=kind, credentials=credentials, revision=rev, respects_file=True
        )
        warning = self._runtime.deploy_warning
        return self._flows() | ({"warning": warning} if warning else {})

    def _with_secrets(self, entries: Any) -> list[Entry]:
        return self._runtime.credentials.give(entries)

    async def _packages(self, question: str, /, **arguments: Any) -> Any:
        if question == "remove":
            refuse_used_module(self._api, str(arguments.get("name")))
        return await self._api.palette().ask(question, arguments)

    async def _reach(self, flow: list[Entry], sandbox: bool | None = None) -> dict[str, Any]:
        """Return the resources that a flow being imported would access."""
        folder = folder_of(self._services.__getitem__).path.absolute()
        access = Access(self._settings.sandbox, folder, sandbox_site(self._settings))
        choice = access.changed("imported", SandboxChoice(), sandbox, None)
        name, entries = self._api.files.flows.stem, FlowDocument(flow).entries()
        return await asyncio.to_thread(
            access.preview, Subject("imported", name, "", entries, choice)
        )


def _has_permission(user: User | None, permission: str) -> bool:
    return user is None or allows(user.permissions, permission)
