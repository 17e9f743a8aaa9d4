"""An API loaded into PostgreSQL by a flow and by a plain dlt pipeline, each as a whole script."""

from __future__ import annotations

import os
import resource
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from pathlib import Path

from figures import Row, beside

DLT_VERSION = "1.31.0"
DLT = f"dlt[postgres]=={DLT_VERSION}"

WITH_FLOW = """
import sys
import vgd_kernel as vgd

api, database, table = sys.argv[1:]
flow = vgd.Flow("load")
flow.read_api(api + "/link", since="updated_at").sql(
    table=table, if_exists="upsert", keys=["id"], engine="server", url=database
)
flow.run(wait=True)
"""

WITH_DLT = """
import sys
import dlt
from dlt.sources.helpers.rest_client import RESTClient

api, database, table = sys.argv[1:]

@dlt.resource(name=table, write_disposition="merge", primary_key="id")
def orders(updated_at=dlt.sources.incremental("updated_at")):
    yield from RESTClient(api).paginate("link")

destination = dlt.destinations.postgres(database)
pipeline = dlt.pipeline(table, destination=destination, dataset_name="public")
pipeline.run(orders)
"""


def _dlt_python() -> Path:
    """Return the interpreter of an environment with dlt, which is made on first use."""
    folder, uv = Path(sys.prefix, "cache", "dlt"), (sys.executable, "-m", "uv", "-q")
    python = folder / "bin" / "python"
    if not python.exists():
        subprocess.run([*uv, "venv", "--python", sys.executable, folder], check=True)
    subprocess.run([*uv, "pip", "install", "--python", python, DLT], check=True)
    return python


def _cpu_s(command: list[str | Path], folder: str) -> float:
    environment = {**os.environ, "RUNTIME__DLTHUB_TELEMETRY": "false", "DLT_DATA_DIR": folder}
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, cwd=folder, env=environment, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def api_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """Loading an API into PostgreSQL.

    A script loads 100 pages of 1,000 nested records from a local API into a new table, which must
    then have the right count and total. The flow is *read api* with `since` and an upsert. The dlt
    pipeline has its REST client, an incremental cursor, `merge` and default settings. The figure is
    the CPU time of the whole script with its imports, without the API and the database server. The
    scripts take turns, after a small load that does not count.
    """
    import psycopg
    from orders_api import order, orders_api
    from postgres_server import postgres

    count, start = 1000 if quick else 100_000, datetime(2026, 3, 1, tzinfo=UTC)
    orders = [order(id, (start + timedelta(seconds=id)).isoformat()) for id in range(count)]
    scripts = {"dlt": (_dlt_python(), WITH_DLT), "flow": (sys.executable, WITH_FLOW)}
    seconds: dict[str, list[float]] = {name: [] for name in scripts}
    with tempfile.TemporaryDirectory() as folder, postgres() as url, orders_api() as api:
        api.size = 1000
        for lap in range(repetitions + 1):
            api.orders = orders if lap else orders[:2000]  # the first lap compiles the modules
            expected = len(api.orders), sum(each["amount"] for each in api.orders)
            for name, (python, script) in scripts.items():
                table = f"{name}_{lap}"
                seconds[name].append(_cpu_s([python, "-c", script, api.url, url, table], folder))
                with psycopg.connect(url) as database:
                    query = f"SELECT count(*), sum(amount) FROM {table}"
                    assert database.execute(query).fetchone() == expected
    title = f"CPU time for {count:,} records"
    return [beside(title, "s", seconds["flow"][1:], f"dlt {DLT_VERSION}", seconds["dlt"][1:])]
