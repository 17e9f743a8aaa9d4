"""Prepares a table for a chart (aggregation, downsampling), and exports plotly.express code."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.charts.figure import (
    WEIGHT,
    Chart,
    Json,
    Row,
    Summary,
    as_text,
    complete_for_rows,
    completed,
    draw,
    empty_figure,
)
from vgd_kernel.features.tables.empty_lists import lacks_columns
from vgd_kernel.features.tables.formats.script_paths import text_code
from vgd_kernel.features.tables.formulas.calculated_columns import Formula
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import looks_like_numbers, numbers
from vgd_kernel.features.tables.steps.frames import to_frame
from vgd_kernel.features.tables.steps.integers import LARGEST, magnitude
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import (
    MissingColumnError,
    PandasCode,
    Table,
    kind_of,
    literal,
)
from vgd_kernel.features.tables.steps.text_order import labels_to_order, with_ordered_labels
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.toolkit.values.table_values import native_rows

if TYPE_CHECKING:
    import pandas as pd

MAX_POINTS = 20_000
"""Most rows that are drawn; more make the browser's SVG slow and add no detail."""

_MAX_HEAT_CELLS = 250_000
_MAX_TICKS = 20
_BINS = 60
_QUANTILES = 200
_COUNT, _ROW = "count", "row"


def plain_rows(value: Any) -> list[Row] | None:
    """Return a dict or a list of dicts as rows, without pandas; otherwise None."""
    if isinstance(value, list) and all(type(row) is dict for row in value):
        return value
    if isinstance(value, dict) and not any(isinstance(v, (list, tuple)) for v in value.values()):
        return [value]
    return None


def _with_axis(frame: pd.DataFrame, chart: Chart, numeric: list[str]) -> Chart:
    """Fill in an empty X, and choose bars for text and a line for dates and numbers."""
    if chart.kind not in ("auto", "bar", "pie"):
        return chart
    x = chart.x or _default_x(frame, chart, numeric)
    if x not in frame.columns:
        return chart
    if chart.kind == "pie" or x in numeric:
        return replace(chart, x=x)
    if kind_of(frame[x]) not in ("text", "boolean", "date"):
        return chart
    is_dates = frame[x].dropna().head(20).astype(str).str.match(r"\d{4}-\d\d\b").all()
    return replace(chart, x=x, kind=chart.kind if is_dates else "bar")


def _default_x(frame: pd.DataFrame, chart: Chart, numeric: list[str]) -> str:
    """Return the table's group key, or else its only column of labels."""
    unused = [name for name in frame.columns if name not in (*chart.y, chart.color, chart.facet)]
    labels = [name for name in unused if name not in numeric]
    label = labels[0] if len(labels) == 1 else ""
    if chart.group_key not in unused or (label and chart.y):  # a name says more than its ID
        return label
    has_values = chart.y or any(name != chart.group_key for name in numeric)
    return chart.group_key if has_values else label


def _whole_ticks(keys: pd.Series[Any]) -> Json:
    """Return the settings of an axis of years or month numbers, which has no 2,023.5."""
    if kind_of(keys) != "number" or not keys.count() or (keys.dropna() % 1).any():
        return {}
    if keys.max() - keys.min() > _MAX_TICKS:
        return {"tickformat": "d"}
    return {"tickformat": "d", "dtick": 1}


def figure_of(value: Any, chart: Chart) -> tuple[Json, int]:
    """Return the figure of a table in any shape, and its number of rows.

    Raises:
        ExpressionError: It is no table, or the chart does not suit it.
    """
    try:
        return _figure_of(value, chart)
    except ExpressionError as error:
        if not _is_due_to_no_rows(error, value):
            raise
    return empty_figure(chart), 0


def aggregates_of(frame: pd.DataFrame, chart: Chart) -> tuple[list[str], list[str], str]:
    """Return the columns that a chart aggregates, its keys, and its aggregation, if any."""
    chart = _prepared(_with_numbers(frame, chart)[0], chart)[1]
    return _measures(chart), _keys(chart), chart.summary


def _is_due_to_no_rows(error: ExpressionError, value: Any) -> bool:
    """Return whether a chart fails only because its table lacks the columns or types of rows."""
    if lacks_columns(value):
        return True
    is_empty = hasattr(value, "itertuples") and not len(value)
    return is_empty and not isinstance(error, MissingColumnError)


