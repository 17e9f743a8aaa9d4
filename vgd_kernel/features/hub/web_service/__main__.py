"""``vgd serve --hub``: the entry point of the service, which JupyterHub starts."""

import asyncio
import logging
import math
import re
import secrets
from pathlib import Path
from urllib.parse import urlsplit

from jupyterhub.services.auth import HubOAuth, HubOAuthCallbackHandler
from tornado.httpserver import HTTPServer
from tornado.web import Application
from vgd_server.forwarding import Forwarder

from vgd_kernel.features.hub.settings import HubSettings, SpaceSettings
from vgd_kernel.features.hub.spaces.folder import spaces_folder
from vgd_kernel.features.hub.web_service.admin_routes import hub_routes
from vgd_kernel.features.hub.web_service.form_routes import form_routes
from vgd_kernel.features.hub.web_service.gateway import routes
from vgd_kernel.features.hub.web_service.owners import Owners
from vgd_kernel.features.hub.web_service.periodic_tasks import PeriodicTasks
from vgd_kernel.features.hub.web_service.relay import MailHandler, Relay, VaultHandler
from vgd_kernel.features.hub.web_service.relay_broker import BrokerHandler
from vgd_kernel.features.hub.web_service.running_spaces import RunningSpaces
from vgd_kernel.features.hub.web_service.sharing import ShareManager
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.heavy.gateway import MARK as GATEWAY
from vgd_kernel.settings import process_environment, read_settings, whole_environment
from vgd_kernel.system.http import origin_of
from vgd_kernel.system.signals import on_stop_request

RELAY_ROUTES = [
    ("/relay/([^/]+)/mail", MailHandler),
    ("/relay/([^/]+)/broker", BrokerHandler),
    ("/relay/([^/]+)/vault", VaultHandler),
]


async def serve() -> None:
    """Run the service until it receives a stop signal.

    Raises:
        PlatformError: No JupyterHub has started this process.
    """
    hub = whole_environment()
    url = urlsplit(hub.get("JUPYTERHUB_SERVICE_URL", ""))
    if url.hostname is None or url.port is None:
        raise PlatformError(
            "JUPYTERHUB_SERVICE_URL is not set, so this was not started by a JupyterHub. Add this "
            "command to c.JupyterHub.services, or run `vgd serve` without --hub."
        )
    settings = read_settings(Path.cwd(), hub)
    folder = spaces_folder(settings)
    folder.mkdir(parents=True, exist_ok=True, mode=0o711)  # spaces in it belong to others
    owners = Owners(hub, by_gateway=settings.cluster.tasks.startswith(GATEWAY))
    periodic_tasks = PeriodicTasks(folder, settings[SpaceSettings])
    variables = {
        **process_environment(),
        **settings.sandbox.for_spaces(),
        "VGD_HTTP_TRUST_ACCOUNT": "false",  # spaces and users may share an account
        **periodic_tasks.variables(),
    }
    variables |= {name: hub[name] for name in ("VGD_ALERT_TO",) if name in hub}  # spaces alert
    address, key = origin_of(url.hostname, url.port), hub["JUPYTERHUB_API_TOKEN"]
    relay = Relay(folder, settings, variables, owners, url=address, key=key)
    spaces = RunningSpaces(folder, settings, relay, owners)
    # by JupyterHub's default, a token or a role that was taken away would last for five minutes
    HubOAuth.instance(cache_max_age=math.ceil(settings[HubSettings].hub_look_every_s))
    forwarder = Forwarder()
    sharing = ShareManager(folder, owners, spaces.audit)
    prefix = hub["JUPYTERHUB_SERVICE_PREFIX"]
    application = Application(
        [
            (re.escape(prefix) + "oauth_callback", HubOAuthCallbackHandler),
            *hub_routes(re.escape(prefix)),
            *form_routes(re.escape(prefix)),
            *routes(re.escape(prefix)),
            *RELAY_ROUTES,
        ],
        cookie_secret=secrets.token_bytes(32),
        vgd_rights=settings.rights,
        vgd_spaces=spaces,
        vgd_relay=relay,
        vgd_periodic_tasks=periodic_tasks,
        vgd_sharing=sharing,
        vgd_prefix=prefix,
        vgd_forwarder=forwarder,
    )
    server = HTTPServer(application, xheaders=True)  # the hub's proxy says where a request is from
    server.listen(url.port, url.hostname)
    ended = asyncio.Event()
    on_stop_request(ended.set)
    periodic_tasks.begin(spaces, forwarder)
    spaces.begin()
    sharing.begin()
    try:
        await ended.wait()
    finally:
        server.stop()
        await periodic_tasks.close()
        await sharing.close()
        await forwarder.close()
        await spaces.close()


def main() -> int:
    """Run the service; 2 when it cannot start."""
    logging.basicConfig(level=logging.INFO, format="%(levelname)s vgd: %(message)s")
    for talkative in ("tornado.access", "httpx"):
        logging.getLogger(talkative).setLevel(logging.WARNING)
    try:
        asyncio.run(serve())
    except PlatformError as error:
        logging.getLogger(__name__).error("%s", error)
        return 2
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
