"""Forms of the nodes that change tables."""

from __future__ import annotations

from vgd_kernel.model.form import Form, hint

_SUMMARIES = {
    "sum": "Sum",
    "mean": "Average",
    "median": "Median",
    "min": "Smallest",
    "max": "Largest",
    "count": "Number of rows",
    "filled": "Number of filled cells",
    "distinct": "Number of different values",
    "std": "Standard deviation",
    "first": "First",
    "last": "Last",
}
_TESTS = {
    "==": "is",
    "!=": "is not",
    "<": "is less than",
    "<=": "is at most",
    ">": "is more than",
    ">=": "is at least",
    "between": "is between",
    "in": "is one of",
    "not in": "is none of",
    "contains": "contains",
    "not contains": "does not contain",
    "starts": "starts with",
    "ends": "ends with",
    "matches": "matches the pattern",
    "empty": "is empty",
    "not empty": "is not empty",
}
_CLEANINGS = {
    "fill": "Fill empty cells with a value",
    "down": "Fill with the value above",
    "up": "Fill with the value below",
    "mean": "Fill with the average",
    "median": "Fill with the median",
    "interpolate": "Fill between the neighbours",
    "incomplete": "Remove rows with an empty cell",
    "blank rows": "Remove empty rows",
    "blank columns": "Remove empty columns",
    "trim": "Trim spaces",
    "replace": "Replace a value",
    "number": "Convert to numbers",
    "text": "Convert to texts",
}
_WITH_VALUE = [test for test in _TESTS if test.removeprefix("not ") not in ("in", "empty")]
_BY_RULES = {"mode": ["rules"]}
_BY_EXPRESSION = {"mode": ["expression"]}
_CALCULATES = {"mode": ["calculate"]}
_PIVOTS = {"action": ["pivot"]}
_UNPIVOTS = {"action": ["unpivot"]}
_MATCHES = {"how": ["left", "inner", "right", "outer", "semi", "anti"]}

