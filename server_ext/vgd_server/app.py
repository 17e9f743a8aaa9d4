"""The Jupyter extension app: registers the handlers, and starts and stops the platform."""

import contextlib
import logging
import threading
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from typing import Any

import jupyter_server
from jupyter_server.extension.application import ExtensionApp
from traitlets import Bool, Unicode

from vgd_kernel.feature import extended
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.telemetry.logs import json_handler, log_deployments
from vgd_kernel.settings import (
    Settings,
    drop_secret_variables,
    read_settings,
    whole_environment,
)
from vgd_kernel.system.patches import isolate_tls_errors
from vgd_kernel.toolkit.python.garbage import without_collector
from vgd_server.file_intake import FileIntake
from vgd_server.forwarding import Forwarder
from vgd_server.headless_app import HeadlessApp
from vgd_server.hooks import hooks
from vgd_server.moves import MoveFollower
from vgd_server.people import HUB_SCOPE
from vgd_server.platform_manager import PlatformManager
from vgd_server.routes import LazyRouter

SETTING = "vgd_platform"
"""The key of the `PlatformManager` in the web application's settings."""

_COLLABORATION = "jupyter_server_ydoc"
"""Extensions are linked in alphabetical order, so this one has read its settings before ours."""


class VGDServerApp(ExtensionApp):  # type: ignore[misc]  # jupyter_server has no types here
    """Deployments, flows and jobs for the browser, notebooks and the command line."""

    name = "vgd_server"
    extension_url = "/lab"
    load_other_extensions = True

    state_dir = Unicode(
        "", config=True, help="Folder for deployments and jobs. Defaults to VGD_STATE_DIR."
    )
    waits_for_jobs = Bool(True, config=True, help="Wait for running jobs before stopping.")

    @without_collector()  # this and the next one import much
    def _link_jupyter_server_extension(self, serverapp: Any) -> None:
        """Let features configure other extensions, which are loaded when all are linked."""
        for link in hooks("link"):
            link(serverapp)
        for collaboration in serverapp.extension_manager.extension_apps.get(_COLLABORATION, ()):
            from vgd_server.edit_history import without_gaps

            collaboration.ystore_class = without_gaps(collaboration.ystore_class)
        super()._link_jupyter_server_extension(serverapp)

    @without_collector()
    def initialize_settings(self) -> None:
        environment = whole_environment()
        drop_secret_variables()
        isolate_tls_errors()
        if self.state_dir:
            environment["VGD_STATE_DIR"] = self.state_dir
        settings = cache(partial(self._read, environment))
        self._log_with_the_server(settings)
        self.settings["vgd_settings"] = settings
        manager_class = extended(PlatformManager, "extension")
        self.settings[SETTING] = manager_class(self.serverapp, environment, settings)
        self.settings["vgd_forwarder"] = Forwarder()
        hub_token = environment.get("JUPYTERHUB_API_TOKEN", "")
        self.settings["vgd_moves"] = MoveFollower(self.serverapp, hub_token)
        for load in hooks("load"):
            load(self)
        self.settings["vgd_intake"] = FileIntake(self.serverapp, hub_token)
        if jupyter_server.version_info < (2, 15):  # it has no start hook
            app = self.serverapp
            start = partial(self._start_jupyter_server_extension, app)
            app.io_loop.add_callback(getattr(app, "_post_start", start))

    def _log_with_the_server(self, settings: Callable[[], Settings]) -> None:
        """Send the platform's log, which includes job notifications, to the server's log."""
        with contextlib.suppress(PlatformError):  # reported when the platform starts
            as_json = settings().telemetry.log_format == "json"
            log_deployments(on=as_json)
            if as_json and not isinstance(self.serverapp, HeadlessApp):  # the parent logs
                handler = json_handler()
                handler.setLevel(self.serverapp.log_level)  # its logger lets everything through
                self.serverapp.log.handlers = [handler]
        for name in ("vgd_kernel", "vgd_server"):
            logger = logging.getLogger(name)
            logger.setLevel(logging.INFO)
            logger.handlers = [*self.serverapp.log.handlers]

    @property
    def root(self) -> Path:
        """The folder that the server serves, resolved."""
        return Path(self.serverapp.root_dir).expanduser().resolve()

    def _read(self, environment: dict[str, str]) -> Settings:
        settings = read_settings(self.root, environment)
        if HUB_SCOPE in environment.get("JUPYTERHUB_OAUTH_CLIENT_ALLOWED_SCOPES", ""):
            # This hub assigns all roles, so users without one get no default roles.
            return settings.with_values({"rights": {"default_roles": ()}})
        return settings

    def initialize_handlers(self) -> None:
        LazyRouter(self.serverapp.web_app).install()

    async def _start_jupyter_server_extension(self, serverapp: Any) -> None:
        """Resume the stored deployments and jobs. Returns quickly if there are none."""
        # a headless server has no other purpose, so its first request would start the platform
        await self.settings[SETTING].begin(may_defer=not isinstance(serverapp, HeadlessApp))

    def current_activity(self) -> bool:
        """Prevent an idle shutdown (``shutdown_no_activity_timeout``) while there is work."""
        return bool(self.settings[SETTING].has_work())

    async def stop_extension(self) -> None:
        if self.waits_for_jobs:
            await self.settings[SETTING].drain()
        threading.Thread(target=_release_idle_threads, name="vgd-exit", daemon=True).start()
        await self.settings["vgd_moves"].close()
        await self.settings["vgd_intake"].close()
        await self.settings[SETTING].stop()
        await self.settings["vgd_forwarder"].close()


def _release_idle_threads() -> None:
    """Stop AnyIO's worker threads once the process exits; they finish their present call.

    They wait for the task that first used them to end. Jupyter stops its event loop without ending
    the tasks of open documents, so the process would wait for these threads forever.
    """
    threading.main_thread().join()
    for thread in threading.enumerate():
        if type(thread).__module__.startswith("anyio.") and hasattr(thread, "stop"):
            thread.stop()
