"""Compares the fields of an API's records with those of the job's earlier records.

APIs omit empty fields, so a field counts as missing only if every earlier record had it.
"""

from collections.abc import Collection, Iterator, Sequence

from vgd_kernel.features.tables.api_client.responses import Record, leaves


def shared_fields(records: Sequence[Record], earlier: Collection[str] | None = None) -> list[str]:
    """Return the fields that every record has: of the ``earlier`` ones, if there were records."""
    if earlier is None:
        earlier = dict.fromkeys(path for record in records for path, _ in leaves(record))
    fields = list(earlier)
    for record in records:
        values = dict(leaves(record))
        fields = [name for name in fields if name in values]
    return fields


def missing_fields(records: Sequence[Record], required: Collection[str]) -> list[str]:
    """Return the required fields that no record has. Those of a null object are only empty."""
    if not records:
        return []
    missing = list(required)
    for record in records:
        if not missing:
            break
        values = dict(leaves(record))
        objects = {parent for path in values for parent in _parents(path)}
        missing = [
            name
            for name in missing
            if name not in values and name not in objects and not _is_null_object(name, values)
        ]
    return missing


def new_columns(columns: Sequence[str], known: Collection[str]) -> list[str]:
    """Return the unknown columns, except the fields of objects that were null until now."""
    unknown = (name for name in columns if name not in known)
    return [name for name in unknown if not any(parent in known for parent in _parents(name))]


def _is_null_object(path: str, values: dict[str, object]) -> bool:
    return any(values.get(parent, "") is None for parent in _parents(path))


def _parents(path: str) -> Iterator[str]:
    while path := path.rpartition(".")[0]:
        yield path
