"""Warns before a manual retry that may overwrite the files of a newer run."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence

from vgd_kernel.cli.remote import can_ask
from vgd_kernel.cli.terminal import say


def add_yes(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--yes", action="store_true",
        help="do not ask before a retry that may overwrite the files of a newer run",
    )  # fmt: skip


def confirm_retry(warnings: Sequence[str], arguments: argparse.Namespace) -> bool:
    """Print the warnings, and return whether to continue. Only a user at a terminal is asked."""
    for warning in warnings:
        say(f"vgd: warning: {warning}", error=True)
    is_interactive = can_ask() and sys.stdout.isatty() and not arguments.json
    if not warnings or arguments.yes or not is_interactive:
        return True
    if input("Continue? [y/N] ").strip().lower() in ("y", "yes"):
        return True
    say("Nothing was started.", error=True)
    return False
