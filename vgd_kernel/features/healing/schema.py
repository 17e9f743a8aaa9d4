"""The tables of healing, as one of the store's migrations."""

SCHEMA = """
    CREATE TABLE incident (id INTEGER PRIMARY KEY, closed REAL, body TEXT NOT NULL) STRICT;
    CREATE TABLE healing_rule (
        deployment TEXT NOT NULL,
        remedy TEXT NOT NULL,
        mode TEXT NOT NULL,
        owner TEXT NOT NULL,
        PRIMARY KEY (deployment, remedy)
    ) STRICT;
    CREATE TABLE set_aside (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        body TEXT NOT NULL
    ) STRICT;
    CREATE INDEX set_aside_by_deployment ON set_aside (deployment, id);
"""

__all__ = ("SCHEMA",)
