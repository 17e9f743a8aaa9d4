"""Registers the `EdgeFiles` and `EdgeTables` services for a run."""

from functools import partial

from vgd_kernel.features.edge.model import EdgeFiles
from vgd_kernel.features.edge.table_model import EdgeTables
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import (
    Settings,
    edge_folder,
    tables_file,
)


def services(settings: Settings) -> dict[type, object]:
    return {
        EdgeTables: LazyProxy(partial(_edge_tables, settings)),
        EdgeFiles: LazyProxy(partial(_edge_files, settings)),
    }


def _edge_files(settings: Settings) -> EdgeFiles:
    from vgd_kernel.features.edge.files import LocalFiles

    return LocalFiles(edge_folder(settings))


def _edge_tables(settings: Settings) -> EdgeTables:
    from vgd_kernel.features.edge.tables.table_file import TableFile

    return TableFile(tables_file(settings))
