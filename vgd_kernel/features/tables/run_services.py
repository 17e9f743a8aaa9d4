"""Gives a run the table services: `Publishing`, `Planner`, `Packing`, `Loops` and others."""

from vgd_kernel.features.tables.model import Caching, Loops, Packing, Publishing
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import (
    Settings,
    secrets_folder,
    whole_environment,
)
from vgd_kernel.system.address_space import limit_reservations
from vgd_kernel.toolkit.python.table_functions import TableFunctions


def services(settings: Settings) -> dict[type, object]:
    limit_reservations(whole_environment())  # before the run starts threads and loads pandas
    has_cache = settings[TableSettings].table_cache_mb > 0
    return {
        Caching: Caching(LazyProxy(lambda: _column_cache(settings)) if has_cache else None),
        Publishing: LazyProxy(_publishing),
        Planner: LazyProxy(lambda: _planner(settings)),
        Loops: LazyProxy(_loops),
        Packing: LazyProxy(_packing),
        TableFunctions: LazyProxy(_function_steps),
    }


def _column_cache(settings: Settings) -> object:
    import psutil  # type: ignore[import-untyped]  # it has no types

    from vgd_kernel.features.tables.column_cache import ColumnCache
    from vgd_kernel.services.palette_cache import code_fingerprint

    try:
        code = code_fingerprint()
    except OSError, ImportError, psutil.Error:  # a sandbox hides /proc, or VGD is not installed
        code = None
    folder = secrets_folder(settings).parent / ".table-cache"
    return ColumnCache(folder, settings[TableSettings].table_cache_mb * 1e6, code)


def _function_steps() -> TableFunctions:
    from vgd_kernel.features.tables.steps.function_step import FunctionSteps

    return FunctionSteps()


def _loops() -> Loops:
    from vgd_kernel.features.tables.loops.service import LoopService

    return LoopService()


def _packing() -> Packing:
    from vgd_kernel.features.tables.packing import ParcelPacking

    return ParcelPacking()


def _planner(settings: Settings) -> Planner:
    from vgd_kernel.features.tables.plan.planner import LazyPlanner

    return LazyPlanner(settings[TableSettings])


def _publishing() -> Publishing:
    from vgd_kernel.features.tables.publishing import LocalPublishing
    from vgd_kernel.services.run_record import FOLDER_VARIABLE

    return LocalPublishing(whole_environment().get(FOLDER_VARIABLE, ""))
