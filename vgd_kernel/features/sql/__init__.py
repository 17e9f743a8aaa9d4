"""SQL for nodes: SQLite and DuckDB in this process or in a sandbox, servers by SQLAlchemy."""
