"""The layout and the help texts of the sql node's form."""

from vgd_kernel.features.tables.incremental.deleted_rows import IF_DELETED_LABELS
from vgd_kernel.model.form import Form, hint

_EMBEDDED = {"engine": ["sqlite", "duckdb"]}

FORM: Form = {
    "engine": hint(
        labels={
            "sqlite": "SQLite",
            "duckdb": "DuckDB",
            "server": "Server (URL under Credentials)",
        }
    ),
    "file": hint(
        description="Leave empty for an in-memory database that only this node uses.",
        when=_EMBEDDED,
    ),
    "query": hint(
        description=(
            "Use :name or ? as placeholders. Values come from msg.params or the payload. "
            "It is not used if Write to table is set, under Tables."
        )
    ),
    "sample": hint(widget="database", description='JSON, such as {"id": 7}.'),
    "output": hint(
        description="Choose a DataFrame if table steps follow. It is faster, and keeps the types.",
        labels={
            "rows": "A list of rows",
            "dataframe": "A DataFrame",
            "arrow": "An Arrow table",
        },
    ),
    "exact_decimals": hint(
        description="Decimal objects instead of floats.", when={"output": ["dataframe"]}
    ),
    "read_only": hint(),
    "tables": hint(
        description="Names of the nodes to wait for, such as: orders, customers.",
        section="Tables",
    ),
    "table": hint(description="Stores the payload instead of running SQL.", section="Tables"),
    "if_exists": hint(
        labels={
            "append": "Append the rows",
            "upsert": "Update rows by key, and add the others",
            "replace": "Replace the table",
            "fail": "Fail",
        },
        section="Tables",
    ),
    "keys": hint(
        description="The columns that identify a row, such as id.",
        when={"if_exists": ["upsert"]},
        section="Tables",
    ),
    "if_deleted": hint(
        description="For the increments of a step with a watermark column.",
        labels=IF_DELETED_LABELS,
        when={"if_exists": ["upsert"]},
        section="Tables",
    ),
    "allow_mass_deletion": hint(
        description="Otherwise the step fails if over half the rows are gone.",
        when={"if_deleted": ["remove", "mark"]},
        section="Tables",
    ),
    "replace_with_increment": hint(
        description="For a staging table, which keeps only the latest increment.",
        when={"if_exists": ["replace"]},
        section="Tables",
    ),
    "since": hint(section="Incremental load"),
    "sinceStart": hint(section="Incremental load", half=True),
    "lookback": hint(section="Incremental load", half=True),
    "setup": hint(description="Runs once, before the first message.", section="Setup"),
    "transaction": hint(
        labels={
            "message": "One message",
            "batch": "A batch of messages",
            "sequence": "A sequence (from split or batch)",
        },
        section="Transactions",
    ),
    "exactly_once": hint(
        description="Skips messages whose ID has already been written.",
        section="Transactions",
    ),
    "on_outage": hint(
        description="What a deployment's writes do while the server takes none.",
        labels={"wait": "Wait on disk", "fail": "Fail, so that a catch node gets them"},
        when={"engine": ["server"]},
        section="Transactions",
    ),
    "batch_size": hint(when={"transaction": ["batch"]}, section="Transactions", half=True),
    "wait_s": hint(when={"transaction": ["batch", "sequence"]}, section="Transactions", half=True),
    "max_rows": hint(section="Limits", half=True),
    "timeout_s": hint(section="Limits", half=True),
    "sandbox": hint(section="Limits"),
    "embeddings": hint(
        description="Used by embed() and similar(). Default: all-MiniLM-L6-v2.",
        when=_EMBEDDED,
        section="Models",
    ),
    "model": hint(description="Used by complete().", when=_EMBEDDED, section="Models"),
}
