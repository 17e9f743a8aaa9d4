"""``vgd operator``: keep the ``VisualGridDevflow`` resources of a namespace running."""

import argparse
import asyncio
import json
import logging
from pathlib import Path
from typing import Any

from vgd_kernel.cli import durations
from vgd_kernel.model.errors import PlatformError

NAME = "operator"
HELP = "run a Kubernetes namespace's flows on pods; started by the Helm chart"
PERMISSION = "servers:change"

SERVER_TIMEOUT_S = 60.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--worker-pod", type=Path, required=True, metavar="FILE",
        help="worker pod template as JSON, from the chart's ConfigMap",
    )  # fmt: skip
    parser.add_argument(
        "--namespace",
        default="",
        help="namespace of the flows (default: the pod's or the kubeconfig's)",
    )
    parser.add_argument(
        "--health",
        metavar="URL",
        help="serve liveness probes at a URL such as http://HOST:PORT/healthz",
    )
    parser.add_argument(
        "--max-flow-bytes", type=int, default=2 * 1024 * 1024, metavar="N",
        help="maximum flow size (default: 2 MiB)",
    )  # fmt: skip
    parser.add_argument(
        "--fetch-seconds", type=durations.seconds, default=30.0, metavar="S",
        help="timeout for fetching a flow by URL or git, in seconds (default: 30)",
    )  # fmt: skip
    parser.add_argument(
        "--fetch-from", default="*", metavar="HOSTS",
        help="comma-separated hosts to allow fetching flows from; * is a wildcard (default: all)",
    )  # fmt: skip


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.services.telemetry.logs import json_handler
    from vgd_kernel.settings import read_settings

    as_json = arguments.json or read_settings(Path.cwd()).telemetry.log_format == "json"
    logging.basicConfig(
        format="%(asctime)s %(levelname)s %(name)s: %(message)s",
        handlers=[json_handler()] if as_json else None,
    )
    logging.getLogger("vgd_kernel").setLevel(logging.INFO)
    asyncio.run(_operate(arguments, _read_template(arguments.worker_pod)))
    return 0


async def _operate(arguments: argparse.Namespace, template: dict[str, Any]) -> None:
    import httpx

    from vgd_kernel.features.kubernetes.api import KubernetesApi
    from vgd_kernel.features.kubernetes.operator.fetcher import Fetcher
    from vgd_kernel.features.kubernetes.operator.platform import Platform
    from vgd_kernel.features.kubernetes.operator.reconciler import OperatorContext
    from vgd_kernel.settings import process_environment, whole_environment
    from vgd_kernel.toolkit.security.confinement import listed

    url, token = (whole_environment().get(key) for key in ("VGD_SERVER_URL", "VGD_SERVER_TOKEN"))
    if not url or not token:
        raise PlatformError(
            "VGD_SERVER_URL or VGD_SERVER_TOKEN is not set. Set both for the server that runs the "
            "flows, or install the Helm chart."
        )
    fetcher = Fetcher(
        arguments.max_flow_bytes,
        arguments.fetch_seconds,
        listed(arguments.fetch_from),
        process_environment(),
    )
    async with (
        KubernetesApi(arguments.namespace) as api,
        httpx.AsyncClient(
            base_url=f"{url.rstrip('/')}/vgd/api/",
            headers={"Authorization": f"token {token}"},
            timeout=SERVER_TIMEOUT_S,
            trust_env=False,
        ) as http,
    ):
        from vgd_kernel.features.kubernetes.operator.watcher import (
            operate,  # the client already checked for kopf
        )

        await operate(
            OperatorContext(api, Platform(http), fetcher, template, token.encode()),
            arguments.health,
        )


def _read_template(file: Path) -> dict[str, Any]:
    try:
        return dict(json.loads(file.read_bytes()))
    except (OSError, ValueError, TypeError) as error:
        raise PlatformError(
            f"Cannot read the pod template {file}: {error}. `helm template` shows it as "
            "worker-pod.json."
        ) from None
