"""REST routes of the palette manager, for the packages of this server's user or space."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler
from vgd_server.people import Person, person_of

from vgd_kernel.features.audit.extension import note
from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.community.installed import palette_manager
from vgd_kernel.features.community.palette.manager import PaletteManager
from vgd_kernel.features.community.palette.requests import CHANGING, READING, PackageError

_NO_ARGUMENTS = frozenset({"space", "token", "_xsrf"})


class ChangeBody(Body):
    """The arguments of a change; each question takes some of them."""

    packages: list[str] = []  # noqa: RUF012 - pydantic copies it
    scripts: bool = False
    name: str = ""


class PackagesHandler(VGDHandler):
    @allowed("palette:read", verbatim=True)
    async def get(self, question: str) -> None:
        """Handle a read-only request, whose arguments are the query parameters."""
        manager = await self._manager(question, READING)
        arguments = {
            name: ",".join(self.get_query_arguments(name)).split(",")
            if name == "packages"
            else self.get_query_argument(name)
            for name in self.request.query_arguments
            # JupyterLab adds a number without a value, against caches
            if name not in _NO_ARGUMENTS and not name.isdecimal()
        }
        answer = await manager.ask(question, arguments)
        if question == "list":
            answer["hasSpace"] = bool(self.settings["vgd_settings"]().rights.hub_service)
        self.answer(answer)

    @allowed("palette:change")
    async def post(self, question: str) -> None:
        """Begin or cancel an installation, or remove a package; the audit log names packages."""
        manager = await self._manager(question, CHANGING)
        body = self.body(ChangeBody)
        names = " ".join([*body.packages, body.name]).strip()[:500]
        what = f"palette {question} {names}{' with scripts' if body.scripts else ''}".strip()
        try:
            answer = await manager.ask(question, body.model_dump(exclude_unset=True))
        except PackageError:
            note(self, "palette:change", what, 400)
            raise
        note(self, "palette:change", what, 200)
        if question.startswith("add") and manager.installation is not None:
            log = self.settings["vgd_audit"]()
            manager.installation.when_ended(partial(_note_installed, log, person_of(self)))
        self.answer(answer)

    async def _manager(self, question: str, questions: Sequence[str]) -> PaletteManager:
        if self.get_query_argument("space", ""):
            await self.platform()  # forwards the request if that is another process
        if question not in questions:
            raise PackageError(
                f"Unknown request {question[:40]!r} for {self.request.method}; expected one of "
                f"{', '.join(questions)}."
            )
        if "vgd_palette" not in self.settings:
            self.settings["vgd_palette"] = palette_manager(self.settings["vgd_settings"]())
        manager: PaletteManager = self.settings["vgd_palette"]
        return manager


def _note_installed(log: AuditLog, person: Person, status: dict[str, Any]) -> None:
    for package in status["installed"]:
        log.note(
            f"palette installed {package['name']}@{package['version']}",
            200,
            who=person.username,
            address=person.address,
            space=person.space,
            permission="palette:change",
        )


ROUTES = [("/packages/{question}", PackagesHandler)]
