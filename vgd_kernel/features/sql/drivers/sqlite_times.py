"""Rewrites SQLite statements so that dates and times, stored as text, act as in other databases.

Results never depend on a time's format (its *spelling*). A statement stores times in their column's
format. It compares with a collation only where formats differ, because that prevents index use.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from itertools import accumulate, pairwise
from typing import Any, NamedTuple

from vgd_kernel.features.sql.statements.splitting import tokens_of, unquoted, words_of
from vgd_kernel.features.sql.writing.incoming import TEMPORAL, quoted
from vgd_kernel.features.tables.stored_times import DAY, ISO_TIME, stored_time

COLLATION, SPELLED = "vgd_time", "vgd_spelled"
COLLATE = f" COLLATE {COLLATION}"

_MIDNIGHT = "0000-00-00T00:00:00"
_NANOSECONDS = re.compile(r"\.\d{6}(\d*[1-9])")
_COLUMNS = """SELECT t.schema, t.name, c.name, upper(c.type), c.hidden
    FROM pragma_table_list t, pragma_table_xinfo(t.name, t.schema) c
    WHERE t.type IN ('table', 'view') AND instr(lower(?), lower(t.name))"""
_OPERATOR = r"(?:[<>=!]+|(?:not )?(?:in|between)|is(?: not)?(?: distinct from)?)"
_SUBQUERY = re.compile(rf"{_OPERATOR} (?:[=>] )?\( select [^,]*?(\S+) (?:\) )?from\b")
_JOIN = re.compile(r"((?:\S+ \. )?(\S+)) = ((?:\S+ \. )?(\S+)) (?=[a-z)]|$)(?!collate)")
_CLAUSE = re.compile(r" (?:and|or|where|on|from|when|then|having|group|order|left|join) ")
_DATE_CALL = re.compile(r"\bdate \((?:[^()]|\([^()]*\))*\)")
_COMPOUND = re.compile(r"\b(?:union(?! all)|except|intersect)\b")
_COMPARES = re.compile(
    r"(?i)[-+<>=]|\b(?:between|in|is|using|natural|union|except|intersect|cast|avg)\b"
)
_BY_COLUMN = re.compile(r"\b(?:using|natural|union|except|intersect|with)\b|(?:from|join) \(")
_COMPUTES = re.compile(r"\b(?:(date|datetime|strftime|substr) \(|current_(date|timestamp)\b)")
_LOCAL_OFFSET = re.compile(r":[\d.]+[-+](?!00:00)\d\d:\d\d$")
_UTC_OFFSET = re.compile(r":[\d.]+(Z|[-+]00:00)$")
_ORDERED = re.compile(
    r"\b(?:(?:min|max) \(|order by(?: (?:(?!select )[^\s()]+ |\( [^()]*\) )*,)?) (?:\S+ \. )?$"
)
_ENDS = (",", "from", "where", "returning", "on", "")


class Column(NamedTuple):
    """A table column; ``time`` is a sample time, "" if unknown, or None if it holds no times."""

    schema: str
    table: str
    name: str
    type: str
    is_generated: bool
    time: str | None


def compare_times(first: str, second: str) -> int:
    """Compare ISO times, so that 2024-01-31 and 2024-01-31 00:00 equal 2024-01-31T00:00:00.

    Two times with offsets are compared as instants. Otherwise their clock times are compared.
    """
    if first == second:
        return 0
    keys: list[Any]
    try:
        keys = [datetime.fromisoformat(first), datetime.fromisoformat(second)]
    except ValueError:  # such as a month, or a time of day
        first, second = (f"0{text}" if text[1:2] == ":" else text for text in (first, second))
        start = _MIDNIGHT[11:] if first[2:3] == ":" else _MIDNIGHT
        keys = [text.replace(" ", "T") + start[len(text) :] for text in (first, second)]
    else:
        if (keys[0].tzinfo is None) != (keys[1].tzinfo is None):
            keys = [moment.replace(tzinfo=None) for moment in keys]
        if keys[0] == keys[1]:
            keys = [_NANOSECONDS.findall(first), _NANOSECONDS.findall(second)]
    return int(keys[0] > keys[1]) - int(keys[0] < keys[1])


def spelling(value: Any) -> str:
    """Return a time's format. Times of one format compare correctly as text, except for "?"."""
    if not (time := isinstance(value, str) and ISO_TIME.fullmatch(value)):
        return ""
    clock = re.sub(r"\.(?!0+$)\d{6}$", "", time[3]) if time[2] == "T" else time[3]
    return "?" if time[4] else f"{DAY}{time[2]}{'0' * len(clock)}"


