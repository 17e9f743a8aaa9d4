"""The *sql* node: SQLite and DuckDB in this process or in a sandbox, servers by SQLAlchemy.

One session implements transactions and limits for all three drivers. A driver's library is imported
only when a database needs it.

- `model`: databases as the node sees them, and which of them a sandbox policy allows.
- `service`: opens a database, on its own thread (`threaded`) or in a confined worker (`confined`).
- `session`: transactions and limits. `sqlite`, `duck`, `remote`: the drivers.
- `statements`: splits SQL and binds placeholders. `results`: converts rows for messages.
- `incoming`: the tables of a message. `frames`: DataFrames. `duck_bulk`: bulk inserts for DuckDB.
- `usage`: which columns a statement sums, or uses as numbers. `zones`: local days in SQLite.
- `functions`: the SQL functions ``embed``, ``similar`` and ``complete``, which call models.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("ai", "documents", "tables"), libraries=("duckdb", "psycopg"))
