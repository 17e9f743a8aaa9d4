"""The plan phase's safety limits: orders remedies, and decides which need approval. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Literal

from vgd_kernel.features.healing.incidents import LOOP, Action, Incident, Key, Step, Subject
from vgd_kernel.features.healing.settings import HealingSettings

Mode = Literal["allow", "ask", "rehearse", "forbid"]

ANY = "*"

Rules = Mapping[tuple[str, str], Mode]
"""The modes that users have set, by deployment and remedy; either may be `ANY`."""

History = Sequence[tuple[Incident, Action]]
"""The actions that were applied, with their incidents."""

LOSES_DATA = "a remedy that loses data needs approval"

HOUR_S = 3600.0
STORM_S = 600.0
REVERSAL_S = 6 * HOUR_S
UNDONE_S = 24 * HOUR_S

ALWAYS_TREATED = 3
"""This many subjects may always be treated within `STORM_S`, even in a small cluster."""


def mode_of(rules: Rules, flow: str, step: Step) -> Mode:
    """Return the mode for a step; the most specific rule applies."""
    for rule in ((flow, step.remedy), (flow, ANY), (ANY, step.remedy), (ANY, ANY)):
        if rule in rules:
            return rules[rule]
    return "allow" if step.is_safe else "ask"


def in_order(steps: Iterable[Step], key: Key, history: History) -> list[Step]:
    """Sort steps by their past success rate for this subject, and then for all subjects."""

    def chances(step: Step) -> tuple[float, float]:
        alike = [
            (incident.key.subject == key.subject, action.outcome == "helped")
            for incident, action in history
            if (incident.key.kind, action.step.remedy) == (key.kind, step.remedy)
            and action.outcome in ("helped", "no_help")
        ]
        own = [has_helped for is_own, has_helped in alike if is_own]
        return -_success_rate(own), -_success_rate([has_helped for _, has_helped in alike])

    return sorted(steps, key=chances)


def _success_rate(outcomes: Sequence[bool]) -> float:
    """Estimate a success rate by Laplace's rule of succession; it is 0.5 without data."""
    return (sum(outcomes) + 1) / (len(outcomes) + 2)


def objection(
    step: Step, key: Key, history: History, settings: HealingSettings, *, flows: int, now_s: float
) -> str:
    """Return why a step needs approval; empty if the loop may apply it automatically.

    ``flows`` is the number of deployments that should be running. ``now_s`` is on the clock of
    `Action.steady_s`.
    """
    if step.losses is None or step.losses:
        return LOSES_DATA
    if step.remedy == "set_aside":
        return ""  # it changes nothing that runs
    own = [(i, a) for i, a in history if i.key.subject == key.subject]
    same = [(i, a) for i, a in own if a.step.remedy == step.remedy]
    if any(a.state in ("undone", "cancelled") and now_s - a.steady_s < UNDONE_S for _, a in same):
        return "a user undid this within the last day"
    if any(_reverses(step, a) and now_s - a.steady_s < REVERSAL_S for _, a in own):
        return "it would undo an earlier remedy"
    outcomes = [a.outcome for i, a in same if i.key == key and a.outcome in ("helped", "no_help")]
    if outcomes[-2:] == ["no_help", "no_help"]:
        return "it did not help the last two times"
    if sum(_is_recent_automatic(a, now_s - HOUR_S) for _, a in own) >= settings.heal_per_hour:
        return f"the limit of {settings.heal_per_hour} remedies per hour has been reached"
    treated: set[Subject] = {
        i.key.subject for i, a in history if _is_recent_automatic(a, now_s - STORM_S)
    }
    most = max(ALWAYS_TREATED, settings.heal_most_share * flows)
    if key.subject not in treated and len(treated) + 1 > most:
        return "other remedies were applied in the last 10 minutes, so the cause may be elsewhere"
    return ""


def _is_recent_automatic(action: Action, since_s: float) -> bool:
    is_own = action.by == LOOP and action.step.remedy != "set_aside"
    return is_own and action.steady_s > since_s


def _reverses(step: Step, earlier: Action) -> bool:
    """Return whether a step restores a value that an earlier action changed."""
    if not step.change or not earlier.step.change or earlier.state != "done":
        return False
    (what, _, after), (what_then, before_then, _) = step.change, earlier.step.change
    return (what, after) == (what_then, before_then)