def catalog_of(sql: str, connection: Any) -> list[Any]:
    """Return the catalog's rows for `columns_in`, which stay valid until a table changes."""
    return list(connection.execute(_COLUMNS, [sql]))


def columns_in(sql: str, connection: Any, catalog: Sequence[Any]) -> list[Column]:
    """Return the columns of the tables that a statement names."""
    words, columns = words_of(sql, "sqlite"), []
    # INSERT INTO name (columns) VALUES uses no other columns, so their times need no sample
    lists_columns = words[:2] == ("insert", "into") and words[3:4] == ("(",)
    lists_columns &= "select" not in words
    for schema, table, name, type, hidden in catalog:
        if table.lower() in words and (name.lower() in words or not lists_columns):
            time, is_declared = None, TEMPORAL.match(type)
            is_compared = name.lower() in words and type in ("", "TEXT") and _COMPARES.search(sql)
            if is_declared or is_compared or type == "NUM":  # NUM is a copy's DATE
                cell = stored_time(connection, f"{quoted(schema)}.{quoted(table)}", quoted(name))
                if spelling(cell):
                    time = cell
                elif is_declared and cell is None:  # a time column without values yet
                    time = ""
                else:
                    time = None
            columns.append(Column(schema, table, name, type, bool(hidden), time))
    return columns


def _target(words: Sequence[str], verb: int) -> int:
    """Return the position of the table after ``INTO`` or ``UPDATE``."""
    at = verb + 1
    if "or" in words[at : at + 1]:  # as in UPDATE OR IGNORE
        at += 2
    if "." in words[at + 1 : at + 2]:  # the schema comes first
        at += 2
    return at


def _text(value: str) -> str:
    return "'{}'".format(value.replace("'", "''"))


