"""Help for the Python parameters of table nodes whose form labels say too little on their own."""

PARAMETER_HELP = {
    "check table": {
        "rules": (
            "Any of rule.not_empty(), unique(), in_range(), in_list(), row_count(), has_columns() "
            'and exact_columns(). A dict with "test" and "columns" is a row of the form'
        ),
    },
    "clean table": {
        "rules": (
            "Any of rule.fill(), fill_down(), fill_up(), fill_mean(), fill_median(), "
            "interpolate(), drop_incomplete_rows(), drop_empty_rows(), drop_empty_columns(), "
            "trim(), replace(), to_number(), to_text() and to_duration(), applied in order. A dict "
            'with "action" and "columns" is a row of the form'
        ),
    },
    "dates and texts": {
        "part": 'The date part that the action "part" extracts',
        "period": 'The period that the action "period" rounds down to',
        "find": 'The text that the action "replace" looks for',
        "replacement": 'The text that the action "replace" inserts',
        "width": 'The length that the action "pad" fills up to',
    },
    "join tables": {
        "unmatched": 'With "fail", a row without a match is an error that quotes its key',
    },
    "pivot table": {
        "rows": "The columns that identify a row (index or id_vars in pandas)",
        "values": "The column to aggregate. Without it, the rows are counted",
        "function": 'The aggregation. The default is "sum", whereas pandas averages',
        "namesTo": "The new column for the unpivoted names (var_name in pandas)",
        "valuesTo": "The new column for the unpivoted values (value_name in pandas)",
    },
    "read table": {"types": 'Types by column, such as {"code": str, "price": "decimal(12,2)"}'},
    "resample": {"every": "The number of periods in each row"},
    "select columns": {"renames": 'New column names, as {"old": "new"}'},
    "unique rows": {
        "count": 'The number of rows for the actions "first", "last" and "sample"',
        "percent": 'The percentage of rows for the action "share"',
    },
    "window": {
        "descending": "Whether the largest value comes first. A rank requires it",
        "size": 'The number of rows in a moving window, or that "top" keeps in each group',
        "offset": 'How many rows "previous" looks back, or "next" looks ahead',
    },
}
