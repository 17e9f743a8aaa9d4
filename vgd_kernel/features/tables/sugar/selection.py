"""The Python method of *select columns*, with its rules for the names of all columns."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.tables.nodes.select_columns import NameRule
from vgd_kernel.features.tables.sugar.formulas import names_parameter
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, literal

_PLAIN_RULES = ("snake_case", "lowercase", "uppercase", "titlecase", "trim")
_RULE_OF_METHOD: dict[Any, str] = {
    str.lower: "lowercase", str.upper: "uppercase", str.title: "titlecase", str.strip: "trim",
}  # fmt: skip
_SPELLINGS = (
    f'{", ".join(map(literal, _PLAIN_RULES))}, {{"replace": {{" ": "_"}}}}, {{"prefix": "old_"}}, '
    '{"suffix": "_old"}, or a list of these'
)


def _row(rule: str, text: str = "", to: str = "") -> dict[str, str]:
    return {"rule": rule, "text": text, "to": to}


def _rows(rules: Any) -> list[dict[str, str]]:
    """Return the rows of the form for a rule, or for several in a list or a dict."""
    match rules:
        case list() | tuple():
            return [row for rule in rules for row in _rows(rule)]
        case Mapping() if len(rules) > 1:
            return _rows([{name: argument} for name, argument in rules.items()])
        case {"prefix": str(text)}:
            return [_row("prefix", text)]
        case {"suffix": str(text)}:
            return [_row("suffix", text)]
        case {"replace": Mapping() as pairs}:
            return [_row("replace", old, new) for old, new in pairs.items()]
        case str() if rules in _PLAIN_RULES:
            return [_row(rules)]
        case _ if callable(rules) and rules in _RULE_OF_METHOD:
            return [_row(_RULE_OF_METHOD[rules])]
    advice = "For any other function, use pipe(lambda df: df.rename(columns=…))."
    raise NodeArgumentError(f"{literal(rules):.60} is not a rule. Use {_SPELLINGS}. {advice}")


def _rule(row: Fields) -> Any:
    if row["rule"] in _PLAIN_RULES:
        return row["rule"]
    return {row["rule"]: {row["text"]: row["to"]} if row["rule"] == "replace" else row["text"]}


def _read_rules(entry: Fields) -> Any:
    rules = [_rule(row) for row in entry["renameAll"]]
    return rules[0] if len(rules) == 1 else rules


def _tidy(entry: Fields) -> Fields:
    """Return the rules of an edited form without incomplete rows and hidden values."""
    rules = (NameRule(**row).arguments for row in entry["renameAll"])
    return {"renameAll": [_row(*rule) for rule in rules if rule]}


def _with_rule_as_rename_all(arguments: Fields) -> Fields:
    """Accept ``renames=str.lower``, as pandas and polars do."""
    renames = arguments.get("renames")
    is_rule = callable(renames) or (isinstance(renames, str) and renames in _PLAIN_RULES)
    if not is_rule:
        return arguments
    if "rename_all" in arguments:
        raise NodeArgumentError("select_columns() got two rules. Pass both to rename_all.")
    others = {name: value for name, value in arguments.items() if name != "renames"}
    return {**others, "rename_all": renames}


def _require_drop(arguments: Fields) -> None:
    """Keep ``optional`` from choosing the action, which would remove the columns to keep."""
    if arguments.get("optional") and arguments.get("action") != "drop":
        raise NodeArgumentError(
            'In select_columns(), optional has no effect unless action is "drop". Set that, or '
            "remove optional."
        )


_RENAME_ALL = Parameter(
    "rename_all", "str | Callable[[str], str] | Mapping[str, Any] | Sequence[Any]", ("renameAll",),
    lambda rules: {"renameAll": _rows(rules)}, _read_rules,
    f"Rules for the names of all columns that are not in renames: {_SPELLINGS}.",
)  # fmt: skip

SELECT_COLUMNS = Sugar(
    positional=(),
    parameters=(
        names_parameter("columns", "columns", "The columns to keep, drop or move."),
        _RENAME_ALL,
    ),
    interpret=_with_rule_as_rename_all,
    check_call=_require_drop,
    modernize=_tidy,
    example='node.select_columns("region", "units", renames={"units": "sold"})',
)