class Rewriter:
    """Adds text around the tokens of one statement."""

    def __init__(
        self,
        sql: str,
        columns: Sequence[Column],
        has_offsets: Callable[[Column], bool] = lambda _: False,
    ) -> None:
        """``has_offsets`` returns whether a column that starts in UTC has other offsets too."""
        self._has_offsets = has_offsets
        tokens = [" " if x.startswith(("--", "/*")) else x for x in tokens_of(sql, "sqlite")]
        self._parts, self._columns = [*tokens, " "], columns
        self._places = [at for at, x in enumerate(self._parts) if x.strip()] + [len(tokens)]
        self._words = [self._parts[at].strip().lower() for at in self._places]
        self._depths = list(accumulate((x == "(") - (x == ")") for x in self._words))
        names = set(map(unquoted, self._words))
        has_all = "natural" in names or ("*" in names and names & {"union", "except", "intersect"})
        times = (x for x in columns if x.time is not None)
        self._times = [x for x in times if has_all or x.name.lower() in names]
        self._spellings = {spelling(x.time) or "?" for x in self._times}
        computed = {x[1] or x[2] for x in _COMPUTES.finditer(" ".join(self._words))}
        computed = {DAY if name == "date" else "?" for name in computed}
        self._differ = bool(self._times) and (
            "?" in self._spellings or len(self._spellings | computed) > 1
        )
        self.names: set[str] = set()
        """The columns that the changes concern."""

    def rewritten(self, spellings: Sequence[str]) -> str:
        """Return the statement for parameters with these spellings, or "" if it is unchanged."""
        before = "".join(self._parts)
        self._order()
        self._compare(spellings)
        self._shadow_tables()
        self._store()
        return "" if before == (after := "".join(self._parts)) else after

    def _wrap(self, first: int, start: str, last: int, end: str) -> None:
        self._parts[self._places[first]] = start + self._parts[self._places[first]]
        self._parts[self._places[last]] += end

    def _find(self, start: int, *words: str) -> int:
        """Return the position of one of some words outside parentheses, or else the end."""
        places = range(start, len(self._words))
        matches = (at for at in places if self._words[at] in words and not self._depths[at])
        return next(matches, len(self._words) - 1)

    def _assignments(self) -> Iterator[tuple[int, int]]:
        """Yield the position of each column after ``SET``, and the end of its value."""
        at = self._find(0, "set")
        while self._words[at] in ("set", ","):
            yield at + 1, (at := self._find(at + 1, *_ENDS))

    def _join(self, at: int) -> range:
        """Rewrite ``a = b`` to match across time formats, using indexes; return its token range."""
        is_start = self._words[at - 1] in ("on", "and", "or", "where")
        match = _JOIN.match(" ".join(self._words[at : at + 9])) if is_start else None
        names = {unquoted(match[2]), unquoted(match[4])} if match else set()
        columns = [x for x in self._times if x.name.lower() in names]
        if not match or names != {x.name.lower() for x in columns}:
            return range(0)
        times, end = {x.time or "" for x in columns}, at + len(match[0].split())
        shapes = {x[10] + x[-6:] if spelling(x) == "?" else spelling(x) for x in times}
        if len(shapes) > 1 or "" in times:
            self.names |= names
            self._wrap(at, "(", end - 1, COLLATE)
            if all(shape.startswith(DAY) for shape in shapes):
                for a, b in (match.group(1, 3), match.group(3, 1)):
                    spelled = ", ".join(f"{SPELLED}({b}, '{time}')" for time in sorted(times))
                    self._wrap(at, "", end - 1, f" AND {a} IN ({b}, {spelled})")
            self._wrap(at, "", end - 1, ")")
        return range(at, end)

    def _order(self) -> None:
        """Collate local times where they are ordered; as text, a repeated hour is out of order."""
        names = {x.name.lower() for x in self._times}
        if not names:
            return
        for at, word in enumerate(self._words):
            is_column = unquoted(word) in names and self._words[at + 1] not in ("(", ".", "collate")
            is_ordered = is_column and _ORDERED.search(" ".join([*self._words[:at], ""]))
            columns = (x for x in self._times if x.name.lower() == unquoted(word))
            if is_ordered and any(map(self._is_local, columns)):
                self._wrap(0, "", at, COLLATE)
                self.names.add(unquoted(word))

    def _is_local(self, column: Column) -> bool:
        if _UTC_OFFSET.search(column.time or ""):  # as in London's winter
            return self._has_offsets(column)
        return bool(_LOCAL_OFFSET.search(column.time or ""))

    def _compare(self, spellings: Sequence[str]) -> None:
        """Add the collation to values and columns that are compared with another time format."""
        words, remaining = self._words, iter(spellings)
        names, targets = {x.name.lower() for x in self._times}, dict(self._assignments())
        if not names:
            return
        joined = {at for first in range(len(words)) for at in self._join(first)}
        for at, word in enumerate(words):
            before = " ".join(words[max(at - 14, 0) : at])
            after = " ".join(words[at + 1 : at + 14])
            item = _SUBQUERY.match(after) if self._differ and at not in targets else None
            if item and unquoted(item[1]) in names and word not in ("<", ">", "!", "not"):
                self._wrap(0, "", at, COLLATE)
            if word == "?" or word.startswith("'"):
                own = next(remaining, "") if word == "?" else spelling(word[1:-1].upper())
                self._collate_value(at, own, before)
            elif self._differ and unquoted(word) in names and at not in {*targets, *joined}:
                self._collate_column(at, before, after)

    def _collate_value(self, at: int, own: str, before: str) -> None:
        """Add the collation to a literal or parameter whose format, ``own``, may differ."""
        words = self._words
        is_start = own == DAY and re.search(r"(> =|<|\bbetween)$", before)  # sorts first
        if own and not is_start and (own == "?" or self._spellings != {own}):
            if member := re.search(r"(not )?\bin \(( ('[^']*'|\?) ,)*$", before):
                operand = at - 1 - len(words_of(member[0], "sqlite"))  # decides for IN
                self._wrap(0, "", operand, COLLATE)
            elif words[at - 1] != "as":
                self._wrap(0, "", at, COLLATE)

    def _collate_column(self, at: int, before: str, after: str) -> None:
        """Add the collation to a column that is compared with an expression in another format."""
        words, word = self._words, self._words[at]
        plain = re.match(rf"(\) )*{_OPERATOR} (= |> |\( )?(['?]|null\b)", after)
        left = re.match(rf"((, [^()]*)?\) )*{_OPERATOR} ", after)
        right = re.search(r"(?:[<>=]|between) (\w+ \( )*(\S+ \. )?$", f"{before} ")
        is_range = re.match(r"(not )?between ", after) and "(" in after
        is_used = is_range or (not plain and (left or right))
        if is_used and words[at + 1] != "(" and self._differs(before, word, after):
            self._wrap(0, "", at, COLLATE)
            self.names.add(unquoted(word))

    def _differs(self, before: str, word: str, after: str) -> bool:
        """Return False if the operands of the condition around a column have one spelling."""
        end = after if "between" in after.split()[:2] else _CLAUSE.split(after)[0]
        text = _DATE_CALL.sub("current_date", f"{_CLAUSE.split(before)[-1]} {word} {end}")
        aliases = set(pairwise(unquoted(x) for x in self._words if x != "as"))
        operands = [{DAY}] * text.count("current_date")
        for alias, name in re.findall(r"(?:(\S+) \. )?(\S+)", text):
            named = [x for x in self._times if x.name.lower() == unquoted(name)]
            own = [x for x in named if alias == x.table or (x.table.lower(), alias) in aliases]
            operands += [{spelling(x.time) for x in own or named}] if named else []
        spellings = {each for operand in operands for each in operand}
        spellings |= {"?" for call in _COMPUTES.finditer(text) if call[0] != "current_date"}
        return len(operands) < 2 or len(spellings) > 1 or not spellings.isdisjoint(("", "?"))

    def _shadow_tables(self) -> None:
        """Collate whole tables if columns are compared without their names, as by ``USING``."""
        # a name that the statement defines with WITH no longer means the stored table
        triples = zip(self._words, self._words[1:], self._words[2:], strict=False)
        defined = {unquoted(name) for name, *following in triples if following == ["as", "("]}
        tables = {(x.schema, x.table) for x in self._times if x.table.lower() not in defined}
        own = [
            {(x.name.lower(), spelling(x.time)) for x in self._times if x.table == t}
            for _, t in tables
        ]
        pairs = {pair for each in own for pair in each}
        text = " ".join(self._words)
        has_common = own and set.intersection(*({x for _, x in each} for each in own))
        is_mixed = len(tables) > 1 and (len(pairs) > len(dict(pairs)) or not has_common)
        if not (
            (is_mixed and _BY_COLUMN.search(text)) or (self._differ and _COMPOUND.search(text))
        ):
            return
        # SQLite builds no index for an outer join on a column that has one
        shadows, kind = [], "MATERIALIZED" if "left" in self._words else "NOT MATERIALIZED"
        for schema, table in sorted(tables):
            collations = (
                (quoted(x.name), COLLATE if x in self._times else "")
                for x in self._columns
                if x.table == table
            )
            items = ", ".join(f"{name}{collation} AS {name}" for name, collation in collations)
            source = f"SELECT {items} FROM {quoted(schema)}.{quoted(table)}"  # noqa: S608 - quoted
            shadows.append(f"{quoted(table)} AS {kind} ({source})")
        self.names |= {x.name for x in self._times}
        at = self._find(0, "with", "select", "insert", "replace", "update", "delete")
        if self._words[at] == "with":
            self._wrap(0, "", at + (self._words[at + 1] == "recursive"), f" {', '.join(shadows)},")
        else:
            self._wrap(at, f"WITH {', '.join(shadows)} ", 0, "")

    def _store(self) -> None:
        """Convert the times that ``INSERT`` and ``UPDATE`` store to their column's format."""
        words, verb = [*self._words, "", "", ""], self._find(0, "into", "update")
        at = _target(words, verb)
        own = [x for x in self._columns if x.table.lower() == unquoted(words[at])]
        empty = DAY if "?" in words or "from" in words else ""  # a literal can start any spelling
        times = {x.name.lower(): x.time or (empty if x.type == "DATE" else "") for x in own}
        times |= {x.name.lower(): "" for x in own if x.time is None or x.type in ("", "TEXT")}
        times = {name: time and _text(time) for name, time in times.items()}
        for first, end in self._assignments():
            if times.get(name := unquoted(words[first])):
                self._wrap(first + 2, f"{SPELLED}(", end - 1, f", {times[name]})")
        start = self._find(at, "values", "select", "with", "default")
        if words[verb] != "into" or words[start] == "default":
            return
        names = [x.name.lower() for x in own if not x.is_generated]
        if words[start - 1] == ")":
            names = list(map(unquoted, words[words.index("(", at) + 1 : start : 2]))
        if spelled := {name for name in names if times.get(name)}:
            self.names |= spelled
            end = min(self._find(start, "conflict") - 1, self._find(start, "returning"))
            end += words[end] not in ("on", "returning")
            items = (
                f"{SPELLED}({quoted(x)}, {times[x]})" if x in spelled else quoted(x) for x in names
            )
            select = f") SELECT {', '.join(items)} FROM vgd_new WHERE true "  # noqa: S608 - quoted
            self._wrap(
                start, f" WITH vgd_new({', '.join(map(quoted, names))}) AS (", end - 1, select
            )
