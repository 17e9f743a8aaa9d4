"""Notebook displays for a deployment: its replica chart, history and promotion preview."""

from __future__ import annotations

import time
from dataclasses import dataclass
from html import escape
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.cli.rollout_texts import figure_texts, percent, promotion_lines
from vgd_kernel.notebook.cards import card

if TYPE_CHECKING:
    import pandas as pd

SHOWN_REVISIONS = 20
"""The number of recent revisions that are displayed; `History.frame` has all."""


@dataclass(frozen=True, slots=True)
class History:
    """The outcomes and metrics of a deployment's revisions.

    Attributes:
        name: The deployment name.
        revisions: Oldest first, each with ``verdict``, ``text`` and ``availability``.
        figures: ``availability``, ``healthy`` (the share of the time within the limits of its
            fitness nodes), ``mttr_s``, ``change_failure_rate`` and ``deployments_per_day`` over the
            last ``days``. A metric without data is None.
    """

    name: str
    revisions: list[dict[str, Any]]
    figures: dict[str, Any]

    def frame(self) -> pd.DataFrame:
        """Return the revisions as a table."""
        import pandas as pd

        return pd.DataFrame(self.revisions).set_index("revision")

    def __repr__(self) -> str:
        figures = ", ".join(f"{name} {text}" for name, text in figure_texts(self.figures).items())
        return f'<History of "{self.name}": {figures}>'

    def _repr_html_(self) -> str:
        return card(
            self.name,
            about=f"The last {self.figures['days']:g} days",
            facts=figure_texts(self.figures),
            columns=("revision", "created", "rollout", "verdict", "availability", ""),
            rows=map(_row, reversed(self.revisions[-SHOWN_REVISIONS:])),
        )


def _row(revision: dict[str, Any]) -> tuple[Any, ...]:
    created = time.strftime("%Y-%m-%d %H:%M", time.localtime(revision["created"]))
    up = percent(revision["availability"])
    return (
        revision["revision"],
        created,
        revision["strategy"],
        revision["verdict"],
        up,
        revision["text"],
    )


@dataclass(frozen=True, slots=True)
class Promotion:
    """A preview of the changes that promoting a deployment to a stage would make.

    Attributes:
        facts: The flow's ``changes``, ``values``, ``secrets`` and ``placement``, and the
            ``obstacles`` that block the promotion.
    """

    facts: dict[str, Any]

    def __repr__(self) -> str:
        return "\n".join(promotion_lines(self.facts))

    def _repr_html_(self) -> str:
        return f"<pre>{escape(repr(self))}</pre>"
