"""Runs the platform as a Kubernetes pod's only process: ``python -m vgd_server.pod``.

It is a headless server without a parent: Kubernetes restarts it and stops it with SIGTERM. Its
token is ``VGD_SERVER_TOKEN``, which flows cannot see.

It creates the certificate authority and the server's certificate if they are missing.
"""

import argparse
import logging
import sys
from pathlib import Path

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.headless import HeadlessConfig
from vgd_kernel.settings import identity_folder, read_settings, security_folder, whole_environment
from vgd_kernel.system.patches import defer_iri_grammar

PORT = 1881


def ensure_authority() -> None:
    """Create the certificate authority and the server's certificate if either is missing."""
    from vgd_kernel.services.security.authority import Authority
    from vgd_kernel.services.security.identity import FILES, KEY

    settings = read_settings(Path.cwd())
    folder, own = security_folder(settings) / "authority", identity_folder(settings)
    authority = Authority(folder) if (folder / KEY).exists() else Authority.create(folder)
    if not all((own / name).exists() for name in FILES):
        authority.issue("server", "server", own)


def serve(host: str, folder: Path, *, has_authority: bool) -> None:
    """Serve the jobs and deployments of a folder until a signal ends it.

    Raises:
        PlatformError: There is no token, or a setting is wrong.
    """
    token = whole_environment().get("VGD_SERVER_TOKEN", "")
    if not token:
        raise PlatformError("VGD_SERVER_TOKEN is not set. Set it to the API token.")
    as_json = read_settings(folder).telemetry.log_format == "json"
    if has_authority:
        ensure_authority()
    defer_iri_grammar()
    from vgd_kernel.services.telemetry.logs import json_handler
    from vgd_server.headless_app import HeadlessApp, configure

    class PodApp(HeadlessApp):
        def announce(self) -> None:
            handler = json_handler() if as_json else logging.StreamHandler()
            for name in ("vgd_kernel", "vgd_server"):
                logging.getLogger(name).handlers = [handler]
                logging.getLogger(name).propagate = False

    config = configure(HeadlessConfig(str(folder), host=host, port=PORT, token=token), state="")
    config.VGDServerApp.waits_for_jobs = True
    config.ServerApp.port_retries = 0
    config.ServerApp.allow_remote_access = True  # clients use the Service's name
    PodApp.launch_instance(argv=[], config=config)


def main() -> int:
    """Run the server; 2 when it cannot start."""
    parser = argparse.ArgumentParser(prog="python -m vgd_server.pod", description=__doc__)
    parser.add_argument("--host", default="127.0.0.1", help="address to listen on")
    parser.add_argument(
        "--authority", action="store_true", help="issue certificates to workers in other pods"
    )
    arguments = parser.parse_args()
    try:
        serve(arguments.host, Path.cwd(), has_authority=arguments.authority)
    except PlatformError as error:
        sys.stderr.write(f"vgd: {error}\n")
        return 2
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
