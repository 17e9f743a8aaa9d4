"""The *sql* node: SQLite and DuckDB in this process or in a sandbox, servers by SQLAlchemy.

A message goes through these packages, from the node down to the database:

- `nodes`: the node's fields and its form.
- `running`: what a running node does with its messages: batches, the outbox for outages, the log
  that lets a retry skip writes, and incremental reads.
- `statements`: splits SQL, binds its placeholders, and finds what it reads and changes.
- `writing`: stores a message's table in a database, for *Write to table*.
- `drivers`: one session with transactions and limits, and a driver for each kind of database.

These modules are beside them:

- `model`: database settings and protocols, and which databases a sandbox policy allows.
- `service`: opens a database, on its own thread or in a sandbox.
- `recorded_sql`: the tables of the SQL that a job's recorded pandas code runs itself.
- `flow_checks`: warnings about writes whose rows do not last.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("edge", "tables"), libraries=("duckdb", "psycopg", "sqlglot"))
