"""A random typed table is read back equal from each format, or a warning names the column."""

import pyarrow as pa
import pytest
from pyarrow import feather, parquet
from typed_tables import changed_columns, typed_table

from vgd_kernel.features.tables.nodes._formats.options import Options
from vgd_kernel.features.tables.nodes._formats.reader import read_table
from vgd_kernel.features.tables.nodes._formats.writing import Style, write
from vgd_kernel.features.tables.nodes._helpers.arrow_columns import from_arrow
from vgd_kernel.features.tables.publishing import LocalPublishing

pytestmark = pytest.mark.integration

SEEDS = [range(12), pytest.param(range(12, 250), marks=pytest.mark.long)]


def stored(table, path):
    return write(from_arrow(table), str(path), Style(), LocalPublishing(), Options())


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("module", [parquet, feather])
def test_arrow_formats_keep_the_schema(module, seeds, tmp_path):
    first, second = (tmp_path / f"{at}.{module.__name__.rpartition('.')[2]}" for at in "ab")
    for seed in seeds:
        assert not stored(table := typed_table(seed), first)
        write(
            read_table(str(first), Options()).frame,
            str(second),
            Style(),
            LocalPublishing(),
            Options(),
        )
        copy = module.read_table(second)
        assert copy.schema.types == table.schema.types, seed
        assert copy.to_pylist() == table.to_pylist(), seed


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("suffix", ["csv", "xlsx", "json", "jsonl", "sqlite"])
def test_other_formats_keep_the_values_or_warn(suffix, seeds, tmp_path):
    changes = {}
    for seed in seeds:
        table, path = typed_table(seed), tmp_path / f"{seed}.{suffix}"
        warnings = stored(table, path)
        is_verbatim = {
            each.name: each.type in (pa.string(),) or pa.types.is_nested(each.type)
            for each in table.schema
        }
        for keeps_types in (False, True):
            reading = read_table(str(path), Options(keeps_types=keeps_types))
            names = [name for name in is_verbatim if is_verbatim[name] == keeps_types]
            expected = table
            if any("Skipped as empty" in text for text in reading.warnings):
                expected = table.filter(
                    [any(x is not None for x in row.values()) for row in table.to_pylist()]
                )
            if changed := changed_columns(
                expected, reading.frame, warnings + reading.warnings, names
            ):
                changes[seed] = changed
    assert not changes, "\n".join(map(str, changes.items()))
