"""Binds PostgreSQL parameters so that it infers their types, and normalizes the sign of durations.

Strings, NULL and most lists are sent without a type. A name that occurs twice may need two types,
or one parameter, as in ``GROUP BY``. ``:name IS NULL`` implies no type, and a list may be an array
or JSON. Only the server knows which, so it describes the statement, which does not run it.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from decimal import Decimal
from itertools import pairwise
from json import loads
from typing import Any

from vgd_kernel.features.sql.statements.splitting import Statement
from vgd_kernel.features.sql.writing.incoming import Incoming, as_json, clock_duration

_UNKNOWN, _TEXT, _VARCHAR, _JSON, _JSONB, _DATE = 0, 25, 1043, 114, 3802, 1082  # type OIDs
_OPERATORS = ("*", "+", "-")
_INTEGERS = ("smallint", "integer", "bigint", "boolean")  # COPY takes 1 for these, but not 1.0


def _interval(value: timedelta) -> str:
    """Return days and time with one sign; -1 day +23:59:55 is an hour off at a clock change."""
    days, rest = divmod(abs(value), timedelta(days=1))
    sign = "-" if value.days < 0 else ""
    return f"{sign}{days} days {sign}{clock_duration(rest)}"


def adapt_durations(connection: Any) -> None:
    """Make psycopg send durations with one sign."""
    from psycopg.types.datetime import IntervalLoader, TimedeltaDumper

    class SignedDumper(TimedeltaDumper):
        def dump(self, obj: timedelta) -> bytes:
            return _interval(obj).encode()

    class ElapsedLoader(IntervalLoader):
        """Avoids the loader in C, which in psycopg 3.2 misreads -30:00:00."""

    connection.adapters.register_dumper(timedelta, SignedDumper)
    connection.adapters.register_loader("interval", ElapsedLoader)


def with_intervals(value: Any) -> Any:
    """Return a parameter whose durations have one sign; psycopg2 has only global adapters."""
    from psycopg2.extensions import AsIs

    if type(value) in (list, tuple):
        return type(value)(map(with_intervals, value))
    return AsIs(f"'{_interval(value)}'::interval") if isinstance(value, timedelta) else value


def describe(
    connection: Any, statement: Statement, oids: Sequence[int], *, shares_all: bool
) -> list[tuple[int, int]]:
    """Return each placeholder's parameter number and type, or nothing if the server refuses."""
    from psycopg import errors, pq

    numbering: dict[object, int] = {}
    numbers = [
        numbering.setdefault((key,) if shares_all or oid else at, len(numbering))
        for at, (key, oid) in enumerate(zip(statement.keys, oids, strict=True))
    ]
    server, encoding = connection.pgconn, connection.info.encoding
    text = statement.with_marks(f"${number + 1} " for number in numbers).encode(encoding)
    types, untyped = dict(zip(numbers, oids, strict=True)), set[int]()
    while True:
        with connection.transaction(force_rollback=True):
            result = server.prepare(b"", text, [_TEXT if n in untyped else types[n] for n in types])
            if result.status == pq.ExecStatus.COMMAND_OK:
                oid_of = server.describe_prepared(b"").param_type
                return [(n, _UNKNOWN if n in untyped else oid_of(n)) for n in numbers]
            error = errors.error_from_result(result, encoding)
            if not isinstance(error, errors.ProgrammingError | errors.DataError):
                raise error  # such as a timeout while waiting for a lock
        match = isinstance(error, errors.IndeterminateDatatype) and re.search(
            r"\$(\d+)", f"{error}"
        )
        if not match or int(match[1]) - 1 in untyped:
            return []
        untyped.add(int(match[1]) - 1)


