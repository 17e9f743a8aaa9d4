"""Settings of queries over large tables."""

from pydantic import BaseModel, ConfigDict, Field

DEFAULT_LAZY_ROWS = 500_000


class TableSettings(BaseModel):
    """Thresholds and resources for running a chain of table nodes as one query."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    table_lazy_rows: int = Field(default=DEFAULT_LAZY_ROWS, ge=0)
    """Parquet and CSV sources with at least this many rows are scanned lazily instead of being
    read into memory. A table with over 20 columns needs fewer rows. With the default, the steps
    after a source may overrule that: a file that clearly fits is loaded if they keep all its rows
    and columns or if it is CSV that is faster to load, and a smaller Parquet file is scanned if it
    is joined to a large one. Deployments that checkpoint messages from MQTT or another worker never
    scan lazily. Use 0 to read every table into memory."""
    table_memory_mb: int = Field(default=0, ge=0)
    """The most memory that one query, or loading its result, may use. With 0, the limit is what
    the machine or container has available."""
    table_cache_mb: int = Field(default=2000, ge=0)
    """The most disk space for the parsed columns of local CSV files of 1 MB or more, which spare
    later runs from parsing them again. The cache also takes at most a quarter of the free space.
    Use 0 to turn it off."""
    table_cluster: bool = False
    """Run queries over large tables on the Dask cluster. Every worker must see the files at the
    same path. Without a cluster, a query fails, but a job runs it on its own machine. A cluster
    without workers makes the query wait."""


TABLES = {"tables": TableSettings}
