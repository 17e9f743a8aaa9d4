"""A background task that installs packages and reports its progress."""

import atexit
import logging
import threading
from collections.abc import Callable, Sequence
from functools import partial

from vgd_kernel.features.community.palette.installer import Installer
from vgd_kernel.features.community.palette.manifests import Json
from vgd_kernel.features.community.palette.npm import Cancellation
from vgd_kernel.features.community.palette.requests import InstallCancelledError
from vgd_kernel.model.errors import VgdError

logger = logging.getLogger(__name__)


class InstallTask:
    """Installs packages one at a time on a thread. A failure does not stop the others."""

    def __init__(
        self,
        installer: Callable[[str], Installer],
        packages: Sequence[str],
        *,
        scripts: bool,
        ensure_runtime: Callable[[], object] | None = None,
    ) -> None:
        """Start installing immediately. Node-RED's runtime is installed last."""
        self._ensure_runtime = ensure_runtime
        self._installer, self._packages, self._scripts = installer, list(packages), scripts
        self._cancellation = Cancellation()
        self._state, self._text = "running", ""
        self._installed: list[Json] = []
        self._errors: list[str] = []
        self._listeners: list[Callable[[Json], None]] = []
        self._lock = threading.Lock()
        self._thread = threading.Thread(target=self._run, name="vgd-palette", daemon=True)
        atexit.register(self.cancel)  # npm runs in its own session, and would outlive us
        self._thread.start()

    @property
    def is_running(self) -> bool:
        return self._state == "running"

    def status(self) -> Json:
        """Return the progress.

        Keys: ``state`` (running, done, failed or cancelled), ``packages`` (as requested), ``text``
        (the current step), ``installed`` (see `Installer.installed`), ``errors``.
        """
        return {
            "state": self._state,
            "packages": self._packages,
            "text": self._text,
            "installed": list(self._installed),
            "errors": list(self._errors),
        }

    def cancel(self) -> None:
        """Cancel and wait for the thread. Packages that are already installed remain."""
        self._cancellation.cancel()
        self._thread.join(10)

    def wait(self, timeout_s: float) -> None:
        self._thread.join(timeout_s)

    def when_ended(self, listener: Callable[[Json], None]) -> None:
        """Call a listener with the final status, on any thread."""
        with self._lock:
            if self.is_running:
                self._listeners.append(listener)
                return
        listener(self.status())

    def _run(self) -> None:
        try:
            for package in self._packages:
                self._attempt(partial(self._add, package))
            has_nodes = any(package["hasNodes"] for package in self._installed)
            if has_nodes and self._ensure_runtime is not None:
                self._text = "Node-RED's runtime, which runs these nodes"
                self._attempt(self._ensure_runtime)
            state = "failed" if self._errors else "done"
        except InstallCancelledError:
            state = "cancelled"
        atexit.unregister(self.cancel)
        with self._lock:
            for listener in self._listeners:  # before polling clients see the final state
                listener({**self.status(), "state": state})
            self._state, self._text = state, ""

    def _add(self, package: str) -> None:
        def progress(text: str) -> None:
            self._text = f"{package}: {text}"

        installed = self._installer(package).add(
            package, scripts=self._scripts, progress=progress, cancellation=self._cancellation
        )
        self._installed.append(installed)

    def _attempt(self, step: Callable[[], object]) -> None:
        self._cancellation.check()
        try:
            step()
        except InstallCancelledError:
            raise
        except Exception as error:  # boundary: the user is waiting for the result
            if not isinstance(error, VgdError):
                logger.exception("Failed to install %s", self._packages)
            self._errors.append(str(error) or type(error).__name__)
