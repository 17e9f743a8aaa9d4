"""Assembles the runtime and the admin API that serve one flows file."""

from __future__ import annotations

import logging
import sys
from dataclasses import asdict, replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.engine import RunOptions
from vgd_kernel.equipment import make_services
from vgd_kernel.features.nodered.settings import ServeSettings
from vgd_kernel.features.nodered.settings_js import SettingsJs
from vgd_kernel.features.nodered.settings_js.translation import function_modules, user_settings
from vgd_kernel.model.catalog.community import NodeRedDemand, PreloadedPackages
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.services import (
    FlowLimits,
)
from vgd_kernel.services.contexts import ContextStores, FilePersister
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.settings import (
    Settings,
    process_environment,
    secrets_folder,
)
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.security.confinement import Policy
from vgd_kernel.toolkit.security.module_rules import ModuleRules

if TYPE_CHECKING:
    from vgd_kernel.features.nodered.admin import ServedRuntime
    from vgd_kernel.features.nodered.runtime import RuntimeFiles
    from vgd_kernel.features.nodered.runtime.runtime import ProcessPool

logger = logging.getLogger(__name__)


async def open_runtime(
    settings: Settings,
    files: RuntimeFiles,
    registry: Registry,
    *,
    strict: bool = False,
    js: SettingsJs | None = None,
    server_state: Path | None = None,
) -> ServedRuntime:
    """Run one flows file behind Node-RED's admin API, both on the configured port.

    Args:
        settings: The address (``network``) and access rules (``serve``).
        files: The flows file and its related files.
        strict: Start no flows if a node type is unknown or a config is invalid.
        js: Node-RED's ``settings.js``, whose plain data is already in ``settings``.
        server_state: The state folder of the deployments that share the port, if any do.

    Raises:
        FlowError: The port is unavailable, or a file is invalid.
        PlatformError: The folder or a credential cannot be used.
    """
    # workers and notebooks start without these
    from vgd_kernel.features.community.installed import community_types, palette_manager
    from vgd_kernel.features.nodered.admin import ServedRuntime
    from vgd_kernel.features.nodered.admin.editor_page import EditorPage
    from vgd_kernel.features.nodered.admin.package_routes import resources
    from vgd_kernel.features.nodered.runtime import FlowsLock, Runtime, Vault
    from vgd_kernel.features.nodered.settings_js.contexts import adopt_state
    from vgd_kernel.features.nodered.settings_js.http_middleware import PortSettings

    js = js or SettingsJs()
    for_nodejs = user_settings(js, settings)
    catalog = community_types(settings, files.folder, user_settings=for_nodejs)
    registry = registry.with_guests(catalog)
    if files.project is not None:
        logger.info("Active project: %s", files.project.name)
        files.project.warn_of_missing(catalog.installation.folders)
    limits = replace(settings.flows.limits(), module_folder=str(files.folder))
    policy = settings.sandbox.policy("deployments")
    services = {**make_services(settings), FlowLimits: limits, Policy: policy}
    services[ModuleRules] = function_modules(js)
    services[PreloadedPackages] = PreloadedPackages(catalog.own_packages)
    if for_nodejs.needs_node_red:
        services[NodeRedDemand] = NodeRedDemand(for_nodejs.reason)
    options = RunOptions(
        name=files.flows.name,
        counts_by_deploy=False,
        strict=strict,
        services=services,
        global_context=js.globals,
        environment=policy.visible(process_environment()),
    )
    secret = settings[ServeSettings].credential_secret
    vault = Vault(
        files,
        secret.get_secret_value() if secret is not None else None,
        encrypted=settings[ServeSettings].encrypt_credentials,
    )
    server: FlowHttpServer = services[HttpServer]
    files.prepare()
    hold = FlowsLock(files.flows)
    stores, port = None, PortSettings(js, settings)
    try:
        await port.open(server)
        stores = await ContextStores.open(settings.context, files.folder)
        state = settings[ServeSettings].state
        if state is not None and js.get("contextStorage"):
            await adopt_state(files.folder / state, stores, files)
        keep = None if state is None else partial(FilePersister, files.folder / state)
        pool = _process_pool(settings, files, stores, js)
        options = stores.options(options)
        runtime = Runtime(files, vault, registry, options, keep=keep, pool=pool)
        store = SecretStore(secrets_folder(settings), registry)
        runtime.credentials.from_store = partial(_with_stored_secrets, store)
        served = ServedRuntime(
            runtime,
            files,
            server,
            settings.network,
            settings[ServeSettings],
            closing=(stores.close, port.close, hold.close),
            logins=port.logins,
            editor=EditorPage(settings) if settings[ServeSettings].editor else None,
            palette=cache(
                partial(palette_manager, settings, catalog, installs_in_user_folder=True)
            ),
        )
        if server.routes.admin_root is not None:
            server.routes.extensions.append(resources(server.routes.admin_root, catalog.packages))
        if server_state is not None:
            await served.front.restore(server_state)
        await served.open()
        hold.announce(served.url)
    except BaseException:
        if stores is not None:
            await stores.close()
        await port.close()
        await hold.close()
        raise
    return served


def _with_stored_secrets(store: SecretStore, entry: Entry) -> Entry:
    """Give an entry the secrets that were moved out of the file when JupyterLab saved it."""
    try:
        for problem in store.missing([entry]):
            logger.error("%s", problem)
        return store.inject([entry])[0]
    except PlatformError as error:  # the other nodes run
        logger.error('Node "%s" is starting without its secrets: %s', entry["id"], error)
        return entry


def _process_pool(
    settings: Settings, files: RuntimeFiles, stores: ContextStores, js: SettingsJs
) -> ProcessPool | None:
    """Return the multiprocess runner, or None if all tabs run in this process."""
    if settings[ServeSettings].processes == 1:
        return None
    from vgd_kernel.features.nodered.processes.multiprocess_run import Processes, child_count

    count = child_count(settings[ServeSettings].processes, stores.backends)
    tables = settings.model_dump(
        mode="json", include={"flows", "network", "nodejs", "sandbox", "store"}
    )
    setup = {
        "settings": tables,
        "folder": str(files.folder),
        "name": files.flows.name,
        "modules": asdict(function_modules(js)),
        "globals": dict(js.globals),
    }
    command = (sys.executable, "-P", "-m", "vgd_kernel.features.nodered.cli.share_process")
    return Processes(count, command, setup) if count else None
