"""The notebook API for the datasets of jobs: `datasets`, and the plan that refreshes them."""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, SupportsIndex, overload

from vgd_kernel.features.jobs.datasets import listings
from vgd_kernel.features.jobs.notebook.dataset_map import draw_map
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.cards import card
from vgd_kernel.notebook.server import connect
from vgd_kernel.toolkit.units.times import Duration


def datasets(space: str = "") -> Datasets:
    """Return the files, tables, S3 objects and APIs that the server's jobs read and write.

    Args:
        space: On a JupyterHub, a space other than your own.
    """
    return Datasets(connect(space=space).dataset_map(), space)


class Datasets(list[dict[str, Any]]):
    """A list of datasets as they were at one moment, which is displayed as a table.

    Each is a ``dict`` with its ``name``, ``label``, ``state`` (``fresh``, ``stale``, ``unknown`` or
    ``source``), ``reasons``, ``last_write``, ``written_by`` and ``read_by``. An index that is a
    name, as in ``vgd.datasets()["orders"]``, gives one dataset with its present ``accesses``.

    Attributes:
        map: The jobs and datasets as the REST API describes them.
    """

    def __init__(self, dataset_map: Mapping[str, Any], space: str = "") -> None:
        super().__init__(listings.named_datasets(dataset_map))
        self.map = dataset_map
        self._space = space

    @overload
    def __getitem__(self, key: SupportsIndex | str | Path, /) -> dict[str, Any]: ...
    @overload
    def __getitem__(self, key: slice, /) -> list[dict[str, Any]]: ...
    def __getitem__(self, key: SupportsIndex | slice | str | Path, /) -> Any:
        if isinstance(key, str | Path):
            return _ShownDataset(connect(space=self._space).dataset(str(key)))
        return super().__getitem__(key)

    def draw(self) -> MapPicture:
        """Return the map of the jobs and datasets, which a notebook displays as an image."""
        return MapPicture(draw_map(self.map))

    def clear_doubled(self, name: str | Path) -> dict[str, Any]:
        """Confirm that a dataset no longer has doubled rows, and return it. No data is changed.

        The results that were computed from those rows become stale, so that a refresh rebuilds
        them. It also accepts the rows that a job wrote before it was edited.
        """
        return _ShownDataset(connect(space=self._space).clear_doubled(str(name)))

    def refresh_plan(self, *names: str | Path) -> RefreshPlan:
        """Return the jobs that would bring some stale datasets up to date; by default, all."""
        texts = [str(name) for name in names]
        return RefreshPlan(connect(space=self._space).refresh_plan(texts), texts, self._space)

    def _repr_html_(self) -> str:
        about = self.map["note"] if self else listings.NO_DATASETS
        rows = _cells(map(listings.dataset_row, self), listings.DATASET_COLUMNS)
        return card("datasets", about=about, columns=listings.DATASET_COLUMNS, rows=rows)


class MapPicture(str):
    """The text of an SVG image."""

    __slots__ = ()

    def _repr_svg_(self) -> str:
        return str(self)


class _ShownDataset(dict[str, Any]):
    def __init__(self, dataset: Mapping[str, Any]) -> None:
        super().__init__(dataset)
        for field, action in (("written_by", "write"), ("read_by", "read")):
            jobs = {each["job_name"] for each in self["accesses"] if each["action"] == action}
            self[field] = sorted(jobs)

    def _repr_html_(self) -> str:
        return card(
            self["label"],
            state=self["state"],
            lines=[reason["text"] for reason in self["reasons"]],
            facts={"name": self["name"], "computed from": ", ".join(self["inputs"])},
            columns=listings.ACCESS_COLUMNS,
            rows=_cells(map(listings.access_row, self["accesses"]), listings.ACCESS_COLUMNS),
        )


class RefreshPlan(dict[str, Any]):
    """The ``steps`` that bring stale datasets up to date, and the jobs that are ``left_out``.

    Each step has a job's ``name``, its ``due_time`` and ``parameters``, the ``reason``, and its
    ``effects``, such as ``appends to orders``. It is displayed as a table.
    """

    def __init__(self, plan: Mapping[str, Any], names: Sequence[str], space: str = "") -> None:
        super().__init__(plan)
        self._names = names
        self._space = space

    def run(
        self, *, confirm: bool = False, wait: bool = True, timeout_s: Duration = 3600.0
    ) -> RefreshPlan:
        """Run the steps in order, and return the plan with the ``state`` of each step.

        The server plans again, so it skips what has become fresh meanwhile. A job that fails does
        not raise an error; the steps that depend on it are skipped, and ``state`` is ``failed``.

        Args:
            confirm: Also run this plan's jobs that append or send.
            wait: Wait for the end. The refresh continues on the server in any case.
            timeout_s: The longest wait.

        Raises:
            FlowError: A job needs confirmation, or another refresh is running.
        """
        if not confirm and (effects := listings.effects_text(self)):
            raise FlowError(f"Nothing was started. {effects} Pass confirm=True to run the plan.")
        server = connect(space=self._space)
        confirmed = [step["job"] for step in self["steps"] if step["effects"]]
        refresh = server.start_refresh(self._names, confirm=confirmed)
        if wait and refresh["id"]:
            refresh = server.wait_refresh(refresh["id"], timeout_s=timeout_s)
        return RefreshPlan(refresh, self._names, self._space)

    def _repr_html_(self) -> str:
        columns = listings.RESULT_COLUMNS if self["id"] else listings.PLAN_COLUMNS
        rows = _cells(map(listings.step_row, self["steps"]), columns)
        lines = listings.plan_remarks(self)
        return card("refresh", state=self["state"], lines=lines, columns=columns, rows=rows)


def _cells(rows: Iterable[Mapping[str, Any]], columns: Sequence[str]) -> list[list[Any]]:
    return [[row[column] for column in columns] for row in rows]
