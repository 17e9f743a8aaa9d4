"""The harms that a new revision can do, and the consents that accept them.

The server finds the harms (`deployments.harms`), and refuses a request whose ``confirm`` does not
name them all. Its refusal lists them, so that a terminal or a canvas can ask and send it again.
"""

from collections.abc import Callable, Collection, Iterable
from typing import Literal, NamedTuple, cast, get_args

from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.model.errors import FlowError, ServerError

Consent = Literal["replace", "dead-letter", "rejected", "all-messages", "discard-context"]

Confirm = Consent | Collection[Consent]
"""The argument ``confirm``, as a user writes it."""

CONSENTS: tuple[Consent, ...] = get_args(Consent)

IMPLIED: tuple[Consent, ...] = ("replace", "dead-letter")
"""The consents of a program that names its deployment, and cannot be asked. It gets warnings."""

_ALTERNATIVES = {
    "replace": "Deploy under another name, with --name or deploy(NAME). ",
    "all-messages": "Deploy without a canary. ",
    "discard-context": 'Use the "judged" rollout to keep them. ',
}


class Harm(NamedTuple):
    """Something that a revision would do, as full sentences, and the consent that it needs."""

    consent: Consent
    text: str


class ConsentError(DeploymentStateError):
    """A change would do harm that the request has not confirmed."""

    def __init__(self, harms: Collection[Harm]) -> None:
        consents = list(dict.fromkeys(harm.consent for harm in harms))
        texts = " ".join(harm.text for harm in harms)
        advice = "".join(_ALTERNATIVES.get(consent, "") for consent in consents)
        flags = " ".join(f"--confirm {consent}" for consent in consents)
        super().__init__(
            f"Nothing was changed. {texts} {advice}To go ahead anyway, pass confirm={consents} "
            f"in Python, or {flags}."
        )
        self.harms = harms

    def field_problems(self) -> list[dict[str, str]]:
        """Return the ``problems`` of the REST API's response."""
        return [{"field": "confirm", **harm._asdict()} for harm in self.harms]


def require_consent(harms: Iterable[Harm], confirm: Collection[Consent]) -> None:
    """Raise `ConsentError` with the harms that are not confirmed, if there are any."""
    if unconfirmed := [harm for harm in harms if harm.consent not in confirm]:
        raise ConsentError(unconfirmed)


def read_consents(confirm: Confirm) -> list[Consent]:
    """Return a user's argument as a list, or raise `FlowError` if it is invalid."""
    consents = list(confirm) if isinstance(confirm, list | tuple | set | frozenset) else [confirm]
    if any(consent not in CONSENTS for consent in consents):
        raise FlowError(f"Invalid confirm={confirm!r}; expected some of {list(CONSENTS)}.")
    return cast("list[Consent]", consents)


def harms_in(error: Exception) -> list[Harm]:
    """Return the harms for which a change was refused; none if the error has another cause."""
    if isinstance(error, ConsentError):
        return list(error.harms)
    problems = error.problems if isinstance(error, ServerError) else ()
    return [Harm(each["consent"], each["text"]) for each in problems if "consent" in each]


def with_consent[T](
    change: Callable[[list[Consent]], T], confirm: list[Consent], ask: Callable[[str], bool]
) -> T:
    """Make a change. If it needs more consents, ask for them, and repeat it with them."""
    while True:
        try:
            return change(confirm)
        except (ServerError, ConsentError) as error:
            harms = harms_in(error)
            if not (harms and ask(" ".join(harm.text for harm in harms))):
                raise
            confirm = [*confirm, *(harm.consent for harm in harms)]
