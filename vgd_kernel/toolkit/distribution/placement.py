"""Parses and checks placements: constraints on the workers that run a flow or a part of it.

A tab, a group or a node sets it under its ``vgd`` key, which Node-RED ignores:

    {"id": "t", "type": "tab", "vgd": {"placement": {"labels": {"site": "plant-1"}}}}

A deployment provides the outermost placement. Inner placements override outer ones, and labels and
resources are merged by key (`Placement.around`).
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Annotated, Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError, field_validator

from vgd_kernel.model.errors import NodeConfigError, Problem, wanted
from vgd_kernel.model.flow import Entry

MAX_REPLICAS = 1000
"""A higher number is probably a typo."""

Amount = Annotated[float, Field(ge=0, allow_inf_nan=False)]

WhenAlone = Literal["here", "once", "anywhere"]

WHEN_ALONE: Mapping[WhenAlone, str] = {
    "here": "run here, always",
    "once": "run once, wait for the lease",
    "anywhere": "run wherever there is room",
}
"""The labels of the offline behaviors, for when a worker and the server are disconnected.

``here`` keeps running, restarts after a reboot, and is never started elsewhere in the meantime.
``once`` pauses when the lease ends, and then starts elsewhere. ``anywhere`` keeps running, even
after a reboot, and starts elsewhere immediately, so it may run twice for a while.
"""


class Placement(BaseModel):
    """The requirements of a part of a flow for its worker.

    Attributes:
        labels: Labels that the worker must all have.
        resources: The worker resources that the part reserves while it runs: ``{"GPU": 1}``.
        near: The ID of a node, group or tab whose worker it shares, if any.
        apart: The ID of a node, group or tab whose worker it must not share, if any.
        replicas: The number of replicas, each with its own input.
        partition_key: A ``msg`` property. Messages with the same value go to the same replica. If
            empty, messages are distributed round-robin. It does not route HTTP requests, so set it
            on a group of the nodes after *http in*.
        bring_packages: A worker that lacks the npm packages of its community nodes installs them.
            Otherwise the part waits for a worker that has them. For a deployment or a job, this
            also permits installing the Python packages that the flow declares.
        when_alone: The offline behavior: a key or label of `WHEN_ALONE`. None means ``anywhere``
            with replicas, ``here`` if only one machine has the labels and resources, and else
            ``once``.
        each: One instance runs on every worker that has the labels, and never moves. Inside such a
            part, False makes a part that runs once and inherits no labels or resources.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    labels: dict[str, str] = Field(default_factory=dict)
    resources: dict[str, Amount] = Field(default_factory=dict)
    near: str = ""
    apart: str = ""
    replicas: int = Field(default=1, ge=1, le=MAX_REPLICAS)
    partition_key: str = ""
    bring_packages: bool = False
    when_alone: WhenAlone | None = None
    each: bool = False

    @field_validator("when_alone", mode="before")
    @classmethod
    def _from_words(cls, value: object) -> object:
        words = value.strip().lower() if isinstance(value, str) else value
        return next((key for key, text in WHEN_ALONE.items() if words in (key, text)), value)

    def around(self, inner: Placement) -> Placement:
        """Return the effective placement of ``inner`` when it is nested in this one."""
        fields = {key: getattr(inner, key) for key in inner.model_fields_set}
        if self.each and fields.get("each") is False:
            return Placement(**{"bring_packages": self.bring_packages, **fields})
        fields["labels"] = self.labels | inner.labels
        fields["resources"] = self.resources | inner.resources
        return self.model_copy(update=fields)

    @property
    def names_a_worker(self) -> bool:
        """Whether it requires labels or resources."""
        return bool(self.labels or self.resources)

    @property
    def stands_alone(self) -> bool:
        """Whether it sets more than labels, which gives the part its own partition."""
        return bool(self.model_fields_set - {"labels"})


def placement_of(entry: Mapping[str, Any]) -> Placement | None:
    """Return the placement of a tab, group or node, or None if it has none.

    Raises:
        NodeConfigError: Names each field that is wrong.
    """
    own = entry.get("vgd")
    setting = own.get("placement") if isinstance(own, Mapping) else None
    if setting is None:
        return None
    try:
        return Placement.model_validate(setting)
    except ValidationError as error:
        errors = error.errors(include_url=False)
        raise NodeConfigError(tuple(_wrong_field(entry, dict(item)) for item in errors)) from None


def check_placements(entries: Iterable[Mapping[str, Any]]) -> tuple[Problem, ...]:
    known = {str(entry["id"]): entry for entry in entries}
    return tuple(problem for entry in known.values() for problem in _check(entry, known))


def _check(entry: Mapping[str, Any], known: Mapping[str, Mapping[str, Any]]) -> Iterator[Problem]:
    try:
        placement = placement_of(entry)
    except NodeConfigError as error:
        yield from error.problems
        return
    if placement is None:
        return
    home = known.get(str(entry.get("z") or ""), {})
    if entry["type"] == "subflow" or home.get("type") == "subflow":
        yield _problem(
            entry,
            "",
            "Placement cannot be set inside a subflow",
            "a placement on the subflow instance, or on its group or tab",
            "Move the placement there. This one is ignored.",
        )
    for field, other in (("near", placement.near), ("apart", placement.apart)):
        if other and (other not in known or other == entry["id"]):
            yield _problem(
                entry,
                field,
                "Refers to its own ID"
                if other == entry["id"]
                else f'Refers to "{other}", which is not in the flow',
                "the ID of another node, group or tab",
                "Choose an existing one, or remove the field. Until then, it is ignored.",
            )


def _problem(
    entry: Mapping[str, Any], field: str, seen: str, expected: str, action: str
) -> Problem:
    return Problem(
        severity="error",
        node=str(entry["id"]),
        type=str(entry["type"]),
        field=f"vgd.placement.{field}".rstrip("."),
        seen=seen,
        expected=expected,
        action=action,
        code="placement",
    )


def _wrong_field(entry: Mapping[str, Any], item: Entry) -> Problem:
    return _problem(
        entry,
        ".".join(map(str, item["loc"])),
        f"Got {item.get('input')!r}"[:120],
        wanted(item),
        'For example, use {"labels": {"site": "plant-1"}, "resources": {"GPU": 1}}.',
    )