def _figure_of(value: Any, chart: Chart) -> tuple[Json, int]:
    rows = plain_rows(value)
    is_ordered = chart.order_by or chart.order_labels
    if rows is not None and not (
        chart.summary or is_ordered or chart.kind in ("auto", "heatmap", "map", "pie")
    ):
        resolved = complete_for_rows(chart, rows)
        if not resolved.summary:
            return draw(rows, resolved), len(rows)
    frame, warnings = _with_numbers(to_frame(value), chart)
    is_x_empty = not chart.x
    frame, chart = _prepared(frame, chart)
    shown, chart = _aggregated(frame, chart) if chart.summary else (frame, chart)
    layout: Json = {}
    if len(shown) > MAX_POINTS and not chart.region and chart.kind not in ("heatmap", "pie"):
        shown, chart, layout = _downsampled(shown, chart)
    if chart.kind == "heatmap":
        _refuse_many_cells(shown, chart)
    figure = draw(native_rows(shown[_used(chart, shown)]), chart)
    if "xbins" in layout:
        for trace in figure["data"]:
            trace["xbins"] = layout["xbins"]
    if remark := " ".join(filter(None, (layout.get("remark"), *warnings))):
        title = figure["layout"].setdefault("title", {"text": ""})
        title["subtitle"] = {"text": as_text(remark)}
    for name, axis in figure["layout"].items():
        if name.startswith("xaxis") and chart.x and kind_of(shown[chart.x]) == "text":
            axis["autotypenumbers"] = "strict"  # postal codes are categories
        if name.startswith("xaxis") and is_x_empty and chart.x and chart.x == chart.group_key:
            axis |= _whole_ticks(shown[chart.x])
        if chart.order_labels and chart.order_labels == _axis_column(chart, name):
            labels = native_rows(frame[[chart.order_labels]].dropna().drop_duplicates())
            order = [as_text(row[chart.order_labels]) for row in labels]
            axis |= {"type": "category", "categoryorder": "array", "categoryarray": order}
    return figure, len(frame)


def _axis_column(chart: Chart, setting: str) -> str:
    """Return the column with the labels of a layout's setting, if that is an axis with labels."""
    if setting.startswith("yaxis") and _is_long(chart):
        return chart.y[0]
    return chart.x if setting.startswith("xaxis") else ""


def _conversions(table: Table, chart: Chart) -> dict[str, str]:
    """Return the code of the measures that are text, as numbers.

    Raises:
        RefusalError: A cell cannot be read.
    """
    frame = table.frame
    if frame is None or chart.summary == "count" or not frame.columns.is_unique:
        return {}
    names = [name for name in _measures(chart) if name in frame and table.kind(name) == "text"]
    names = [name for name in names if looks_like_numbers(table, name)]
    return {name: numbers(table, name, "yColumns") for name in names}


def _with_numbers(frame: pd.DataFrame, chart: Chart) -> tuple[pd.DataFrame, list[str]]:
    """Return the table with its measures parsed as numbers, and any warnings."""
    table = Table("table", frame)
    if codes := _conversions(table, chart):
        frame = evaluate(table.assign(codes), {table.name: frame})
    return frame, table.warnings


def _prepared(frame: pd.DataFrame, chart: Chart) -> tuple[pd.DataFrame, Chart]:
    """Return the table with flat, unique columns, and the chart with defaults filled in."""
    if any(name is not None for name in frame.index.names):
        index = [name for name in frame.index.names if name is not None]
        if len(index) == 1:  # as after a groupby of pandas
            chart = replace(chart, group_key=str(index[0]))
        frame = frame.reset_index(drop=all(name in frame.columns for name in index))
    frame = frame.rename(columns=str)
    frame = frame.loc[:, ~frame.columns.duplicated()]
    offered = frame
    if chart.order_by in frame and chart.order_by not in _used(chart, frame):
        offered = frame.drop(columns=chart.order_by)  # it is no default for X or Y
    numeric = [name for name in offered.columns if kind_of(frame[name]) == "number"]
    is_automatic = chart.kind == "auto"
    chart = completed(_with_axis(offered, chart, numeric), list(offered.columns), numeric)
    if is_automatic and chart.x and chart.kind == "line":
        frame = frame.sort_values(chart.x, kind="stable")
    chart = _with_summary(frame, chart, numeric)
    if chart.summary != "count":
        _require_numbers(frame, chart, numeric)
    if chart.order_by or chart.order_labels:
        table = Table("table", frame)
        chart = replace(chart, order_labels=_ordered_key(table, chart))
        frame = evaluate(_in_label_order(table, chart), {table.name: frame})
    return frame, chart


