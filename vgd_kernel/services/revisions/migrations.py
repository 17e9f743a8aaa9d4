"""The migrations of the file with the revisions of flow files."""

import json
import zlib

from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.system.sqlite import DATA_VERSIONS, Database

SCHEMA = (
    """
    CREATE TABLE flow_revision (
        path TEXT NOT NULL,
        number INTEGER NOT NULL,
        message TEXT NOT NULL,
        author TEXT NOT NULL,
        created REAL NOT NULL,
        digest TEXT NOT NULL,
        nodes INTEGER NOT NULL,
        flow BLOB NOT NULL,
        PRIMARY KEY (path, number)
    ) STRICT;
    """,
    # 1 if the row had no literal secrets when `_move_secrets` ran
    """
    ALTER TABLE flow_revision ADD COLUMN secretless INTEGER NOT NULL DEFAULT 0;
    CREATE INDEX flow_revision_with_secrets ON flow_revision (path, number) WHERE NOT secretless;
    """,
    DATA_VERSIONS,
)


def _move_secrets(database: Database) -> None:
    """Move literal secrets to the secret store, and erase them from the file."""
    keys = database.read("SELECT path, number FROM flow_revision WHERE NOT secretless")
    if not keys:
        return
    secrets = SecretStore(database.path.parent / "secrets", installed())
    for key in keys:
        query = "SELECT flow FROM flow_revision WHERE path = ? AND number = ?"
        before = json.loads(zlib.decompress(database.read(query, key)[0][0]))
        if (after := secrets.extract(before, key[0])) != before:
            document = FlowDocument(after)
            with database.transaction() as connection:
                connection.execute(
                    "UPDATE flow_revision SET flow = ?, digest = ? WHERE path = ? AND number = ?",
                    (zlib.compress(document.to_json().encode()), document.revision(), *key),
                )
    database.erase_old_content()


MIGRATIONS = (_move_secrets,)
"""See `Database.migrate_data`."""
