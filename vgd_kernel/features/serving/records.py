"""A revision's record of its model versions, and the rules by which it changes. No I/O."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

import msgspec
from msgspec.structs import replace

from vgd_kernel.features.serving.versions import Traffic
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type


class RecordedModel(msgspec.Struct, frozen=True, omit_defaults=True):
    """The versions of one model that a revision runs.

    Attributes:
        traffic: The versions of the nodes that name none; empty if there are no such nodes, or if
            the server did not have the model.
        pinned: The versions that nodes name.
        hashes: The content of each version, since another registry may use the same numbers.
        chosen_s: The time of the last ``vgd model use`` that this record has taken into account.
        since: The revision that began this record. Later revisions with the same traffic keep it,
            so that their nodes are the same and do not restart.
        is_held: A rollback has restored it, so workers that share the registry use it too.
        rejected: The versions that were rolled back, and have not been deployed since.
    """

    traffic: Traffic = {}
    pinned: list[int] = []
    hashes: dict[int, str] = {}
    chosen_s: float = 0.0
    since: int = 0
    is_held: bool = False
    rejected: list[int] = []

    @property
    def versions(self) -> set[int]:
        return {*self.traffic, *self.pinned}


Record = dict[str, RecordedModel]
"""By model name."""


def parse_record(stored: Mapping[str, Any]) -> Record:
    return msgspec.convert(stored, Record, str_keys=True)


def stored_record(record: Record) -> dict[str, Any]:
    return dict(msgspec.to_builtins(record, str_keys=True))


def model_of(entry: Entry) -> tuple[str, int] | None:
    """Return the model and version that an entry loads from a registry; 0 is the active one."""
    if not has_type(entry, "predict") or entry.get("run_in") == "service" or entry.get("d"):
        return None
    version = str(entry.get("version") or 0)
    return (str(entry.get("model", "")).strip(), int(version)) if version.isdecimal() else None


def models_in(flow: Iterable[Entry]) -> dict[str, set[int]]:
    """Return the versions that the nodes of a flow ask for, by model."""
    models: dict[str, set[int]] = {}
    for name, version in filter(None, map(model_of, flow)):
        models.setdefault(name, set()).add(version)
    return models


def succeeding(last: RecordedModel | None, new: RecordedModel, revision: int) -> RecordedModel:
    """Return the record of a new revision, given that of the one before it."""
    last = last or RecordedModel()
    since = last.since if last.since and last.traffic == new.traffic else revision
    return replace(new, since=since, rejected=sorted({*last.rejected} - new.versions))


def restored(old: RecordedModel, left: RecordedModel | None, chosen_s: float) -> RecordedModel:
    """Return the record after a rollback from ``left`` to ``old``.

    Args:
        chosen_s: The time of the last ``vgd model use``, which a changed record overrules.
    """
    left = left or RecordedModel()
    rejected = sorted({*left.rejected, *left.versions} - old.versions)
    if old.traffic == left.traffic:  # the model was not the problem, so nothing about it changes
        return replace(old, chosen_s=left.chosen_s, is_held=left.is_held, rejected=rejected)
    return replace(old, chosen_s=chosen_s, is_held=bool(old.traffic), rejected=rejected)


def rejection_warnings(last: Record, new: Record) -> Iterator[str]:
    """Yield a warning for each version that a rollback has rejected, and that is used again."""
    for name, model in new.items():
        for version in sorted(model.versions & {*last.get(name, model).rejected}):
            yield (
                f"Version {version} of model {name} was rolled back before, and this installs it "
                f"again. To choose another, run `vgd model use {name} VERSION`, or add a new one."
            )


def describe_holds(record: Record) -> str:
    """Say which versions a rollback holds; empty without any."""
    held = [describe(name, model.traffic) for name, model in record.items() if model.is_held]
    if not held:
        return ""
    return (
        f"A rollback holds {' and '.join(held)} until the next deploy, `vgd start` or "
        "`vgd model use`."
    )


def describe(name: str, traffic: Traffic) -> str:
    """Name the versions of a model.

    >>> describe("churn", {1: 0.9, 2: 0.1})
    'versions 1 (90%) and 2 (10%) of model churn'
    """
    if len(traffic) == 1:
        return f"version {next(iter(traffic))} of model {name}"
    versions = (f"{version} ({share * 100:.3g}%)" for version, share in traffic.items())
    return f"versions {' and '.join(versions)} of model {name}"
