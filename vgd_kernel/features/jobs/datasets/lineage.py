"""The graph of datasets: the inputs of each write, through views, patterns and folders. No I/O."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from itertools import takewhile

from vgd_kernel.features.jobs.datasets.records import JobDatasets, RecordedRun, Write
from vgd_kernel.toolkit.runtime.datasets import Dataset, DatasetAccess
from vgd_kernel.toolkit.runtime.path_overlap import fixed_start


@dataclass(frozen=True, slots=True)
class Writer:
    """A job, with its latest write of one dataset and the run that made it."""

    job: str
    write: Write
    run: RecordedRun


class Lineage:
    """An index of the records of all jobs. Datasets are given by their names.

    Attributes:
        datasets: Every dataset that a job has read or written, or that is behind a view.
        writers: The writers of each dataset, the latest last.
        parts: The tables behind each view, and the written datasets that a pattern or folder has.
    """

    def __init__(self, records: Mapping[str, JobDatasets], jobs: Collection[str]) -> None:
        """Index records by job ID. Of jobs that are not in ``jobs``, only the writes count."""
        self.records = records
        self.datasets: dict[str, Dataset] = {}
        self.writers: dict[str, list[Writer]] = {}
        self.parts: dict[str, set[str]] = defaultdict(set)
        for job, record in records.items():
            for name, write in record.writes.items():
                self.datasets[name] = write.access.dataset
                writer = Writer(job, write, record.runs[write.run])
                self.writers.setdefault(name, []).append(writer)
        for writers in self.writers.values():
            writers.sort(key=lambda each: each.write.access.time)

        self._by_start: dict[str, list[str]] = defaultdict(list)
        for name in self.writers:
            self._by_start[fixed_start(name)].append(name)
        self._starts = sorted(self._by_start)
        self._matches: dict[Dataset, list[str]] = {}
        for job in jobs:
            for read in self.reads_of(job):
                self.datasets |= {str(each): each for each in (read.dataset, *read.tables)}
                self.parts[str(read.dataset)] |= self.sources(read) - {str(read.dataset)}

    def reads_of(self, job: str) -> list[DatasetAccess]:
        """Return the reads of a job's recent runs, and those behind its writes."""
        runs = self.records[job].runs.values() if job in self.records else ()
        return [read for run in runs for read in run.reads]

    def sources(self, read: DatasetAccess) -> set[str]:
        """Return the datasets whose changes a read can see."""
        if read.listing == "names":  # the files that it has opened are reads of their own
            return {str(read.dataset)}
        named = (read.dataset, *read.tables)
        return {*map(str, named), *(name for each in named for name in self._written_in(each))}

    def _written_in(self, dataset: Dataset) -> list[str]:
        if dataset.kind not in ("file", "object"):
            return []
        if dataset not in self._matches:
            # two paths overlap only if the fixed start of one begins that of the other
            start = fixed_start(str(dataset))
            following = self._starts[bisect_left(self._starts, start) :]
            longer = takewhile(lambda each: each.startswith(start), following)
            shorter = (start[:end] for end in range(len(start)))
            names = (name for each in (*shorter, *longer) for name in self._by_start.get(each, ()))
            self._matches[dataset] = [n for n in names if dataset.matches(self.datasets[n])]
        return self._matches[dataset]

    def current_writers(self, name: str) -> list[Writer]:
        """Return the writers whose rows a dataset may still hold: those since it was replaced."""
        writers = self.writers.get(name, [])
        replacing = (i for i, each in enumerate(writers) if each.write.access.mode == "replace")
        return writers[max(replacing, default=0) :]

    def inputs(self, name: str, writer: Writer) -> Iterator[tuple[DatasetAccess, str]]:
        """Yield each input of a write, with the read that it came through."""
        own = self.records[writer.job].writes
        for read in writer.run.reads:
            stage = own.get(str(read.dataset))
            is_own_result = stage is not None and stage.run == writer.write.run
            # a run may write one table, compute the next from it, and read that one back
            if not (is_own_result and read.time > writer.write.access.time):
                yield from ((read, source) for source in sorted(self.sources(read) - {name}))