def _ordered_key(table: Table, chart: Chart) -> str:
    """Return the column whose labels follow the dates: by default X, if it has text."""
    keys = {name: Formula.of_column(name, "orderLabels") for name in _keys(chart)}
    default = chart.x if chart.order_by and chart.x and table.kind(chart.x) == "text" else ""
    return labels_to_order(table, keys, chart.order_by, chart.order_labels or default)[0]


def _in_label_order(table: Table, chart: Chart) -> str:
    code = with_ordered_labels(table, [chart.order_labels], chart.order_by)
    return f'{code}.sort_values({literal(chart.order_labels)}, kind="stable")'


def _with_summary(frame: pd.DataFrame, chart: Chart, numeric: list[str]) -> Chart:
    """Return the chart with a summary, if several rows would share one bar, cell or region."""
    is_long = chart.kind == "heatmap" and (chart.value or not set(chart.y[:1]) <= set(numeric))
    if (is_long or chart.region) and not chart.value:
        chart = replace(chart, summary="count")
    keys = _keys(chart)
    is_once = chart.kind in ("bar", "heatmap", "pie") or chart.region
    if is_once and keys and (chart.x or chart.region) and not chart.summary:
        is_repeated = frame.head(MAX_POINTS).duplicated(keys).any() or frame.duplicated(keys).any()
        usual: Summary = "sum" if chart.kind in ("bar", "pie") else "mean"
        chart = replace(chart, summary=usual if is_repeated else "")
    return chart


def _require_numbers(frame: pd.DataFrame, chart: Chart, numeric: list[str]) -> None:
    """Raise `FieldError` if a column that is summarized or shown as a color is not numeric."""
    for name in _measures(chart):
        needs_numbers = chart.summary or chart.value or chart.kind == "pie"
        if name not in numeric and needs_numbers and frame[name].count():
            raise FieldError(
                f'Column "{name}" is not numeric. Choose another column, or set its type in the '
                "node that reads the table.",
                field="value" if chart.value else "yColumns",
            )


def _is_long(chart: Chart) -> bool:
    """Return whether a heatmap's Y column holds row labels rather than values."""
    return (
        chart.kind == "heatmap" and bool(chart.value or chart.summary == "count") and bool(chart.y)
    )


def _keys(chart: Chart) -> list[str]:
    """Return the columns that identify one mark of the chart."""
    down = chart.y[0] if _is_long(chart) else ""
    names = (chart.facet, chart.color, chart.x, chart.region, down)
    return list(dict.fromkeys(filter(None, names)))


def _measures(chart: Chart) -> list[str]:
    names = (chart.value,) if _is_long(chart) or chart.kind == "map" else chart.y
    return [name for name in dict.fromkeys(names) if name and name not in _keys(chart)]


def _used(chart: Chart, frame: pd.DataFrame) -> list[str]:
    names = (*_keys(chart), *chart.y, chart.value, chart.latitude, chart.longitude, WEIGHT)
    return [name for name in dict.fromkeys(names) if name in frame.columns]


def _counter(chart: Chart) -> str:
    return _COUNT if _COUNT not in _keys(chart) else "rows"


def _aggregated(frame: pd.DataFrame, chart: Chart) -> tuple[pd.DataFrame, Chart]:
    """Aggregate to one row per mark, in table order; lines are sorted by X."""
    keys = _keys(chart)
    if not keys:
        raise FieldError("Choose an X column to group the aggregation by.", field="xColumn")
    is_sorted = (
        chart.kind in ("line", "area") and bool(chart.x) and kind_of(frame[chart.x]) != "text"
    )
    if floats := _floats(frame, chart):
        frame = frame.astype(floats)
    groups = frame.groupby(keys, sort=is_sorted, observed=True, dropna=False)
    if chart.summary == "count":
        shown, chart = groups.size().reset_index(name=_counter(chart)), _counted(chart)
    else:
        shown = groups[_measures(chart)].agg(chart.summary).reset_index()
    if chart.x and kind_of(shown[chart.x]) == "text" and shown[chart.x].hasnans:
        shown[chart.x] = shown[chart.x].astype(object).fillna("(empty)")
    return shown, chart


