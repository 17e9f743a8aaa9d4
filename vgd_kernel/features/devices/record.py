"""A server's stored state about a device. No I/O or clock; times are Unix timestamps."""

import json
import re
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Self

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.cluster.card import WorkerCard

REPLACED_AFTER_S = 7 * 24 * 3600.0
"""Hardware that has been the only user of an identity for this long becomes the original."""

MAX_CLONES = 200
MAX_LABELS = 100
MAX_LABEL_LENGTH = 253

REMEDY = (
    "To give the clone its own identity, run `vgd worker reset` on it, and then `vgd worker --join "
    "TOKEN` with a token from `vgd ca token`."
)


@dataclass(slots=True)
class DeviceRecord:
    """One device.

    Attributes:
        card: As the device announced it last, with its own labels.
        source: The address that it connected from.
        is_online: Whether it was connected when the server last looked.
        overrides: Labels set on the server; None hides one of the device's own.
        original: The fingerprint of the machine that owns the identity.
        moved: Since when another machine has been using the identity alone.
        clones: The address of each refused machine, by fingerprint.
    """

    card: WorkerCard
    source: str = ""
    last_seen: float = 0.0
    is_online: bool = False
    overrides: dict[str, str | None] = field(default_factory=dict)
    flows: list[str] = field(default_factory=list)
    backlog: int = 0
    disk_bytes: float | None = None
    disk_limit_bytes: float | None = None
    original: str = ""
    moved: float | None = None
    clones: dict[str, str] = field(default_factory=dict)

    @property
    def is_permanent(self) -> bool:
        """Whether the worker returns under this name after a restart."""
        card = self.card
        return card.secure or (is_standalone(card) and not card.name.endswith(f"-{card.pid}"))

    def labeled(self, card: WorkerCard) -> WorkerCard:
        """Return a card with the server's label overrides applied."""
        labels = {**card.labels, **self.overrides}
        return replace(card, labels={k: v for k, v in labels.items() if v is not None})

    def overrides_with(
        self, labels: Mapping[str, str | None], reset: Collection[str]
    ) -> dict[str, str | None]:
        """Return the overrides after a change.

        Raises:
            FlowError: The change is invalid.
        """
        if not labels and not reset:
            raise FlowError("Specify a label to set, remove or reset.")
        for key in (*reset, *(key for key, value in labels.items() if value is None)):
            if key not in {*self.card.labels, *self.overrides}:
                raise FlowError(f'Device "{self.card.name}" has no label {key!r}.')
            if key in reset and key in labels:
                raise FlowError(f"The label {key!r} cannot be both changed and reset.")
        for key, value in labels.items():
            if value is not None:
                _check_label(key, value)
        overrides = {k: v for k, v in {**self.overrides, **labels}.items() if k not in reset}
        if len(overrides) > MAX_LABELS:
            raise FlowError(f"At most {MAX_LABELS} labels can be set on a device. Reset some.")
        return overrides

    def admit(self, card: WorkerCard, source: str, now_s: float) -> None:
        if not self.original or not shares_identity(card, self.card):
            self.original, self.clones = card.fingerprint, {}
        if card.fingerprint in ("", self.original):
            self.moved = None
        elif card.fingerprint != self.card.fingerprint:
            self.moved = now_s
        self.card, self.source, self.is_online = card, source, True
        self.see(now_s)

    def see(self, now_s: float) -> None:
        self.last_seen = now_s
        if self.moved is not None and now_s - self.moved > REPLACED_AFTER_S:
            self.original, self.moved = self.card.fingerprint, None

    def is_known_clone(self, card: WorkerCard) -> bool:
        """Return whether a machine stays refused even while the original is offline."""
        is_other = card.fingerprint not in ("", self.original)
        return is_other and card.fingerprint in self.clones and shares_identity(card, self.card)

    def outranks(self, newcomer: WorkerCard, connected: WorkerCard) -> bool:
        """Return whether the original has returned to find a clone in its place."""
        return (
            bool(self.original) and newcomer.fingerprint == self.original != connected.fingerprint
        )

    def add_clone(self, card: WorkerCard, source: str) -> bool:
        """Record a clone, and return whether it is new."""
        is_new = card.fingerprint not in self.clones and len(self.clones) < MAX_CLONES
        if is_new:
            self.clones[card.fingerprint] = source
        return is_new

    @property
    def problem(self) -> str:
        if self.clones:
            sources = ", ".join(sorted(set(self.clones.values())))
            return f"A clone with this device's identity was refused at {sources}. {REMEDY}"
        if self.moved is not None:
            return (
                "Its identity has moved to other hardware or another folder. If this is a clone, "
                f"it is stopped when the original returns. {REMEDY} If the hardware was replaced, "
                f"run `vgd device forget-clones {self.card.name}`."
            )
        return ""

    def to_text(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def from_text(cls, text: str) -> Self:
        """Read what `to_text` wrote; keys of a newer version are ignored."""
        data = {k: v for k, v in json.loads(text).items() if k in cls.__dataclass_fields__}
        data["card"] = WorkerCard.from_json(data["card"])
        return cls(**data)


def is_standalone(card: WorkerCard) -> bool:
    """Return whether this is ``vgd worker``; preloaded Dask workers may share an identity."""
    return bool(card.home or card.fingerprint)


def shares_identity(one: WorkerCard, other: WorkerCard) -> bool:
    """Return whether two workers have the same private key."""
    return one.secure and one.wires_key == other.wires_key


def _check_label(key: str, value: str) -> None:
    text = f"{key}={value}"
    is_pair = re.fullmatch(r"[^=,\s]+", key) and "," not in value and value == value.strip()
    if not (is_pair and value and text.isprintable() and len(text) <= MAX_LABEL_LENGTH):
        raise FlowError(
            f"Invalid label {text[:80]!r}. Use KEY=VALUE with at most {MAX_LABEL_LENGTH} "
            "characters, no commas and no spaces in the key, such as site=plant-1."
        )
