"""SQL for nodes: SQLite and DuckDB in this process or in a sandbox, servers by SQLAlchemy."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("ai", "documents"))
