"""``vgd sandbox``: show this machine's sandbox level, and view or change a flow's grants."""

import argparse
import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

from vgd_kernel.cli.remote import server, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.confinement.config import PLACES
from vgd_kernel.services.confinement.layers import level_of, refusal
from vgd_kernel.settings import read_settings, whole_environment
from vgd_kernel.system.tasks import run_blocking
from vgd_kernel.toolkit.security.confinement import LEVEL_TEXTS, TRUSTED, Policy

NAME = "sandbox"
HELP = "show this machine's sandbox level, and view or grant a flow's access"
PERMISSION = {
    "show": "deployments:read",
    "grant": "deployments:change",
    "revoke": "deployments:change",
}

_GRANTS = (
    (
        "read",
        "read",
        "PATH",
        "file or folder to read; relative paths are resolved from the flow's folder",
    ),
    ("write", "write", "PATH", "file or folder to read and write"),
    ("host", "hosts", "HOST", "host to connect to: example.org, example.org:443, *.example.org"),
    ("node", "nodes", "TYPE", "node type to run without path or host restrictions"),
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    status = verbs.add_parser(
        "status", help="start a sandbox worker and report which protections are active"
    )
    show = verbs.add_parser("show", help="print the paths and hosts that a deployment may use")
    grant = verbs.add_parser("grant", help="grant a deployment more access and restart it")
    revoke = verbs.add_parser("revoke", help="revoke grants and restart the deployment")
    for verb in (show, grant, revoke):
        verb.add_argument("name", metavar="NAME", help="name of the deployment")
        verb.add_argument("--job", action="store_true", help="treat NAME as a flow job")
    add_grants(grant)
    add_grants(revoke)
    take_json((status, show, grant, revoke))


def add_grants(parser: argparse.ArgumentParser, prefix: str = "", remark: str = "") -> None:
    """Declare the options that `grants_of` reads."""
    for option, key, metavar, text in _GRANTS:
        parser.add_argument(
            f"--{prefix}{option}", dest=f"grant_{key}", action="append", default=[],
            metavar=metavar, help=f"{text}; can be repeated{remark}",
        )  # fmt: skip


def grants_of(arguments: argparse.Namespace) -> dict[str, Any]:
    return {key: rules for _, key, _, _ in _GRANTS if (rules := getattr(arguments, f"grant_{key}"))}


def run(arguments: argparse.Namespace) -> int:
    if arguments.verb == "status":
        if getattr(arguments, "space", ""):
            raise FlowError("The status applies only to this machine. Remove --space.")
        return _status(arguments)
    if arguments.verb != "show" and not grants_of(arguments):
        raise FlowError(
            f"There is nothing to {arguments.verb}. Add --read, --write, --host or --node."
        )
    with server() as client:
        name = client.find_job(arguments.name)["id"] if arguments.job else arguments.name
        if arguments.verb == "show":
            access = client.sandbox(name, job=arguments.job)
        else:
            revoke = arguments.verb == "revoke"
            access = client.grant(name, revoke=revoke, job=arguments.job, **grants_of(arguments))
    if arguments.json:
        print(json.dumps(access))
    elif not access["enabled"]:
        say("Sandbox: off. The flow has the same access as the account that runs it.")
    else:
        say(f"Sandbox: {'required' if access['required'] else 'on'}")
        for key in ("read", "write", "hosts", "nodes"):
            say(f"  {key:<8}{', '.join(access[key]) or 'none'}")
        for note in access["notes"]:
            say(note)
    return 0


def _status(arguments: argparse.Namespace) -> int:
    """Print the level and the policy; 1 when confined code would not start here."""
    from vgd_kernel.services.confinement.service import ForkedSandboxes

    settings = read_settings(Path.cwd()).sandbox
    sandboxes = ForkedSandboxes(whole_environment(), bubblewrap=settings.sandbox_bubblewrap)
    layers = run_blocking(sandboxes.layers())
    level = level_of(layers)
    places = [place for place in PLACES if settings.policy(place).confined]
    policy = settings.policy(places[0]) if places else TRUSTED
    error = refusal(layers, Policy(least_level=settings.sandbox_least_level))
    if arguments.json:
        status = {"level": level, "layers": layers, "confined": places, "policy": asdict(policy)}
        print(json.dumps({**status, "refusal": str(error or "")}))
        return int(bool(error))
    say(f"Level: {level} ({LEVEL_TEXTS[level]})")
    for name, reason in layers.items():
        say(f"  {name:<12}{f'no: {reason}' if reason else 'yes'}")
    if places:
        say(f"Sandboxed: {', '.join(places)}, and flows with a sandbox node")
        for name, value in tuple(asdict(policy).items())[1:-1]:
            say(f"  {name:<12}{', '.join(value) or 'none' if isinstance(value, tuple) else value}")
    else:
        say(
            "Sandboxed: only flows with a sandbox node. To sandbox more, set "
            "VGD_CONFINE=deployments,jobs."
        )
    if error:
        say(f"vgd: error: {error}", error=True)
    return int(bool(error))
