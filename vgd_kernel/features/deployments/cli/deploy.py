"""``vgd deploy FILE``: keep a flow running on a server's workers."""

import argparse
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.app import check_flow, deployment_warnings, sandbox_warnings, types_for
from vgd_kernel.cli import durations
from vgd_kernel.cli.files import flow_file, read_flow
from vgd_kernel.cli.options import read_pair, read_pairs
from vgd_kernel.cli.remote import server
from vgd_kernel.cli.sandbox import add_grants, grants_of
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.cli.confirmation import add_confirm, confirmed
from vgd_kernel.features.deployments.cli.group import read_device_values
from vgd_kernel.features.deployments.cli.rollout import add_plan, plan_of, report, runs_on_group
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.document.pins import sends_at_start
from vgd_kernel.model.errors import FlowError, group_by_package
from vgd_kernel.toolkit.distribution.placement import WHEN_ALONE

NAME = "deploy"
HELP = "deploy a flow file as a new revision that keeps running on a worker"
PERMISSION = "deployments:change"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("file", metavar="FILE", help="flow file; - reads standard input")
    parser.add_argument("--name", default="", help="deployment name (default: the file's name)")
    parser.add_argument(
        "--on", action="append", default=[], metavar="KEY=VALUE",
        help=(
            "required worker label; can be repeated. Without this and --replicas, the placement "
            "is unchanged"
        ),
    )  # fmt: skip
    parser.add_argument(
        "--each", action=argparse.BooleanOptionalAction,
        help=(
            "run one instance on every device that has the labels of --on. Exits with 1 if one is "
            "failing, but not if some are offline. Default: unchanged"
        ),
    )  # fmt: skip
    for option, what in (("--device-env", "variables"), ("--device-secrets", "secrets")):
        parser.add_argument(
            option, type=Path, metavar="FILE",
            help=f'with --each: JSON file of {what} to set, as {{"DEVICE": {{"KEY": "VALUE"}}}}',
        )  # fmt: skip
    parser.add_argument(
        "--replicas",
        type=int,
        metavar="N",
        help="number of replicas, which share the input (default: 1)",
    )
    parser.add_argument(
        "--when-alone", metavar="RULE",
        help=(
            "offline behavior, when the worker cannot reach the server; used alone, it leaves the "
            "rest of the placement unchanged. "
        )
        + "; ".join(f"{key}: {words}" for key, words in WHEN_ALONE.items())
        + (
            " (default: here if only one machine has the labels, anywhere with --replicas, "
            "otherwise once)"
        ),
    )  # fmt: skip
    parser.add_argument(
        "--bring-packages", action="store_true",
        help=(
            "let workers install the flow's Python packages, and missing npm packages for "
            "community nodes; part of the placement, so repeat it with --on"
        ),
    )  # fmt: skip
    parser.add_argument(
        "--bring", action="append", default=[], metavar="FILE",
        help=(
            "with --space @GROUP: copy the flow and this file or folder to your folder in that "
            "space, and run the flow there; can be repeated. Default: the folder is unchanged"
        ),
    )  # fmt: skip
    parser.add_argument(
        "--env", action="append", default=[], metavar="KEY=VALUE",
        help="environment variable for the flow's nodes; can be repeated. Default: unchanged",
    )  # fmt: skip
    parser.add_argument(
        "--strict", action="store_true",
        help="do not deploy if the flow has any error; the current revision keeps running",
    )  # fmt: skip
    parser.add_argument(
        "--kind", choices=("nodes", "flows", "full"), default="nodes",
        help="what to restart in a running revision: the nodes that changed (default), also "
        "the nodes wired to them, or all. A change of the environment, the modules or the sandbox "
        "restarts all",
    )  # fmt: skip
    parser.add_argument(
        "--wait",
        type=durations.seconds,
        metavar="S",
        help=(
            "seconds to wait for a worker to run the flow (default: 10); its sources then have up "
            "to 30 seconds to start. Exits with 1 if a source fails to start or a node is skipped"
        ),
    )
    parser.add_argument(
        "--sandbox", action=argparse.BooleanOptionalAction,
        help="run it in a sandbox even if the server does not require one. Default: unchanged",
    )  # fmt: skip
    parser.add_argument(
        "--public", action=argparse.BooleanOptionalAction,
        help="let anyone call its http in nodes, where their port is open to the network and has "
        "no password. Default: unchanged",
    )  # fmt: skip
    add_grants(parser, "allow-", "; these options replace the deployment's grants")
    add_plan(parser)
    add_confirm(parser)


def run(arguments: argparse.Namespace) -> int:
    """Deploy, wait, print the deployment; 1 when this revision does not run, or is degraded."""
    if arguments.wait is None:  # not the parser's default: `%vgd deploy` has that of `Flow.deploy`
        arguments.wait = 10.0
    document = read_flow(arguments.file)
    registry = types_for(document, flow_file(arguments.file), "deployments", may_run=True)
    problems = check_flow(document, registry, is_local=False)
    refuse(problems, strict=arguments.strict)
    for problem in (*group_by_package(problems), *deployment_warnings(document, registry)):
        say(f"vgd: {problem.severity}: {problem}", error=True)
    name = arguments.name or Path(arguments.file).name.partition(".")[0]
    placement: dict[str, Any] = {"labels": read_pairs(arguments.on)} if arguments.on else {}
    if arguments.replicas is not None:
        placement["replicas"] = arguments.replicas
    if arguments.when_alone is not None:
        placement["when_alone"] = arguments.when_alone
    if arguments.each is not None:
        placement["each"] = arguments.each
    if arguments.bring_packages:
        placement["bring_packages"] = True
    source, is_group = flow_file(arguments.file), arguments.space.startswith("@")
    if arguments.bring and not (is_group and source):
        raise FlowError(
            "--bring copies files to a group's space, so it needs a flow file and --space @GROUP."
        )
    with server() as client:
        origin: dict[str, Any] = {}
        if not is_group:
            origin = {"source": source} if source else {"folder": Path.cwd()}
        elif source and arguments.bring:
            origin = {"source": client.bring(source, arguments.bring)}
        deploy = partial(
            client.deploy,
            name,
            document.canonical(),
            client.amended(name, placement),
            dict(map(read_pair, arguments.env)) or None,
            strict=arguments.strict,
            kind=arguments.kind,
            rollout=plan_of(arguments, lambda: runs_on_group(client, name)),
            sandbox=arguments.sandbox,
            public=arguments.public,
            grants=grants_of(arguments) or None,
            device_environment=read_device_values(arguments.device_env),
            device_secrets=read_device_values(arguments.device_secrets),
            **origin,
        )
        consents = arguments.confirm + (["replace"] if arguments.name else [])
        deployment = confirmed(lambda confirm: deploy(confirm=confirm), consents)
        is_confined = deployment.get("sandbox", {}).get("enabled")  # the server may require it
        if is_confined:
            for problem in sandbox_warnings(document, registry):
                say(f"vgd: {problem.severity}: {problem}", error=True)
        is_partial = arguments.kind == "nodes" and deployment["revision"] > 1
        if is_partial and sends_at_start(document, registry):
            say(
                "vgd: warning: Unchanged sources do not send again, so results may be those of the "
                "earlier revision, or a join may wait. To send now, deploy with --kind full.",
                error=True,
            )
        return report(client, deployment, arguments)
