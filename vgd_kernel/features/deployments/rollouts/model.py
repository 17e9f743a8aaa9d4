"""The rollout strategies, and the plan that configures a rollout."""

from collections.abc import Mapping
from itertools import pairwise
from typing import Annotated, Any, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from vgd_kernel.features.deployments.rollouts.waves import SHARES
from vgd_kernel.model.fields import PathText
from vgd_kernel.toolkit.units.times import Seconds, format_duration

Strategy = Literal["at-once", "judged", "canary", "ab", "waves"]

Aspect = Literal["status", "outputs", "latency"]
"""The behavior that every rollout compares besides errors: HTTP statuses, the share of messages
that reaches each end of the flow, and their latency."""

STRATEGIES: Mapping[Strategy, str] = {
    "at-once": "replace the running revision",
    "judged": "replace it, compare it with the previous revision, and roll back if it is worse",
    "canary": "send it a growing share of messages, and roll back if it is worse",
    "ab": "run both side by side, and keep the better one",
    "waves": "update a growing share of a group's devices, and roll back if it is worse",
}

MAX_DURATION_S = 30 * 86_400
"""A longer duration is assumed to be a typo."""

_DEFAULTS: Mapping[str, Mapping[str, Any]] = {
    "judged": {"duration_s": 120.0},
    "canary": {"duration_s": 300.0, "shares": (10, 25, 50)},
    "ab": {"duration_s": 3600.0, "shares": (50,)},
    "waves": {"duration_s": 40.0, "shares": SHARES},
}

Rollout = Strategy | Mapping[str, Any]
"""A `RolloutPlan` as a user writes it: the strategy alone, or the fields."""


class RolloutPlan(BaseModel):
    """The strategy and settings of a rollout.

    Attributes:
        strategy: See `STRATEGIES`.
        duration_s: How long the new revision is judged; its steps take equal parts of that.
        shares: Percentages of the messages, or devices, that the new revision gets, step by step.
        key: Property of ``msg``; messages with one value of it go to one revision, in order. Empty:
            the partition key of the placement; without one the revisions take messages in turn.
        accept: The aspects in which the new revision is meant to differ; see `Aspect`.
        max_failures: In waves, how many devices may fail.
        on_failure: In waves, whether to roll back or to stop and wait for a decision.

    >>> RolloutPlan.model_validate("canary").shares
    (10, 25, 50)
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    strategy: Strategy = "at-once"
    duration_s: Seconds = Field(default=0.0, ge=0, le=MAX_DURATION_S, allow_inf_nan=False)
    shares: tuple[Annotated[int, Field(ge=1, le=99)], ...] = Field(default=(), max_length=20)
    key: PathText = Field(default="", max_length=200)
    accept: tuple[Aspect, ...] = Field(default=(), max_length=20)
    max_failures: int = Field(default=0, ge=0)
    on_failure: Literal["rollback", "stop"] = "rollback"

    @model_validator(mode="before")
    @classmethod
    def _with_defaults(cls, data: Any) -> Any:
        data = {"strategy": data} if isinstance(data, str) else data
        if not isinstance(data, Mapping):
            return data
        return {**_DEFAULTS.get(str(data.get("strategy")), {}), **data}

    @model_validator(mode="after")
    def _check(self) -> Self:
        is_waves = self.strategy == "waves"
        if not is_waves and (self.max_failures or self.on_failure != "rollback"):
            raise ValueError('max_failures and on_failure require the "waves" strategy')
        if is_waves and self.key:
            raise ValueError('key requires the "canary" or "ab" strategy')
        has_steps = self.splits or is_waves
        if has_steps and (not self.shares or any(a >= b for a, b in pairwise(self.shares))):
            raise ValueError(f"shares must be increasing percentages, but got {list(self.shares)}")
        if not has_steps and (self.shares or self.key):
            raise ValueError('shares and key require the "canary" or "ab" strategy')
        if self.strategy == "at-once" and self.duration_s:
            raise ValueError('a duration requires the "judged", "canary", "ab" or "waves" strategy')
        if self.strategy == "at-once" and self.accept:
            raise ValueError('accept requires the "judged", "canary", "ab" or "waves" strategy')
        return self

    @property
    def splits(self) -> bool:
        """Whether the two revisions run side by side."""
        return self.strategy in ("canary", "ab")


def span_text(seconds: float) -> str:
    """Format a duration for messages about rollouts.

    >>> span_text(2.345), span_text(45.6), span_text(290), span_text(36_000)
    ('2.3 s', '46 s', '5 min', '10.0 h')
    """
    return format_duration(seconds, ("h", "min", "s"), decimals=0 if 10 <= seconds < 7200 else 1)
