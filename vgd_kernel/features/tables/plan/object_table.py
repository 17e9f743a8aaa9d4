"""The deferred table of objects on S3."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pandas as pd
import polars as pl

from vgd_kernel.features.tables.formats.options import Reading, TableError
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.plan.files import Opener
from vgd_kernel.features.tables.plan.lowering import Query
from vgd_kernel.features.tables.plan.objects import ObjectStore, changed_object
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.plan.table import SourceTable, TableFailedError, nan_marks

if TYPE_CHECKING:
    from vgd_kernel.features.tables.plan.cluster.batches import Source


class ObjectTable(SourceTable):
    """Its files are private copies, which are empty if its query ``needs_workers``."""

    def on_workers(self, result: Query) -> Source:
        marks = nan_marks(self.scan.parts[0], result)

        def marking(opener: Opener) -> Opener:
            return lambda path: opener(path).with_columns(**marks)

        counts = (part.select(pl.len()).collect(engine="streaming") for part in self.scan.parts)
        return replace(
            super().on_workers(result),
            files=list(zip(self.files, map(marking, self.scan.openers), strict=True)),
            rows=self.scan.part_rows or [each.item() for each in counts],
            storage=self._options.storage,
        )

    def keep_files(self, work: Work) -> None:
        """Do nothing, since no one else changes the copies."""

    def _by_reference(self, work: Work) -> pd.DataFrame:
        self._need_memory(work)
        try:
            reading = self._read(work)
        except TableError as error:
            raise TableFailedError(self, error) from None
        self.parts = reading.parts
        return reading.frame

    def _read(self, work: Work) -> Reading:
        if not self.query.needs_workers:
            return self.originals.read(self._options, work)
        reading = read_table(self._name, replace(self._options, progress=work.progress))
        versions = [
            (x.source.origin, x.etag) for x in ObjectStore(self._options).tables_at(self._name)
        ]
        if versions != [(file.url, file.etag) for file in self.files]:
            raise changed_object(self._name)
        return reading