FILTER_ROWS: Form = {
    "action": hint(labels={"keep": "are kept", "drop": "are removed"}, half=True),
    "mode": hint(labels={"rules": "Rules", "expression": "An expression"}, half=True),
    "rules": hint(when=_BY_RULES),
    "rules.column": hint(widget="column", half=True),
    "rules.test": hint(labels=_TESTS, half=True),
    "rules.value": hint(widget="value", of="column", when={"test": _WITH_VALUE}),
    "rules.value2": hint(widget="value", of="column", when={"test": ["between"]}),
    "rules.values": hint(widget="values", of="column", when={"test": ["in", "not in"]}),
    "match": hint(labels={"all": "all rules", "any": "at least one rule"}, when=_BY_RULES),
    "expression": hint(
        description='Such as price > 100 and city = "Bonn".',
        widget="expression",
        when=_BY_EXPRESSION,
    ),
}
SELECT_COLUMNS: Form = {
    "columns": hint(widget="columns", empty="all stay"),
    "action": hint(labels={"keep": "are kept", "drop": "are removed", "front": "go to the front"}),
    "renames": hint(),
    "renames.column": hint(widget="column", half=True),
    "renames.to": hint(half=True),
}
ADD_COLUMN: Form = {
    "column": hint(half=True),
    "mode": hint(labels={"calculate": "A calculation", "expression": "An expression"}, half=True),
    "left": hint(widget="column", when=_CALCULATES, half=True),
    "operator": hint(
        labels={"+": "plus", "-": "minus", "*": "times", "/": "divided by"},
        when=_CALCULATES,
        half=True,
    ),
    "right": hint(widget="column", empty="a fixed number", when=_CALCULATES),
    "number": hint(when={**_CALCULATES, "right": [""]}),
    "expression": hint(
        description="Such as round(price * quantity, 2).", widget="expression", when=_BY_EXPRESSION
    ),
}
GROUP_ROWS: Form = {
    "by": hint(widget="columns", empty="the whole table"),
    "summaries": hint(),
    "summaries.function": hint(labels=_SUMMARIES, half=True),
    "summaries.column": hint(
        widget="column",
        when={"function": [name for name in _SUMMARIES if name != "count"]},
        half=True,
    ),
}
JOIN_TABLES: Form = {
    "right": hint(widget="sender"),
    "lookup": hint(),
    "how": hint(
        labels={
            "left": "All rows of the first table (left join)",
            "inner": "Only rows that match (inner join)",
            "right": "All rows of the second table (right join)",
            "outer": "All rows of both (outer join)",
            "semi": "Rows of the first that have a match",
            "anti": "Rows of the first that have no match",
            "append": "The second table below the first",
        }
    ),
    "keys": hint(when=_MATCHES),
    "keys.column": hint(widget="column", empty="all in common", half=True),
    "keys.other": hint(widget="column", table="right", empty="the same name", half=True),
    "many": hint(when={"how": ["left", "inner", "right", "outer"]}),
}
SORT_ROWS: Form = {
    "by": hint(),
    "by.column": hint(widget="column", half=True),
    "by.order": hint(
        labels={"ascending": "Smallest first, A to Z", "descending": "Largest first, Z to A"},
        half=True,
    ),
}
UNIQUE_ROWS: Form = {
    "action": hint(
        labels={
            "unique": "Each row once",
            "duplicates": "Only the duplicates",
            "first": "The first rows",
            "last": "The last rows",
            "sample": "A number of random rows",
            "share": "A share of random rows",
        }
    ),
    "columns": hint(widget="columns", empty="all", when={"action": ["unique", "duplicates"]}),
    "keep": hint(
        labels={"first": "the first", "last": "the last", "none": "none"},
        when={"action": ["unique"]},
    ),
    "count": hint(when={"action": ["first", "last", "sample"]}),
    "percent": hint(when={"action": ["share"]}),
    "seed": hint(when={"action": ["sample", "share"]}),
}
PIVOT_TABLE: Form = {
    "action": hint(
        labels={"pivot": "Pivot: values become columns", "unpivot": "Unpivot: columns become rows"}
    ),
    "rows": hint(widget="columns"),
    "column": hint(widget="column", when=_PIVOTS),
    "values": hint(widget="column", empty="the number of rows", when=_PIVOTS, half=True),
    "function": hint(labels=_SUMMARIES, when=_PIVOTS, half=True),
    "columns": hint(widget="columns", empty="all others", when=_UNPIVOTS),
    "namesTo": hint(when=_UNPIVOTS, half=True),
    "valuesTo": hint(when=_UNPIVOTS, half=True),
}
CLEAN_TABLE: Form = {
    "rules": hint(),
    "rules.action": hint(labels=_CLEANINGS),
    "rules.columns": hint(
        widget="columns",
        empty="all that suit",
        when={"action": [action for action in _CLEANINGS if action != "blank columns"]},
    ),
    "rules.value": hint(when={"action": ["fill", "replace"]}),
    "rules.to": hint(when={"action": ["replace"]}),
    "rules.decimal": hint(labels={".": "1,234.5", ",": "1.234,5"}, when={"action": ["number"]}),
}
DATES_AND_TEXTS: Form = {
    "column": hint(widget="column"),
    "action": hint(
        labels={
            "read": "Read as dates",
            "part": "Take a part of the date",
            "period": "Move to the start of its period",
            "write": "Write dates as texts",
            "zone": "Change the time zone",
            "lower": "small letters",
            "upper": "CAPITAL LETTERS",
            "title": "Capital First Letters",
            "trim": "Trim spaces",
            "length": "Count the characters",
            "replace": "Replace a part of the text",
            "split": "Split and take one piece",
            "extract": "Extract by a pattern",
            "pad": "Pad with zeros",
        }
    ),
    "order": hint(
        labels={
            "auto": "Find out",
            "day": "Day first: 31/01/2024",
            "month": "Month first: 01/31/2024",
            "seconds": "Seconds since 1970",
            "excel": "Excel's day numbers",
            "format": "In the format below",
        },
        when={"action": ["read"]},
    ),
    "part": hint(when={"action": ["part"]}),
    "period": hint(when={"action": ["period"]}),
    "format": hint(when={"action": ["read", "write"]}),
    "zone": hint(when={"action": ["zone"]}),
    "find": hint(when={"action": ["replace"]}, half=True),
    "replacement": hint(when={"action": ["replace"]}, half=True),
    "separator": hint(when={"action": ["split"]}, half=True),
    "piece": hint(when={"action": ["split"]}, half=True),
    "pattern": hint(when={"action": ["extract"]}),
    "width": hint(when={"action": ["pad"]}),
}