def parameters_of(
    statement: Statement, values: Sequence[Any], described: Callable[..., list[tuple[int, int]]]
) -> Iterator[tuple[int, str, Any]]:
    """Yield each placeholder's parameter number, cast and value; ``described`` is `describe`."""
    attempts = (described(statement, x, shares_all=y) for x in _oids(values) for y in (False, True))
    parameters = next(filter(None, attempts), None) or [(n, -1) for n in range(len(values))]
    places = pairwise(statement.pieces)
    for (number, oid), value, (before, after) in zip(parameters, values, places, strict=True):
        is_stored = statement.verb == "insert" and before.rstrip().endswith(("(", ","))
        if is_stored and oid == _DATE and isinstance(value, datetime):
            yield number, "", value.date()  # its own day, not that in the session's zone
            continue
        is_list = isinstance(value, list)
        is_text = all(isinstance(item, str | None) for item in (value if is_list else [value]))
        # text is also the default in SELECT :numbers, which returns an array
        takes_text = oid in (_TEXT, _VARCHAR) and (is_text or not statement.is_query)
        cast = ""
        if oid == _UNKNOWN and is_text:
            cast = "::text[] " if is_list else "::text "
        # 300 * 300 is no smallint
        if _is_term(before, after) and type(value) is int and abs(value) <= 2**15:
            cast = "::integer "
        is_json = is_list and (takes_text or oid in (_JSON, _JSONB))
        yield number, cast, as_json(value) if is_json else value


def has_terms(statement: Statement) -> bool:
    """Return whether a placeholder is an operand, whose cast depends on the size of its value."""
    return any(_is_term(before, after) for before, after in pairwise(statement.pieces))


def _is_term(before: str, after: str) -> bool:
    return before.rstrip().endswith(_OPERATORS) or after.lstrip().startswith(_OPERATORS)


def copied_rows(table: Incoming, types: Mapping[str, str]) -> tuple[Incoming, Iterator[list[Any]]]:
    """Return a table with the stored column names, and its rows as the stored types take them."""
    table.check_types(types)
    table = table.with_times_of_day(types)
    # COPY gets quoted names, so they must have the case of the stored columns
    if others := [name for name in table.columns if name not in types]:
        stored = {name.lower(): name for name in types}
        table = table.renamed({name: stored.get(name.lower(), name) for name in others})
    integers = [at for at, name in enumerate(table.columns) if types.get(name) in _INTEGERS]
    # a list arrives as JSON text, which an array column does not take
    lists = (types.get(x, "") if "JSON" in own else "" for x, own in table.columns.items())
    arrays = [at for at, to in enumerate(lists) if "[]" in to and to != "bytea[]"]

    def rows() -> Iterator[list[Any]]:
        for row in map(list, table.data):
            for at in integers:
                if type(row[at]) in (float, Decimal, bool) and not row[at] % 1:
                    row[at] = int(row[at])
            for at in (at for at in arrays if (row[at] or "").startswith("[")):
                row[at] = [as_json(x) if type(x) is dict else x for x in loads(row[at])]
            yield row

    return table, rows()


def posix_zone(zone: str) -> str:
    """Return a zone for PostgreSQL, which reads an offset east of Greenwich as negative."""
    return {"+": "UTC-", "-": "UTC+"}.get(zone[0], zone[0]) + zone[1:]


def takes_json(cursor: Any, statement: Statement, at: int) -> bool:
    """Return whether a list for one placeholder is JSON; for psycopg2, which cannot `describe`."""
    text = statement.with_marks("$1 " if n == at else "NULL " for n in range(len(statement.keys)))
    try:
        cursor.execute(f"SAVEPOINT vgd_list; PREPARE vgd_list AS {text}")
    except cursor.connection.ProgrammingError, cursor.connection.DataError:
        cursor.execute("ROLLBACK TO vgd_list")
        return False
    cursor.execute(
        "SELECT parameter_types[1]::oid FROM pg_prepared_statements WHERE name = 'vgd_list'"
    )
    [oid] = cursor.fetchone()
    cursor.execute("DEALLOCATE vgd_list; RELEASE vgd_list")
    return oid in (_JSON, _JSONB) or (oid in (_TEXT, _VARCHAR) and not statement.is_query)


def _oids(values: Sequence[Any]) -> Iterator[tuple[int, ...]]:
    """Yield parameter types to try: none (valid for any row), then scalars', then lists' too."""
    yield (_UNKNOWN,) * len(values)
    from psycopg.adapt import PyFormat, Transformer

    dumper = Transformer().get_dumper
    for untyped in (list | None, type(None)):
        yield tuple(0 if isinstance(x, untyped) else dumper(x, PyFormat.AUTO).oid for x in values)
