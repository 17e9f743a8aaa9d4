"""The form of the sql node."""

from __future__ import annotations

from vgd_kernel.model import Label
from vgd_kernel.model.form import Form, hint

_EMBEDDED = {"engine": ["sqlite", "duckdb"]}

SQL: Form = {
    "engine": hint(
        labels={"sqlite": "SQLite", "duckdb": "DuckDB", "server": "Server (URL under Credentials)"}
    ),
    "file": hint(description="Empty: in memory, for this node alone.", when=_EMBEDDED),
    "query": hint(description="Values stand as :name or ?, and come from msg.params or payload."),
    "sample": hint(widget="database", description='As JSON, such as {"id": 7}.'),
    "output": hint(
        labels={"rows": "A list of rows", "dataframe": "A DataFrame", "arrow": "An Arrow table"}
    ),
    "read_only": hint(),
    "setup": hint(description="Runs once, before the first message.", section="Setup"),
    "transaction": hint(
        labels={
            "message": "One message",
            "batch": "A batch of messages",
            "sequence": "A sequence (from split or batch)",
        },
        section="Transactions",
    ),
    "batch_size": hint(when={"transaction": ["batch"]}, section="Transactions", half=True),
    "wait_s": hint(when={"transaction": ["batch", "sequence"]}, section="Transactions", half=True),
    "max_rows": hint(section="Limits", half=True),
    "timeout_s": hint(section="Limits", half=True),
    "sandbox": hint(section="Limits"),
    "embeddings": hint(
        description="For embed() and similar(). None: all-MiniLM-L6-v2.",
        when=_EMBEDDED,
        section="Models",
    ),
    "model": hint(description="For complete().", when=_EMBEDDED, section="Models"),
}
SQL_LABELS = (Label("SQL on a server", {"engine": ["server"]}), Label("{file}"))

__all__ = ("SQL", "SQL_LABELS")
