"""The palette manager, which handles package requests from the canvas, REST API and CLI."""

import asyncio
import inspect
import threading
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Protocol

from vgd_kernel.features.community.catalogue import Catalogue
from vgd_kernel.features.community.palette.forms import EDITOR, OriginalForms
from vgd_kernel.features.community.palette.install_task import InstallTask
from vgd_kernel.features.community.palette.installer import Installer, Installers
from vgd_kernel.features.community.palette.lookup import Lookup, checked
from vgd_kernel.features.community.palette.manifests import Json
from vgd_kernel.features.community.palette.npm import Npm
from vgd_kernel.features.community.palette.requests import PackageError
from vgd_kernel.features.community.palette.specs import as_allowed, parse_spec
from vgd_kernel.features.community.settings import PaletteSettings
from vgd_kernel.features.community.user_settings import PackageRules

MAX_WAIT_S = 0.5
"""How long ``progress`` waits for completion, so that polling clients need no delay."""


class Runtime(Protocol):
    """Locates Node-RED's runtime; see `vgd_kernel.features.community.installation`."""

    def runtime(self) -> Path | None:
        """Return its folder; None when it has yet to be installed."""

    def ensure_runtime(self) -> Path:
        """Return its folder, installing it first if necessary."""


class PaletteManager:
    """Manages the packages of one user or space. Requests block and are thread-safe.

    Attributes:
        may_install: Whether the settings allow any package.
    """

    def __init__(
        self,
        folder: Path,
        npm: Callable[[], Npm],
        settings: PaletteSettings,
        runtime: Runtime | None = None,
        *,
        catalogue: Catalogue | None = None,
        installs_in_user_folder: bool = False,
    ) -> None:
        """Set up the installers.

        Args:
            folder: The palette's folder; see `Installer`.
            npm: Finds npm.
            runtime: Node-RED's runtime, which is installed along with nodes.
            catalogue: Adds the packages of a user directory, and the rules of its ``settings.js``.
            installs_in_user_folder: Install new packages there, where Node-RED finds them too.
        """
        self._ensure_runtime = runtime.ensure_runtime if runtime else None
        rules = catalogue.installation.user_settings.packages if catalogue else PackageRules()
        folders = catalogue.installation.folders if catalogue else (folder,)
        installers = [Installer(each, npm, settings, rules) for each in folders]
        self.installer = installers[0 if installs_in_user_folder else -1]
        self._installers = Installers(installers, self.installer)
        self.may_install = rules.may_install and bool(settings.palette_allow)
        self.installation: InstallTask | None = None
        # A user who may install any node may also install the editor for its forms.
        of_editor = PaletteSettings(palette_allow=("*",) if settings.palette_allow else ())
        self._editor = Installer(folder / "editor", npm, of_editor)
        self._lock = threading.Lock()
        lookup = Lookup(npm, settings.palette_allow)
        forms = OriginalForms(
            self._editor,
            folder,
            runtime.runtime if runtime else lambda: None,
            catalogue.packages if catalogue else dict,
        )
        self._questions: Mapping[str, Callable[..., Json]] = {
            "add": self._add,
            "add-editor": self._add_editor,
            "cancel": self._cancel,
            "details": lookup.details,
            "form": forms.page,
            "form-file": forms.file,
            "list": self._list,
            "progress": self._progress,
            "remove": self._remove,
            "search": lookup.search,
        }

    def answer(self, question: str, arguments: Mapping[str, Any]) -> Json:
        """Answer one of `vgd_kernel.features.community.palette.requests`.

        Raises:
            PackageError: There is no such question, it takes other arguments, or is refused.
        """
        ask = self._questions.get(question)
        if ask is None:
            raise PackageError(
                f"Unknown request {question[:40]!r}; expected one of {', '.join(self._questions)}."
            )
        try:
            inspect.signature(ask).bind(**arguments)
        except TypeError as error:
            names = ", ".join(inspect.signature(ask).parameters) or "no arguments"
            raise PackageError(
                f"Invalid request {question!r}: {error}; expected {names}."
            ) from None
        return ask(**arguments)

    async def ask(self, question: str, arguments: Mapping[str, Any]) -> Json:
        """Run `answer` in a thread."""
        return await asyncio.to_thread(self.answer, question, arguments)

    def _list(self) -> Json:
        settings = self.installer.settings
        return {
            "packages": self._installers.installed(),
            "folder": str(self.installer.folder),
            "allowed": list(settings.palette_allow) if self.may_install else [],
            "mayRunScripts": settings.palette_scripts,
            "installation": self.installation.status() if self.installation else None,
        }

    def _add(self, packages: Sequence[str], scripts: bool = False) -> Json:
        packages = checked(packages)
        for package in packages:
            as_allowed(parse_spec(package), self.installer.settings.palette_allow)
        return self._begin(self._installers.for_adding, packages, scripts=scripts is True)

    def _add_editor(self) -> Json:
        return self._begin(lambda package: self._editor, [str(EDITOR)], scripts=False)

    def _begin(
        self, installer: Callable[[str], Installer], packages: Sequence[str], *, scripts: bool
    ) -> Json:
        with self._lock:
            if self.installation is not None and self.installation.is_running:
                running = ", ".join(self.installation.status()["packages"])
                raise PackageError(
                    f"Another installation is in progress ({running}). Wait for it to finish, or "
                    "cancel it."
                )
            self.installation = InstallTask(
                installer, packages, scripts=scripts, ensure_runtime=self._ensure_runtime
            )
            return self.installation.status()

    def _progress(self) -> Json:
        installation = self._last()
        installation.wait(MAX_WAIT_S)
        return installation.status()

    def _cancel(self) -> Json:
        installation = self._last()
        installation.cancel()
        return installation.status()

    def _remove(self, name: str) -> Json:
        self._installers.for_removing(name).remove(name)
        return self._list()

    def _last(self) -> InstallTask:
        if self.installation is None:
            raise PackageError(
                "No installation has been started. If the kernel or the server has restarted, "
                "install again."
            )
        return self.installation