def _floats(frame: pd.DataFrame, chart: Chart) -> dict[str, str]:
    """Map each measure whose sum could overflow an integer to ``float64``."""
    names = _measures(chart) if chart.summary == "sum" else ()
    return {name: "float64" for name in names if magnitude(frame[name]) * len(frame) > LARGEST}


def _counted(chart: Chart) -> Chart:
    if _is_long(chart) or chart.region:
        return replace(chart, value=_counter(chart))
    return replace(chart, y=(_counter(chart),))


def _refuse_many_cells(frame: pd.DataFrame, chart: Chart) -> None:
    across = frame[chart.x].nunique() if chart.x else len(frame)
    down = frame[chart.y[0]].nunique() if chart.value else len(chart.y)
    if across * down > _MAX_HEAT_CELLS:
        raise FieldError(
            f"The heatmap would have {across:,} by {down:,} cells; the limit is "
            f"{_MAX_HEAT_CELLS:,}. Choose columns with fewer distinct values, or round them.",
            field="xColumn",
        )


def _downsampled(frame: pd.DataFrame, chart: Chart) -> tuple[pd.DataFrame, Chart, Json]:
    """Downsample a large table to an equivalent chart, or to a sample with a subtitle."""
    import numpy as np
    import pandas as pd

    frame, total = frame[_used(chart, frame)].reset_index(drop=True), len(frame)
    groups = list(dict.fromkeys(filter(None, (chart.facet, chart.color))))
    if chart.kind == "histogram":
        return _binned(frame, chart)
    are_numbers = all(kind_of(frame[name]) == "number" for name in chart.y)
    if chart.kind == "box" and are_numbers and not set(chart.y) & set(_keys(chart)):
        keys: Any = _keys(chart) or np.zeros(total)
        boxes = frame.groupby(keys, sort=False, observed=True)[list(chart.y)]
        if boxes.ngroups <= MAX_POINTS / 20:
            return boxes.quantile(np.linspace(0, 1, _QUANTILES + 1)).reset_index(), chart, {}
    if not chart.x and chart.kind not in ("map", "box"):
        frame, chart = frame.assign(**{_ROW: frame.index}), replace(chart, x=_ROW)
    if chart.kind in ("line", "area") and are_numbers:
        series = frame.groupby(groups, observed=True).ngroups if groups else 1
        stretch = frame.index // (2 * total * series * len(chart.y) // MAX_POINTS + 1)
        keep = pd.Index([0, total - 1])
        for name in chart.y:
            has_value = frame[name].notna().to_numpy()
            by: Any = [*groups, stretch[has_value]]
            values = frame[has_value].groupby(by, observed=True, dropna=False)[name]
            keep = keep.union(values.idxmin().tolist()).union(values.idxmax().tolist())
        return frame.loc[keep], chart, {"remark": f"minimums and maximums of {total:,} rows"}
    sample = frame.sample(MAX_POINTS, random_state=0).sort_index()
    return sample, chart, {"remark": f"random sample of {MAX_POINTS:,} from {total:,} rows"}


def _binned(frame: pd.DataFrame, chart: Chart) -> tuple[pd.DataFrame, Chart, Json]:
    """Return the middle of each bin of a histogram with the number of its rows."""
    import numpy as np

    values, layout = frame[chart.x], {}
    if kind_of(values) == "number" and values.head(MAX_POINTS).nunique() > _BINS:
        values = values.astype(float).where(lambda each: np.isfinite(each))
        rough = (values.max() - values.min()) / _BINS
        size = next(s for n in (1, 2, 5, 10) if (s := n * 10 ** np.floor(np.log10(rough))) >= rough)
        start = np.floor(values.min() / size) * size
        values = start + (np.floor((values - start) / size) + 0.5) * size
        layout = {"xbins": {"start": float(start), "size": float(size)}}
    elif kind_of(values) == "date":
        values = values.dt.floor("h" if values.nunique() > MAX_POINTS else "us")
    groups = frame.assign(**{chart.x: values}).groupby(_keys(chart), sort=False, observed=True)
    return groups.size().reset_index(name=WEIGHT), chart, layout


