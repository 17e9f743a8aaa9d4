"""The rules of *write table* for the records of *read api*, and of *sql* with a watermark."""

from __future__ import annotations

import contextlib
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.empty_lists import is_blank
from vgd_kernel.features.tables.flow_checks import KEEP_INCREMENTS, apis_written_by
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.model import Context
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.guard import guard_of
from vgd_kernel.toolkit.values.deferred import is_deferred

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.write_table import WriteTable


class ApiFiles:
    """Decides whether one *write table* node may write a file."""

    def __init__(self, node: WriteTable, ctx: Context) -> None:
        self._node, self._ctx = node, platform(ctx)

    @cached_property
    def apis(self) -> list[Any]:
        """The *read api* nodes and the incremental *sql* nodes whose records the node gets."""
        nodes = self._ctx.upstream()
        configs = {id: each.config for id, each in nodes.items()}
        senders = {id: each.senders for id, each in nodes.items()}
        return apis_written_by(self._ctx.id, configs, senders)

    def claim(self, name: str, table: Any) -> bool:
        """Reserve a file for this run; return False if there is nothing to write. It blocks.

        Raises:
            TableError: New records would replace the file of another run.
        """
        from vgd_kernel.features.tables.formats.sources import without_secrets  # heavy

        is_loaded = not is_deferred(table)
        is_parquet = self._node.file_style().of(name).format == "parquet"
        if is_parquet and is_loaded and is_blank(table) and not self._exists(name):
            return False  # other programs cannot read Parquet without columns
        if self._node.keeps_rows or not any(api.since for api in self.apis):
            return True
        from vgd_kernel.features.tables.incremental.replacements import Replacements  # heavy

        replacements = Replacements(self._ctx)
        if not replacements.must_be_new(name):
            return True
        if not self._exists(name):
            replacements.claim(name)
            return True
        if is_loaded and hasattr(table, "__len__") and not len(table):
            return False
        raise TableError(
            f"{without_secrets(name)} already exists, and this run has only the records since the "
            f"last one, so the file was not replaced. {KEEP_INCREMENTS} The next run reads these "
            "records again.",
            field="append",
        )

    def _exists(self, name: str) -> bool:
        if "://" not in name:
            return Path(name).expanduser().exists()
        from vgd_kernel.features.tables.formats.buckets import bucket_errors, open_bucket
        from vgd_kernel.features.tables.formats.sources import without_secrets

        options = Options(storage=self._node.storage(), guard=guard_of(self._ctx.service))
        system, key = open_bucket(name, options)
        try:
            with bucket_errors(options), contextlib.suppress(FileNotFoundError):
                system.info(key)  # exists() would take any error for a missing file
                return True
        except OSError as error:
            raise TableError(f"Could not write {without_secrets(name)}: {error}.") from error
        return False
