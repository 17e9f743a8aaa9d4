"""The data model of healing: symptoms, the incidents that record them, and actions."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any, Literal, NamedTuple, Self, get_args

Json = dict[str, Any]

Kind = Literal[
    "failed", "regression", "errors", "connection", "backlog", "slow", "crowded", "poison",
    "memory", "disk", "cpu", "manual",
]  # fmt: skip

Remedy = Literal[
    "restart_node", "restart_copy", "move_copy", "scale", "raise_limit", "pause_source",
    "open_circuit", "set_aside", "roll_back", "add_worker", "restart_worker", "reset_node",
]  # fmt: skip

REMEDIES: tuple[Remedy, ...] = get_args(Remedy)

State = Literal[
    "proposed", "rehearsed", "planned", "cancelled", "running", "done", "failed", "undone"
]
Outcome = Literal["", "helped", "no_help", "unknown"]

LOOP = "healing"
"""The user name for actions that the platform took automatically."""

LOSSES_SHOWN = 5

_VERBS: Mapping[Remedy, tuple[str, str]] = {
    "restart_node": ("restart", "Restarted"),
    "reset_node": ("reset", "Reset"),
    "restart_copy": ("restart", "Restarted"),
    "move_copy": ("move", "Moved"),
    "scale": ("scale", "Scaled"),
    "raise_limit": ("raise", "Raised"),
    "pause_source": ("pause", "Paused"),
    "open_circuit": ("open", "Opened"),
    "set_aside": ("move", "Moved"),
    "roll_back": ("roll back", "Rolled back"),
    "add_worker": ("add", "Added"),
    "restart_worker": ("replace", "Replaced"),
}


class Subject(NamedTuple):
    """The affected deployment or worker; the other name is empty."""

    flow: str = ""
    worker: str = ""


class Key(NamedTuple):
    """The identity of a symptom."""

    subject: Subject
    kind: Kind
    target: str = ""


@dataclass(frozen=True, slots=True)
class Step:
    """A remedy with its target and arguments.

    Attributes:
        target: Id of the node, tab, replica, partition or worker.
        phrase: Follows the verb: ``the node "parse"``.
        args: JSON arguments for applying it.
        is_safe: It overrides no choice of the flow's author, so by default it needs no approval.
        change: The setting that it changes, with the old and new values; may be empty.
        delay_s: How long to wait for a quiet time.
        losses: The data that it destroys; None until that is assessed.
    """

    remedy: Remedy
    target: str
    phrase: str
    args: Mapping[str, Any] = field(default_factory=dict)
    is_safe: bool = False
    change: tuple[str, ...] = ()
    delay_s: float = 0.0
    losses: Sequence[str] | None = None


@dataclass(frozen=True, slots=True)
class Symptom:
    """A problem that is currently detected.

    Attributes:
        clause: A description that can follow "because".
        steps: Possible remedies, the mildest first.
        advice: What a user should do when there are no steps.
    """

    key: Key
    clause: str
    steps: tuple[Step, ...] = ()
    advice: str = ""


@dataclass(slots=True)
class Action:
    """A step that was applied or proposed.

    Attributes:
        id: Its incident's id, a dot and a number.
        reason: A clause that can follow "because".
        time: When it entered that state, in seconds since 1970.
        by: The user who decided, or `LOOP`.
        outcome: Whether it helped; empty until that is known.
        due: The start time of a planned action.
        remark: Why it failed or needs approval, or who undid it.
        undo: JSON data for undoing it.
        steady_s: ``time`` on the loop's monotonic clock; not stored.
    """

    id: str
    step: Step
    reason: str
    state: State
    time: float
    by: str = LOOP
    outcome: Outcome = ""
    due: float | None = None
    remark: str = ""
    undo: Json = field(default_factory=dict)
    steady_s: float = 0.0

    @property
    def sentence(self) -> str:
        verb, past = _VERBS[self.step.remedy]
        begin = {
            "proposed": f"Proposed to {verb}",
            "rehearsed": f"Dry run: would {verb}",
            "planned": f"Will {verb}",
            "cancelled": f"Was going to {verb}",
            "running": f"About to {verb}",
            "failed": f"Could not {verb}",
        }.get(self.state, past)
        when = " during a quiet period" if self.state == "planned" else ""
        remark = f"; {self.remark.rstrip('.')}" if self.remark else ""
        phrase, reason = self.step.phrase, self.reason
        if reason.startswith(f"{phrase} "):
            reason = f"it{reason.removeprefix(phrase)}"
        sentence = f"{begin} {phrase}{when} because {reason}{remark}."
        if not self.step.losses or self.state in ("cancelled", "failed"):
            return sentence
        loses = "would lose" if self.is_pending else "loses"
        return f"{sentence} This {loses} {losses_text(self.step.losses)}."

    @property
    def is_pending(self) -> bool:
        return self.state in ("proposed", "rehearsed", "planned")

    def to_json(self, *, is_open: bool) -> Json:
        """Return it as the REST API shows it; ``is_open``: its incident still is."""
        return {
            "id": self.id,
            "remedy": self.step.remedy,
            "target": self.step.target,
            "sentence": self.sentence,
            "losses": list(self.step.losses or ()),
            "state": self.state,
            "outcome": self.outcome,
            "time": self.time,
            "due": self.due if self.state == "planned" else None,
            "by": self.by,
            "can_apply": is_open and self.is_pending,
            "can_undo": self.state == "done" or (is_open and self.state == "planned"),
        }


@dataclass(slots=True)
class Incident:
    """The record of a symptom from start to end, with the actions for it.

    Attributes:
        id: Increases with each incident.
        clause: The symptom's description.
        opened: Seconds since 1970.
        closed: The same; None while it is open.
        needs_person: Why it needs a user's attention; empty if it does not.
        actions: Oldest first.
    """

    id: int
    key: Key
    clause: str
    opened: float
    closed: float | None = None
    needs_person: str = ""
    actions: list[Action] = field(default_factory=list)

    @property
    def sentence(self) -> str:
        return f"{self.clause[:1].upper()}{self.clause[1:]}."

    def to_json(self) -> Json:
        return {
            "id": self.id,
            **self.key.subject._asdict(),
            "kind": self.key.kind,
            "target": self.key.target,
            "sentence": self.sentence,
            "opened": self.opened,
            "closed": self.closed,
            "needs_person": self.needs_person,
            "actions": [action.to_json(is_open=self.closed is None) for action in self.actions],
        }

    def to_row(self) -> Json:
        row = asdict(self)
        for action in row["actions"]:
            del action["steady_s"]
        return row

    @classmethod
    def from_row(cls, row: Mapping[str, Any]) -> Self:
        subject, kind, target = row["key"]
        actions = [
            Action(**{**a, "step": Step(**{**a["step"], "change": tuple(a["step"]["change"])})})
            for a in row["actions"]
        ]
        return cls(**{**row, "key": Key(Subject(*subject), kind, target), "actions": actions})


def losses_text(losses: Sequence[str]) -> str:
    more = len(losses) - LOSSES_SHOWN
    return "; ".join(losses[:LOSSES_SHOWN]) + (f"; and {more:,} more items" if more > 0 else "")
