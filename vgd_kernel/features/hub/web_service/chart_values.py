"""Prints the values that Zero to JupyterHub needs for the service of our Helm chart.

They are what `configure` sets in a ``jupyterhub_config.py``; the hub's image cannot call it.
"""

import argparse
import json
import sys
from collections.abc import Sequence
from typing import Any

from traitlets.config import Config

from vgd_kernel.features.hub.web_service.configuration import configure
from vgd_kernel.model.rights import ROLES

PORT = 8814

BESIDE_SPACE = """\
async def vgd_beside_space(spawner, pod, previous=c.KubeSpawner.get("modify_pod_hook")):
    from jupyterhub.utils import maybe_future

    if callable(previous):
        pod = await maybe_future(previous(spawner, pod))
    if spawner.storage_pvc_ensure and not spawner.name:
        keys = ("hub.jupyter.org/username", "hub.jupyter.org/servername")
        selector = {"matchLabels": {key: pod.metadata.labels[key] for key in keys}}
        term = {"labelSelector": selector, "topologyKey": "kubernetes.io/hostname"}
        affinity = spawner.api.api_client.sanitize_for_serialization(pod.spec.affinity) or {}
        terms = affinity.setdefault("podAffinity", {})
        terms.setdefault("requiredDuringSchedulingIgnoredDuringExecution", []).append(term)
        pod.spec.affinity = affinity
    return pod

c.KubeSpawner.modify_pod_hook = vgd_beside_space
"""
"""Keeps a user's server on the node where their space has their volume; see `space_pods`."""


def hub_values(
    release: str, namespace: str, admins: Sequence[str] = (), base_url: str = "/"
) -> dict[str, Any]:
    """Return values of the hub's chart; the members of its group ``vgd-ROLE`` have that role."""
    roles: dict[str, dict[str, Sequence[str]]] = {r: {"groups": [f"vgd-{r}"]} for r in ROLES}
    roles["admin"]["users"] = list(admins)
    config: Any = Config()
    configure(config, roles)
    url = f"http://{release}-spaces.{namespace}.svc:{PORT}"
    own = {key: value for key, value in config.JupyterHub.services[0].items() if "oauth" in key}
    prefix = "/".join(filter(None, (base_url.strip("/"), "services/vgd/")))
    labels = {"app.kubernetes.io/instance": release, "app.kubernetes.io/component": "spaces"}
    to_service = {"to": [{"podSelector": {"matchLabels": labels}}], "ports": [{"port": PORT}]}
    spaces = {"podSelector": {"matchLabels": labels | {"app.kubernetes.io/component": "space"}}}
    to_webhooks = {"to": [spaces], "ports": [{"port": "http"}]}
    return {
        "hub": {
            "extraConfig": {"zz-vgd": BESIDE_SPACE},  # snippets run in the order of their names
            "services": {"vgd": {"url": url, **own}},
            "loadRoles": {role.pop("name"): role for role in config.JupyterHub.load_roles},
            "config": {
                "JupyterHub": {"custom_scopes": config.JupyterHub.custom_scopes},
                "Spawner": {
                    "oauth_client_allowed_scopes": config.Spawner.oauth_client_allowed_scopes,
                    "server_token_scopes": config.Spawner.server_token_scopes,
                },
            },
        },
        "singleuser": {
            "extraEnv": {"VGD_HUB_SERVICE": f"{url}/{prefix}"},
            "networkPolicy": {"egress": [to_service, to_webhooks]},
        },
    }


def main() -> None:
    """Print the values as JSON, which Helm reads like YAML."""
    parser = argparse.ArgumentParser(
        prog="python -m vgd_server.hub.chart_values", description=__doc__
    )
    parser.add_argument(
        "--release", default="vgd", help="release name of the VisualGridDev chart (default: vgd)"
    )
    parser.add_argument("--namespace", required=True, help="namespace of both charts")
    parser.add_argument("--base-url", default="/", help="the hub's hub.baseUrl (default: /)")
    parser.add_argument(
        "--admin", action="append", default=[], metavar="NAME",
        help="user who initially has the admin role; can be repeated",
    )  # fmt: skip
    arguments = parser.parse_args()
    values = hub_values(arguments.release, arguments.namespace, arguments.admin, arguments.base_url)
    sys.stdout.write(json.dumps(values, indent=2) + "\n")


if __name__ == "__main__":
    main()
