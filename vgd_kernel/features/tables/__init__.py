"""Tables: nodes that read, transform, chart and write tables, and reports made of them.

A step is written once, as pandas expressions. A small interpreter runs them, forms preview them,
and `notebook.pandas_script` prints them as a script. pandas defines every result. Over large files,
a chain of steps runs as one polars query that gives the same result (`plan`). A join learns from
`vgd_kernel.engine.delivery.running_node` on which wire a table arrived.

The reader guesses a file's layout from both of its ends, and each type from the whole column;
ambiguous values stay text. Its warnings travel with the message to the report.

ARCHITECTURE.md has a map of the packages. These modules are beside them:

- `columns`: ``col``, formulas as Python expressions. `sugar`: the node methods that take them,
  with `data_names`, `form_rows` and `parameter_help`.
- `rules`: ``rule``, the rules of *clean table* and *check table*. `sugar.cleaning` stores them.
- `preview`: the protocol of previews in forms. `flow_checks`: problems that are found before a run.
  `data_checks`: those that only an explicit check finds, because it reads the files.
- `refusal`: the error of a node whose result would be wrong, with its rows and remedies.
- `preloading`: the libraries that a kernel or a job's process imports while it waits.
- `settings`: when `plan` applies, and its limits.
- `column_cache`: keeps what was parsed from large CSV files for later runs.
- `publishing`: the service through which nodes write reports and files. `model`: its protocol.
- `loops`: the items, places and results of *for each* and *collect*.
- `packing`: the service that stores the DataFrames that wait at a node.
- `empty_lists`: tables without rows whose columns or types are unknown, also for *sql*.
- `http_errors`: the warning about an error response that is taken for a table, also for *sql*.
- `json_columns`, `json_types`: a database's JSON documents and their stored type, also for *sql*.
- `stray_text`: numbers in text columns, for *sql* and *predict*.
- `stored_times`: the time format of appends to SQLite, also for *sql*.
- `exporting`: a table or a chart as a file, for email attachments.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    exports=(
        "charts.figure",
        "charts.plotly_script",
        "comparison",
        "empty_lists",
        "exporting",
        "flow_checks",
        "formats.options",
        "formats.sources",
        "http_errors",
        "incremental",
        "inspection.previews",
        "inspection.upstream",
        "json_columns",
        "json_types",
        "model",
        "pandas_helpers.arrow_columns",
        "pandas_helpers.times",
        "preloading",
        "preview",
        "reports.pages.app",
        "reports.pages.fields",
        "reports.pages.page_node",
        "reports.pages.shell",
        "reports.pdf",
        "row_hashes",
        "steps.file_rows",
        "steps.frames",
        "steps.matcher",
        "steps.planning",
        "steps.step",
        "steps.table",
        "steps.waiting_tables",
        "stored_times",
        "stray_text",
        "watching.entries",
        "watching.findings",
        "watching.recording.kernel",
        "watching.steps",
        "watching.summary",
    ),
    public=(
        "columns:col",
        "comparison:TableComparison",
        "comparison:compare",
        "rules:rule",
        "notebook.watch:WatchedCode",
        "notebook.watch:WatchedStep",
        "notebook.watch:watch",
    ),
    libraries=("chardet", "fsspec", "openpyxl", "polars", "python_calamine"),
)
