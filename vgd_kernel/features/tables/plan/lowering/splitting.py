"""Translates the split of a text column into several columns to a polars query."""

from functools import partial

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.pandas_helpers.lists import split_columns
from vgd_kernel.features.tables.plan.lowering.expressions import Translator
from vgd_kernel.features.tables.plan.lowering.query import HIDDEN, Query
from vgd_kernel.features.tables.plan.lowering.reference import TABLE
from vgd_kernel.features.tables.plan.lowering.row_steps import lower_code
from vgd_kernel.features.tables.steps.columns import texts
from vgd_kernel.features.tables.steps.table import Table

_PARTS = f"{HIDDEN}parts"


def lower_dates_and_texts(step: DatesAndTexts, source: Query) -> Query:
    """Return the query for "dates and text"."""
    if not (step.column and (names := step.part_names)):
        return lower_code(step, source)
    translator = Translator(source.sample)
    strings = translator.parse(texts(Table(TABLE, source.sample), step.column)).raw
    split = partial(_split_batch, step.unescaped_separator, names)
    kind = pl.Struct(dict.fromkeys(names, pl.String))
    parts = strings.map_batches(split, kind, is_elementwise=True).alias(_PARTS)
    columns = [pl.col(_PARTS).struct.field(name) for name in names]
    return translator.query(
        lambda table: table.with_columns(parts).with_columns(columns).drop(_PARTS), source
    )


def _split_batch(separator: str, names: list[str], batch: pl.Series) -> pl.Series:
    """Split as the pandas step does; polars' own split takes no runs of white space."""
    strings = batch.cast(pl.String).to_pandas(use_pyarrow_extension_array=True)
    parts = split_columns(pd.DataFrame(index=strings.index), strings, separator, names)
    return pl.DataFrame(parts).cast(pl.String).to_struct()
