"""Adapts users' SQL for ``vec0`` tables: binds vectors and fixes the ``distance`` alias.

Every ``vec0`` table has a hidden column ``distance``, which is NULL unless the query has ``MATCH``.
In ``WHERE``, SQLite takes a column before an alias of the same name. So this finds nothing, without
any error::

    SELECT id, vec_distance_cosine(embedding, ?) AS distance FROM embeddings WHERE distance < 0.2

Such an alias is given another name before the statement runs.
"""

import json
import re
from typing import Any

import apsw
import numpy as np

ALIAS = "vgd_distance"
"""The replacement alias; code that displays column names changes it back."""

_TOKEN = re.compile(r"""'[^']*'|--[^\n]*|/\*.*?\*/|"[^"]*"|`[^`]*`|\[[^\]]*\]|[:@$]?\w+|\S""", re.S)
_DISTANCES = """SELECT hidden FROM json_each(?) word, pragma_table_xinfo(word.value)
    WHERE lower(name) = 'distance'"""


def unshadowed(connection: apsw.Connection, sql: str) -> str:
    """Rename a query's ``distance`` alias if ``vec0`` would shadow it; other SQL is unchanged."""
    if "distance" not in sql.lower():
        return sql
    names = [_name(token) for token in _TOKEN.findall(sql) if not token.startswith(("--", "/*"))]
    spaced = f" {' '.join(names)} "
    has_alias = " as distance " in spaced or " ) distance " in spaced
    if not has_alias or names[0] not in ("select", "with") or "match" in names:
        return sql
    hidden = {row[0] for row in connection.execute(_DISTANCES, (json.dumps([*{*names}]),))}
    if hidden != {1}:  # no vec0 table, or beside one that really has such a column
        return sql
    return _TOKEN.sub(lambda token: ALIAS if _name(token[0]) == "distance" else token[0], sql)


def _name(token: str) -> str:
    return token.strip('"`[]').lower()


def bound(value: Any) -> Any:
    """Convert a parameter for SQLite; a list of numbers or an array becomes float32 bytes."""
    if isinstance(value, np.generic):
        return value.item()
    is_vector = isinstance(value, (list, tuple, np.ndarray))
    return np.asarray(value, np.float32).tobytes() if is_vector else value
