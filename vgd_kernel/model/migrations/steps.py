"""The migrations of nodes. Once one is released, it never changes."""

from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

Fields = Mapping[str, Any]


class Migration(NamedTuple):
    """Takes the nodes of a type to the version ``number``.

    Attributes:
        adds: The fields that older nodes may lack, with the values that keep their meaning.
        rewrite: Returns the fields to set. It takes the node, in which any field may be missing,
            and the stored entries by ID. These lack the rest of the flow if the node was pasted or
            drawn. A string names a function in the ``migrations`` module of the type's feature.
        undigested: The fields of ``rewrite`` on which nothing that a node has stored depends.
    """

    number: int
    type: str
    adds: Fields = MappingProxyType({})
    rewrite: Callable[[Fields, Mapping[str, Fields]], Fields] | str | None = None
    undigested: tuple[str, ...] = ()


def _failing_on_misfits(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Give *read table* its new default, because the old one emptied cells."""
    return {"onMisfit": "fail"} if entry.get("onMisfit") == "warn" else {}


def _visitors_do_not_approve(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Give *chat in* its new default, because the old one let any visitor approve tools."""
    return {"visitors_answer": False} if entry.get("visitors_answer") is True else {}


def _callers_do_not_approve(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Give *offer* its new default, because the old one let any caller approve tools."""
    return {"questions": "owner"} if entry.get("questions") == "caller" else {}


def _without_episodes(entry: Fields, flow: Mapping[str, Fields]) -> Fields:
    """Keep the routing of an *anomaly* node that was saved with all fields, before episodes."""
    if entry.keys() >= {"threshold", "noise", "gap_s"} and "alarms" not in entry:
        return {"method": entry.get("method", "fixed"), "alarms": "value"}
    return {}


_WITH_FORMULAS = (
    "add column", "filter rows", "group rows", "pivot table", "resample", "sort rows", "window",
)  # fmt: skip

MIGRATIONS = (
    Migration(1, "anomaly", rewrite=_without_episodes),
    Migration(1, "add column", {"more": []}),
    *(Migration(2, name, rewrite="dates_with_times") for name in _WITH_FORMULAS),
    Migration(2, "append tables", rewrite="present_order", undigested=("order",)),
    Migration(1, "ask a person", {"public": False, "outputs": 1}),
    Migration(2, "chat in", {"public": False}, _visitors_do_not_approve),
    Migration(1, "chat model", {"api": ""}),
    Migration(1, "dates and texts", {"into": []}),
    Migration(
        1,
        "group rows",
        {"keyFormulas": [], "dropna": False, "orderBy": "", "orderLabels": ""},
    ),
    Migration(
        1,
        "join tables",
        {"unmatched": "allow", "leftSuffix": "", "rightSuffix": "_2", "keepKeys": False},
    ),
    Migration(2, "offer", rewrite=_callers_do_not_approve),
    Migration(2, "outbox", rewrite="waiting_when_full", undigested=("when_full",)),
    Migration(1, "pipe", {"tables": [], "namedTables": {}, "perPart": False}),
    Migration(
        1,
        "pivot table",
        {
            "keyFormulas": [],
            "columnExpression": "",
            "valuesExpression": "",
            "dropna": False,
            "orderBy": "",
            "orderLabels": "",
        },
    ),
    Migration(1, "plot", {"orderBy": "", "orderLabels": ""}),
    Migration(1, "predict", {"input_column": "", "error_column": "", "probabilities": False}),
    Migration(1, "read api", {"allowPartial": False}),
    Migration(1, "read table", {"table": "", "range": ""}),
    Migration(2, "read table", {"mergedOnce": [], "runIn": ""}, _failing_on_misfits),
    Migration(
        1,
        "report",
        {
            "formats": [],
            "endpoint": "",
            "region": "",
            "ownKeys": False,
            "totals": False,
            "totalColumns": [],
            "workbook": "",
            "sheetsBy": "",
            "formatCharts": False,
        },
    ),
    Migration(1, "resample", {"keyFormulas": [], "dropna": False}),
    Migration(1, "select columns", {"renameAll": []}),
    Migration(2, "select columns", {"optional": []}),
    Migration(
        1,
        "sql",
        {
            "since": "",
            "sinceStart": "",
            "lookback": 0,
            "if_deleted": "keep",
            "allow_mass_deletion": False,
        },
    ),
    Migration(2, "sql", rewrite="staging_table"),
    Migration(3, "sql", {"on_outage": "wait"}),
    Migration(1, "structured output", {"code": "", "sandbox": ""}),
    Migration(1, "window", {"expression": "", "descending": True, "keyFormulas": []}),
    Migration(
        1,
        "write table",
        {
            "keys": [],
            "warnOfEscapes": True,
            "formats": [],
            "dateFormat": "",
            "template": "",
            "ifDeleted": "keep",
            "allowMassDeletion": False,
        },
    ),
    Migration(2, "report", {"allowPartial": False}),
    Migration(2, "write table", {"removePartitions": False}),
)
