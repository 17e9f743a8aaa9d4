"""REST route that finds an item's plaintext secrets before sharing, and moves them to the store."""

import asyncio
import re
from functools import partial
from pathlib import Path
from typing import Any

from tornado import web
from vgd_server.access import allowed, has_permission, refusal
from vgd_server.base import VGDHandler
from vgd_server.people import person_of
from vgd_server.viewers import Mask, mask_of

from vgd_kernel.app import secret_store
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.features.hub.extension.definitions import code_in
from vgd_kernel.features.hub.routes.item_code import Part, parts_of
from vgd_kernel.features.jobs.extension import saving
from vgd_kernel.features.jobs.notebook_secrets import reference
from vgd_kernel.features.jobs.running.flow_parameters import STARTING
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.model.document.file_style import FileStyle
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.node import DOCUMENT_FIELDS
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets.intake import Intake
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.system.files import write_atomic
from vgd_kernel.toolkit.security.hidden_values import hidden_values, likely_secrets
from vgd_kernel.toolkit.security.literal_secrets import with_values


async def requested_item(handler: VGDHandler, action: str) -> tuple[str, str]:
    """Return the kind and name of the query's item, if the user may ``read`` or ``change`` it."""
    kind, name = (handler.get_query_argument(key, "") for key in ("kind", "name"))
    if kind not in ("job", "deployment", "flow"):
        raise FlowError(f"Unknown kind {kind[:40]!r}. Use job, deployment or flow.")
    if not await has_permission(handler, needed := f"{kind}s:{action}"):
        raise web.HTTPError(403, refusal(needed))
    return kind, name


class PlainSecretsHandler(VGDHandler):
    @allowed("spaces:read")
    async def get(self) -> None:
        await self._list(move=False)

    @allowed("secrets:change")
    async def post(self) -> None:
        """Move the secrets that a reference can replace, and list the others."""
        await self._list(move=True)

    async def _list(self, *, move: bool) -> None:
        kind, name = await requested_item(self, "change" if move else "read")
        if move and kind == "flow":  # before the request is forwarded to a hub's space
            await self._move_in_file(name)
        platform = await self.platform()

        def moved(rows: list[Any], scope: str = f"{kind}:{name}") -> list[Any]:
            own = secret_store(installed())  # checks and notebooks may have a store of their own
            rows = own.extract_with(scope, partial(_moved, rows, path))
            platform.secrets.set_many(own.used_by(rows))
            wait_until_shared(platform.secrets.folder)
            return rows

        def in_revision(revision: Revision) -> list[Any]:
            source = revision.origin.source  # in its file's scope, it gets the same references
            scope = f"flow:{source}" if source else f"{kind}:{name}"
            return moved(revision.flow, scope) if revision.deployment == name else revision.flow

        path = name
        if move and kind == "job":
            job = (await platform[Schedule].get(name)).model_dump(mode="json")
            rows, path = [{field: job[field]} for field in ("notify", "parameters")], job["target"]
            if (new := await asyncio.to_thread(moved, rows)) != rows:
                await platform[Schedule].change(name, new[0] | new[1], by=self.user)
        if move and kind == "deployment":  # a reference runs like its value, so nothing restarts
            change = platform.store[DeploymentTable].change_flows
            await asyncio.to_thread(change, "id", in_revision)  # every flow has an "id"
        path, parts = await parts_of(platform, kind, name)
        self.answer({"secrets": await asyncio.to_thread(_listed, parts, path, await mask_of(self))})

    async def _move_in_file(self, path: str) -> None:
        """Rewrite a flow file, once both its owner's notebooks and their space have its secrets."""
        root = await asyncio.to_thread(Path(self.contents_manager.root_dir).resolve)
        file = (root / path).resolve()
        is_flow = file.suffix == ".json" and file.is_relative_to(root)
        old = await asyncio.to_thread(code_in, file) if is_flow else []
        move = partial(_moved, old, path)
        if await asyncio.to_thread(move, Intake({}, "", installed())) == old:
            return
        if (space := person_of(self).space) and not space.startswith("@"):
            raise FlowError(
                f"The notebooks of {space} could not read secrets that are moved from here. Move "
                f"those of {path} in that user's JupyterLab or its terminal, without --space."
            )
        new = await asyncio.to_thread(secret_store(installed()).extract_with, f"flow:{path}", move)
        await self.settings["vgd_intake"].send(new)
        async with saving(self, path):
            text = FileStyle(await asyncio.to_thread(file.read_text, "utf-8")).write(new)
            await asyncio.to_thread(write_atomic, file, text.encode())


def _moved(rows: list[Any], target: str, intake: Intake) -> list[Any]:
    """Return entries, or a job's fields, with references in place of their likely secrets."""

    def parameter(name: str, value: Any) -> Any:
        if not likely_secrets({"parameters": {name: value}}, certain=True):
            return value
        if target.endswith(".ipynb"):
            return reference(intake, name, value)
        is_movable = isinstance(value, str) and name not in STARTING
        return intake.parameter(name, value, is_secret=True) if is_movable else value

    def replaced(value: Any, secrets: dict[str, str]) -> Any:
        if isinstance(value, dict):
            return {key: replaced(item, secrets) for key, item in value.items()}
        if isinstance(value, list):
            return [replaced(item, secrets) for item in value]
        if not secrets or not isinstance(value, str) or "`" in value:
            return value  # a reference is a syntax error in a JavaScript template
        pattern = "|".join(sorted(map(re.escape, secrets), key=len, reverse=True))
        return re.sub(pattern, lambda match: intake.named(secrets[match[0]], match[0]), value)

    def in_row(row: dict[str, Any]) -> dict[str, Any]:
        if row.keys() == {"parameters"}:
            return {"parameters": {k: parameter(k, v) for k, v in row["parameters"].items()}}
        secrets, fields = likely_secrets(row, certain=True), row.keys() - DOCUMENT_FIELDS
        kind = installed().get(str(row.get("type")))
        for text in list(secrets):  # with escapes in code, a secret's text is not its value
            probe = {k: v.replace(text, "${secret:-}") for k, v in row.items() if type(v) is str}
            if with_values(row | probe, kind, {"-": text}.get) != row:
                del secrets[text]
        return row | {key: replaced(row[key], secrets) for key in fields}

    return [row if "cell_type" in row else in_row(row) for row in rows]


def _listed(parts: list[Part], target: str, mask: Mask) -> list[dict[str, Any]]:
    """List the secrets, and the possible keys that would be moved with them, unless released."""
    listed: dict[tuple[str, str], bool] = {}
    for part in parts:
        moved = part.content
        if part.is_rewritable:
            (moved,) = _moved([part.content], target, Intake({}, "", installed()))
        left = likely_secrets(moved, part.flow)
        for hidden in hidden_values(part.content, part.flow):
            is_movable = left.keys().isdisjoint(hidden.texts)
            is_secret = hidden.is_secret or is_movable or mask.is_stored(hidden.value)
            if hidden.texts and is_secret and not mask.is_released(hidden.value):
                listed[part.place, hidden.name] = is_movable
    return [{"place": p, "name": name, "is_movable": can} for (p, name), can in listed.items()]


ROUTES = [("/plain-secrets", PlainSecretsHandler)]
