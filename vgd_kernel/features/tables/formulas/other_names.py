"""Equivalents and advice for names that pandas, SQL, Excel or polars have and formulas lack."""

from difflib import get_close_matches

EQUIVALENTS = {
    "abs": "absolute",
    "add_months": "edate",
    "arccos": "acos",
    "arcsin": "asin",
    "arctan": "atan",
    "arctan2": "atan2",
    "cast": "astype convert try_cast safe_cast int",
    "ceil": "ceiling",
    "clip": "clamp",
    "concat_str": "concat_ws textjoin str.cat",
    "concat": "concatenate",
    "cum_max": "cummax",
    "cum_min": "cummin",
    "cum_prod": "cumprod",
    "cum_count": "cumcount",
    "cum_sum": "cumsum",
    "cut": "bin_intervals",
    "fill_null": "fillna ifnull nvl",
    "forward_fill": "ffill",
    "backward_fill": "bfill",
    "is_between": "between",
    "is_duplicated": "duplicated",
    "is_empty": "isblank",
    "is_in": "isin",
    "is_not_null": "notna notnull",
    "is_null": "isna isnull",
    "join": "string_agg group_concat listagg",
    "log": "ln",
    "max_horizontal": "greatest",
    "mean": "avg average",
    "min_horizontal": "least",
    "n_unique": "nunique count_distinct countd",
    "len": "size",
    "number": "float to_numeric",
    "over": "transform partition_by groupby group_by",
    "pow": "power",
    "qcut": "bin_quantiles",
    "quantile": "percentile percentile_cont",
    "rank": "dense_rank",
    "replace_strict": "map map_dict recode decode",
    "rolling_mean": "rolling",
    "row_number": "int_range arange row_index",
    "shift": "lag lead",
    "std": "stddev stdev stddev_samp",
    "substring": "mid substr",
    "text": "str",
    "today": "current_date now getdate",
    "var": "variance var_samp",
    "when": "where mask iif case_when",
    "dt.ordinal_day": "dayofyear day_of_year",
    "dt.offset_by": "dateadd date_add",
    "dt.replace_time_zone": "tz_localize",
    "dt.convert_time_zone": "tz_convert",
    "dt.strftime": "to_char date_format day_name month_name",
    "dt.total_days": "days datediff date_diff",
    "dt.truncate": "date_trunc to_period normalize dt.floor",
    "dt.week": "isocalendar weekofyear",
    "dt.weekday": "dayofweek day_of_week",
    "list.get": "str.get",
    "str.contains": "regexp_like regexp_matches str.match str.fullmatch",
    "str.count_matches": "str.count",
    "str.ends_with": "endswith",
    "str.extract": "regexp_extract regexp_substr",
    "str.len_chars": "str.len str.length str.lengths char_length",
    "str.pad_end": "ljust rpad",
    "str.pad_start": "rjust lpad str.pad",
    "str.replace_all": "regexp_replace",
    "str.split": "split_part",
    "str.starts_with": "startswith",
    "str.strip_chars": "strip str.trim",
    "str.strip_chars_end": "rstrip rtrim",
    "str.strip_chars_start": "lstrip ltrim",
    "str.strip_prefix": "removeprefix",
    "str.strip_suffix": "removesuffix",
    "str.to_datetime": "to_timestamp",
    "str.to_lowercase": "str.lower casefold",
    "str.to_titlecase": "title capitalize initcap proper",
    "str.to_uppercase": "str.upper",
}
"""Our function, and its names elsewhere. One with a namespace counts only in that namespace."""

USE_SPLIT_COLUMN = 'For several columns, use the step split_column("a", "-", into=["b", "c"]).'

_ADVICE = {
    "It takes a Python function, so use the step pipe, as in pipe(lambda df: df.assign(…)).": (
        "apply map_elements map_batches map_groups pipe fold reduce rolling_map list.eval"
    ),
    "It changes the number of rows, so use the step unique_rows.": (
        "unique drop_duplicates distinct head tail limit sample slice"
    ),
    "It changes the number of rows, so use the step filter_rows with is_not_null.": (
        "drop_nulls drop_nans dropna"
    ),
    'It changes the number of rows, so use the step dates_and_text with action="rows".': (
        "explode flatten unnest list.explode"
    ),
    USE_SPLIT_COLUMN: "str.split_exact str.splitn str.partition",
    "It changes the number of rows, so use the step group_rows.": "value_counts unique_counts agg",
    "Use the step sort_rows, or order_by in over.": "sort sort_by sort_values top_k bottom_k",
    'Use the step clean_table with the action "interpolate".': "interpolate",
    'It makes rows, so join a table of all values with how="cross", and use filter_rows.': (
        "date_range date_ranges datetime_range datetime_ranges int_ranges generate_series"
    ),
    "Build the date from its parts, as in col.date(2024, month, day).": "dt.replace",
    "Divide by the previous value, as in col(x) / col(x).shift() - 1.": "pct_change",
    "Use if(a = b, null, a).": "nullif",
    "Name each column, or use the step select_columns.": "exclude nth selectors",
    "Name the result with alias, or use the step select_columns with renames or rename_all.": (
        "name rename"
    ),
    "It follows col.when(condition), which takes one condition; combine several with &.": "then",
    "It follows col.when(condition).then(value).": "otherwise",
}
"""Advice, and the names without an equivalent function that get it."""

_USE_PIPE = "For what formulas lack, use pandas in the step pipe: pipe(lambda df: df.assign(…))."

_EQUIVALENT_OF = {other: ours for ours, others in EQUIVALENTS.items() for other in others.split()}
_ADVICE_FOR = {other: advice for advice, others in _ADVICE.items() for other in others.split()}


def advice_for(name: str, spellings: dict[str, str], listing: str) -> str:
    """Return what works in place of an unknown name.

    Args:
        name: With its namespace, if it was used with one.
        spellings: For each name that exists, how to write it where the unknown one was used.
        listing: A sentence that says where those names are listed.
    """
    name = name.lower()
    if advice := _ADVICE_FOR.get(name):
        return advice
    for other in (name, name.rpartition(".")[2]):
        if (equivalent := _EQUIVALENT_OF.get(other, "")) in spellings:
            return f"Did you mean {spellings[equivalent]}?"
    # a similar name may be another function, as sin is for sinh
    return f"{_guess(name, spellings) or listing} {_USE_PIPE}"


def _guess(name: str, spellings: dict[str, str]) -> str | None:
    bare = name.rpartition(".")[2]
    similar = [each for each in sorted(spellings, key=len) if each.rpartition(".")[2] == bare]
    if not similar and bare in _ADVICE_FOR and not name.startswith("list."):
        return _ADVICE_FOR[bare]
    similar = similar or get_close_matches(name, spellings, n=1, cutoff=0.75)
    return f"Did you mean {spellings[similar[0]]}?" if similar else None
