"""How well one question was handled, and the figure of all runs of an evaluation."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from statistics import fmean
from typing import Any

from vgd_kernel.features.documents.model import Document, citation

TITLES = {
    "recall": "Recall@k",
    "mrr": "Mean reciprocal rank",
    "cited": "Cites the right source",
    "with_sources": "Right with sources",
    "without_sources": "Right without sources",
    "judged_with_sources": "Judged right with sources",
    "judged_without_sources": "Judged right without sources",
}
"""The scores, each from 0 to 1."""


def alternatives(value: Any) -> list[str]:
    """Return what a case expects as a list of texts."""
    values = value if isinstance(value, (list, tuple)) else [value]
    return [str(each) for each in values if each is not None and each == each and str(each).strip()]


def contains(text: str, part: str) -> bool:
    r"""Tell whether a text has a part as whole words, in any case and spacing.

    >>> contains("pump.pdf, page 12", "pump.pdf, page 1"), contains("In 20\nDays.", "20 days")
    (False, True)
    """
    text, part = (" ".join(each.casefold().split()) for each in (text, part))
    before = r"(?<![a-z0-9])" if re.match("[a-z0-9]", part) else ""
    after = r"(?![a-z0-9])" if re.match("[a-z0-9]", part[-1]) else ""
    return re.search(before + re.escape(part) + after, text) is not None


def ranks_of(sources: Sequence[str], passages: Sequence[Document]) -> list[int]:
    """Return the rank of the first passage of each source, leaving out those that have none."""
    places = [
        f"{citation(each['metadata'])} | {each['metadata'].get('source', '')}" for each in passages
    ]
    ranks = (
        next((rank for rank, place in enumerate(places, 1) if contains(place, source)), 0)
        for source in sources
    )
    return [rank for rank in ranks if rank]


def means(rows: Sequence[Mapping[str, Any]]) -> dict[str, float]:
    """Return the mean of each score over the questions that have it."""
    columns = {name: [row[name] for row in rows if name in row] for name in TITLES}
    return {name: round(fmean(values), 4) for name, values in columns.items() if values}


def report(name: str, runs: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Return Plotly's JSON of the scores over the runs."""
    ticks = [
        f"{run['run']}. {run['label']}" if run["label"] else f"run {run['run']}" for run in runs
    ]
    ticks = [tick.replace("&", "&amp;").replace("<", "&lt;") for tick in ticks]
    cutoffs = {run["k"] for run in runs}
    titles = TITLES | ({"recall": f"Recall@{min(cutoffs)}"} if len(cutoffs) == 1 else {})
    traces = [
        {
            "type": "bar",
            "name": title,
            "x": ticks,
            "y": [run.get(score) for run in runs],
            "customdata": [[run["questions"], run["time"]] for run in runs],
            "texttemplate": "%{y:.0%}",
            "textposition": "outside",
            "constraintext": "none",
            "hovertemplate": "%{y:.1%} over %{customdata[0]} questions<br>%{customdata[1]}",
        }
        for score, title in titles.items()
        if any(score in run for run in runs)
    ]
    layout = {
        "title": {"text": name},
        "barmode": "group",
        "xaxis": {"type": "category"},
        "yaxis": {"range": [0, 1.1], "tickformat": ".0%"},
        "legend": {"orientation": "h"},
    }
    return {"data": traces, "layout": layout}
