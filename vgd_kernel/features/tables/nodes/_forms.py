"""Forms of the data nodes."""

from __future__ import annotations

from vgd_kernel.model.form import Form, hint

_TABLE = {"mode": ["table", "collect"]}

DATAFRAME: Form = {
    "mode": hint(
        labels={
            "table": "One table per message",
            "collect": "One table from many messages",
            "rows": "Rows from a table",
        }
    ),
    "columns": hint(when=_TABLE),
    "types": hint(when=_TABLE),
    "index": hint(when=_TABLE),
    "count": hint(when={"mode": ["collect"]}),
}