def express_code(table: Table, chart: Chart, result: str) -> PandasCode:
    """Return the call of plotly.express that draws the same chart.

    Raises:
        FieldError: The chart does not suit the table.
    """
    source, lines = table.name, list[str]()
    if table.frame is None and (chart.order_by or chart.order_labels):
        raise FieldError(
            "its order depends on the table. Use to_python(example=table).", field="orderBy"
        )
    if table.frame is not None:
        source = table.assign(_conversions(table, chart))
        if any(name is not None for name in table.frame.index.names):
            source += ".reset_index()"
        is_automatic = chart.kind == "auto"
        frame, chart = _prepared(_with_numbers(table.frame, chart)[0], chart)
        if is_automatic and chart.x and chart.kind == "line":
            source += f".sort_values({literal(chart.x)})"
        source += f".astype({literal(floats)})" if (floats := _floats(frame, chart)) else ""
        if chart.order_labels:
            is_chained = source != table.name
            lines += [f"{result} = {source}"] if is_chained else []
            ordered = _in_label_order(Table(result if is_chained else source, frame), chart)
            lines.append(f"{result} = {ordered}")
            source = result
    arguments: dict[str, Any] = {}
    if chart.kind == "heatmap" and _is_long(chart):
        function = {"mean": "avg", "": "avg"}.get(chart.summary, chart.summary)
        call, arguments = "density_heatmap", {"x": chart.x, "y": chart.y[0], "z": chart.value}
        if chart.summary == "median":
            raise FieldError(
                "plotly.express does not support heatmaps of medians.", field="summary"
            )
        arguments["histfunc"] = function
    else:
        if chart.summary:
            keys = literal(_keys(chart))
            groups = f"{source}.groupby({keys}, as_index=False, dropna=False, observed=True)"
            source = f"{groups}[{literal(_measures(chart))}].{chart.summary}()"
            if chart.summary == "count":
                source = f'{groups}.size().rename(columns={{"size": {literal(_counter(chart))}}})'
                chart = _counted(chart)
        call = "choropleth" if chart.region else {"map": "scatter_geo"}.get(chart.kind, chart.kind)
        y = chart.y[0] if len(chart.y) == 1 else list(chart.y)
        arguments = {"x": chart.x, "y": y, "lat": chart.latitude, "lon": chart.longitude}
        arguments |= {"locations": chart.region, "color": chart.color or chart.value}
    if chart.kind == "pie":
        arguments = {"names": arguments["x"], "values": arguments["y"]}
    if chart.region and table.frame is not None:
        is_coded = table.frame[chart.region].dropna().astype(str).str.fullmatch("[A-Z]{3}").all()
        arguments["locationmode"] = "" if is_coded else "country names"
    if chart.kind in ("bar", "histogram") and (chart.color or chart.y[1:]) and not chart.is_stacked:
        arguments["barmode"] = "group"
    if chart.facet:
        arguments |= {"facet_col": chart.facet, "facet_col_wrap": 3}
    if call == "heatmap":
        source += f".set_index({literal(chart.x)})" if chart.x else ""
        call, source, arguments = "imshow", f"{source}[{literal(list(chart.y))}].T", {}
    parts = [source, *(f"{key}={literal(value)}" for key, value in arguments.items() if value)]
    if chart.title:
        parts.append(f"title={text_code(chart.title)}")
    if chart.order_labels and call not in ("imshow", "pie"):  # which follow the rows
        name = literal(chart.order_labels)
        parts.append(f"category_orders={{{name}: list({result}[{name}].cat.categories)}}")
    lines.append(f"{result} = px.{call}({', '.join(parts)})")
    if chart.order_labels and chart.order_labels == chart.x and call != "pie":
        lines.append(f'{result}.update_xaxes(type="category")')
    if chart.kind == "pie":
        lines.append(f'{result}.update_traces(sort=False, direction="clockwise")')
    return PandasCode(
        lines,
        imports=["import plotly.express as px"],
        shown=f"{result}.show()",
    )


def guesses_of(value: Any, chart: Chart) -> dict[str, str]:
    """Return the inferred values of a chart's empty fields."""
    try:
        resolved = _prepared(_with_numbers(to_frame(value), chart)[0], chart)[1]
    except ExpressionError as error:
        if not _is_due_to_no_rows(error, value):
            raise
        return {}
    fields = ("summary", "value", "latitude", "longitude", "region")
    guesses = {field: getattr(resolved, field) for field in fields}
    guesses["xColumn"] = "" if chart.x or chart.kind == "histogram" else resolved.x
    return {field: guess for field, guess in guesses.items() if guess}
