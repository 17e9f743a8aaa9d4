"""``vgd promote NAME``: deploy a tested revision to a stage."""

import argparse
from functools import partial
from typing import Any

from vgd_kernel.cli import durations
from vgd_kernel.cli.options import read_pair, read_pairs
from vgd_kernel.cli.remote import print_rows, server
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.cli.confirmation import add_confirm, ask, confirmed
from vgd_kernel.features.deployments.cli.formatting import promotion_lines
from vgd_kernel.features.deployments.cli.rollout import add_plan, plan_of, report, runs_on_group

NAME = "promote"
HELP = "show the differences, then deploy a tested flow to a stage with that stage's values"
PERMISSION = "deployments:promote"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", metavar="NAME", help="the deployment that was tested")
    parser.add_argument(
        "--to", default="production", metavar="STAGE",
        help="target stage; its deployment is named NAME.STAGE (default: production)",
    )  # fmt: skip
    parser.add_argument(
        "--env", action="append", default=[], metavar="KEY=VALUE",
        help="value for the stage, saved for later promotions; can be repeated",
    )  # fmt: skip
    parser.add_argument(
        "--on", action="append", default=[], metavar="KEY=VALUE",
        help=(
            "required label for the stage's workers; can be repeated. Without this and "
            "--replicas, the stage's placement is unchanged"
        ),
    )  # fmt: skip
    parser.add_argument("--each", action="store_true", help="run on every device with the labels")
    parser.add_argument("--replicas", type=int, metavar="N", help="number of replicas in the stage")
    parser.add_argument("--dry-run", action="store_true", help="only show the differences")
    parser.add_argument(
        "--yes",
        action="store_true",
        help="do not ask for confirmation; required without a terminal",
    )
    parser.add_argument(
        "--wait", type=durations.seconds, default=10.0, metavar="S",
        help="seconds to wait for it to start (default: 10)",
    )  # fmt: skip
    add_confirm(parser)
    add_plan(parser)


def run(arguments: argparse.Namespace) -> int:
    """Preview, confirm and promote. Return 2 if nothing was promoted, 1 if it does not run."""
    placement: dict[str, Any] = {"labels": read_pairs(arguments.on)} if arguments.on else {}
    if arguments.replicas is not None:
        placement["replicas"] = arguments.replicas
    if arguments.each:
        placement["each"] = True
    stage = arguments.name, arguments.to, placement or None, dict(map(read_pair, arguments.env))
    with server() as client:
        promotion = client.promotion(*stage)
        if arguments.json:
            print_rows([promotion], (), as_json=True)
        else:
            for line in promotion_lines(promotion):
                say(line)
        if promotion["obstacles"]:
            return 2
        if arguments.dry_run:
            return 0
        if not (arguments.yes or ask(f"Promote to {promotion['target']}?")):
            say("vgd: nothing was promoted. Answer y, or pass --yes.", error=True)
            return 2
        promote = partial(
            client.promote,
            *stage,
            rollout=plan_of(arguments, lambda: runs_on_group(client, promotion["target"])),
            revision=promotion["revision"],
        )
        staged = confirmed(lambda confirm: promote(confirm=confirm), arguments.confirm)
        return report(client, staged, arguments)
