"""Presents a step's error to the canvas: its remedies, and the rows that have caused it."""

from typing import Any

from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.model.errors import BadRows, VgdError
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.row_numbers import Jumps


def describe_refusal(error: VgdError | None) -> dict[str, Any]:
    """Return the ``Refusal`` of ``model/remedies.ts``."""
    rows = error.bad_rows if error else None
    refusal = error if isinstance(error, RefusalError) else None
    return {
        "remedies": list(map(describe_remedy, refusal.remedies if refusal else ())),
        "rows": rows.count if rows else 0,
        "column": redact(rows.column) if rows else "",
        "input": ("second" if refusal.is_second else "first") if refusal and rows else "",
    }


def describe_remedy(remedy: Remedy) -> dict[str, Any]:
    return {
        "label": redact(remedy.label),
        "code": redact(remedy.code),
        "fields": dict(remedy.fields),
        "upstream": remedy.upstream,
        "insert": remedy.insert,
    }


def rows_of_error(error: VgdError | None) -> tuple[BadRows | None, Jumps]:
    """Return the rows that have caused an error, and their lines in the file if it has them."""
    if isinstance(error, RefusalError):
        return error.rows, error.jumps
    return error.bad_rows if error else None, ()
