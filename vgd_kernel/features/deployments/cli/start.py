"""``vgd start NAME``: start a deployment that was stopped."""

import argparse

from vgd_kernel.cli import durations
from vgd_kernel.cli.remote import server
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.cli.rollout import explain_timeout, print_deployment
from vgd_kernel.toolkit.telemetry.faults import shown

NAME = "start"
HELP = "restart a stopped deployment from its last revision"
PERMISSION = "deployments:run"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", metavar="NAME", help="deployment name")
    parser.add_argument(
        "--wait", type=durations.seconds, default=10.0, metavar="S",
        help="seconds to wait for a worker to run it (default: 10); 0 returns immediately",
    )  # fmt: skip
    parser.add_argument(
        "--clear-context", action="extend", nargs="*", metavar="KEY",
        help="delete these keys, or all, from every context and restart the deployment's nodes; "
        "ID/KEY deletes only that of one tab or node",
    )  # fmt: skip


def run(arguments: argparse.Namespace) -> int:
    """Start the deployment, wait, and print its status. Return 1 if it is failed or degraded."""
    with server() as client:
        if arguments.clear_context is None:
            for warning in client.start(arguments.name).get("warnings", ()):
                say(f"vgd: warning: {warning}", error=True)
        else:
            cleared = client.clear_context(arguments.name, *arguments.clear_context)
            keys = ", ".join(cleared["deleted"]) or "nothing"
            for line in (f"Deleted from the context: {keys}", *cleared["warnings"]):
                say(line, error=True)
        deployment = client.settle(arguments.name, timeout_s=arguments.wait)
    print_deployment(deployment, ("name", "revision", "state", "reason"), as_json=arguments.json)
    if arguments.wait > 0:
        explain_timeout(deployment, arguments.wait)
    return int(shown(deployment)["state"] in ("degraded", "failed"))
