"""The ``--confirm`` option, and the question that a terminal asks in its place."""

import argparse
from collections.abc import Callable, Sequence

from vgd_kernel.cli.remote import can_ask
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.consents import Consent, with_consent

_HELP = {
    "replace": "replace the deployment of another file",
    "dead-letter": "move open questions and waiting messages to the dead-letter queue",
    "rejected": "install a revision or model that was rolled back",
    "all-messages": "give all messages to a canary that cannot share them",
    "discard-context": "discard a canary's changes to contexts",
}


def add_confirm(parser: argparse.ArgumentParser, consents: Sequence[str] = tuple(_HELP)) -> None:
    parser.add_argument(
        "--confirm", choices=consents, action="append", default=[], metavar="WHAT",
        help="do this without asking; can be repeated. "
        + "; ".join(f"{consent}: {_HELP[consent]}" for consent in consents),
    )  # fmt: skip


def confirmed[T](change: Callable[[list[Consent]], T], confirm: list[Consent]) -> T:
    """Make a change, and ask for the consents that it lacks if there is a terminal."""
    implied: list[Consent] = [] if can_ask() else ["dead-letter"]
    return with_consent(change, [*confirm, *implied], lambda text: ask(f"{text}\nGo ahead?"))


def ask(question: str) -> bool:
    """Return whether the user answers yes; False without a terminal."""
    if not can_ask():
        return False
    say(f"{question} [y/N]", error=True)
    try:
        return input().strip().lower() in ("y", "yes")
    except EOFError:
        return False
