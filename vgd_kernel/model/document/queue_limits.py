"""Parses and checks the queue limit of a flow, and its overflow policy.

A tab sets it under its ``vgd`` key, which Node-RED ignores:

    {"id": "tab", "type": "tab", "vgd": {"queue": {"limit": 10000, "policy": "wait"}}}
"""

from collections.abc import Iterable, Mapping
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from vgd_kernel.model.errors import NodeConfigError, Problem, wanted

QueuePolicy = Literal["wait", "drop-oldest", "drop-newest", "fail"]
"""The behavior of a flow whose queue is full.

``wait`` loses nothing, and pauses the sources until half of the queue has drained. ``drop-oldest``
and ``drop-newest`` drop and count the excess messages. ``fail`` discards all queued messages and
fails the node with the longest queue.
"""


class QueueLimit(BaseModel):
    """The queue limit of one flow.

    Attributes:
        limit: The maximum number of messages that are queued or in asynchronous handlers.
        policy: What happens when there are more.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    limit: int = Field(default=100_000, ge=1)
    policy: QueuePolicy = "wait"


def queue_limit(entry: Mapping[str, Any], default: QueueLimit) -> QueueLimit:
    """Return the limit of a tab. Unset fields come from the default.

    Raises:
        NodeConfigError: Names each field that is wrong.
    """
    own = entry.get("vgd")
    setting = own.get("queue") if isinstance(own, Mapping) else None
    if setting is None:
        return default
    raw = {**default.model_dump(), **setting} if isinstance(setting, Mapping) else setting
    try:
        return QueueLimit.model_validate(raw)
    except ValidationError as error:
        errors = error.errors(include_url=False)
        raise NodeConfigError(tuple(_problem(entry, dict(item)) for item in errors)) from None


def check_limits(entries: Iterable[Mapping[str, Any]]) -> tuple[Problem, ...]:
    problems: list[Problem] = []
    for entry in entries:
        if entry.get("type") == "tab":
            try:
                queue_limit(entry, QueueLimit())
            except NodeConfigError as error:
                problems += error.problems
    return tuple(problems)


def _problem(entry: Mapping[str, Any], item: Mapping[str, Any]) -> Problem:
    return Problem(
        severity="error",
        node=str(entry.get("id", "")),
        type="tab",
        field=".".join(["vgd.queue", *map(str, item["loc"])]),
        seen=f"Got {item.get('input')!r}"[:120],
        expected=wanted(item),
        action=(
            'For example, use {"limit": 10000, "policy": "wait"}. Until then, the run\'s default '
            "limit applies."
        ),
    )
