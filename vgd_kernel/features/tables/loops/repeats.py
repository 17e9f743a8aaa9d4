"""Decides which items of a round need not run, and keeps the others' results for later runs.

An earlier result stands if the item's *identity* (its values and its own input), its *basis* (the
steps, and all else that they read) and the files that it wrote are unchanged. If only the basis
has changed, a run that continues an earlier one still repeats no side effect, and warns instead.
"""

from __future__ import annotations

import glob
import hashlib
import json
import secrets
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pandas as pd

from vgd_kernel.engine.loops import Body, Outcome, RunningLoop
from vgd_kernel.features.tables.loops.writes import expanded_targets
from vgd_kernel.features.tables.row_hashes import row_hashes
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model import Context, Message, Node
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.services import StepDigests
from vgd_kernel.services import lossless
from vgd_kernel.toolkit.runtime.append_log import AppendLog, recorder_of
from vgd_kernel.toolkit.runtime.datasets import parse_accesses
from vgd_kernel.toolkit.runtime.items import EARLIER_RUN, KeptItem, KeptItems
from vgd_kernel.toolkit.runtime.path_files import files_at
from vgd_kernel.toolkit.runtime.repetition import effect_of

if TYPE_CHECKING:
    from vgd_kernel.features.tables.loops.driver import Round


class Repeats:
    """Connects a round with the `KeptItems` of its run.

    Attributes:
        chosen: The positions of the items that the user has asked for.
    """

    def __init__(self, round: Round, ctx: Context, loop: RunningLoop, kept: KeptItems) -> None:
        self._round, self._ctx, self._loop, self._kept = round, ctx, loop, kept
        self._items, options = round.items, loop.run.options
        self._steps = {id: loop.configs[id] for id in loop.shape.body if id in loop.configs}
        self._folder = options.folder.directory if options.folder else Path.cwd()
        self._log: Any = options.services.get(AppendLog)
        self._outdated: set[int] = set()
        self._identities: list[str] = []
        self._bases: list[str] = []
        self._outputs: list[dict[str, bool]] = []
        is_meant = kept.chosen.loop == ctx.id
        self.chosen = frozenset(kept.chosen.numbers if is_meant else ())

    @classmethod
    def of(cls, round: Round, ctx: Context, loop: RunningLoop) -> Repeats | None:
        """Return None if the run keeps no items. Those of a stream would grow without end."""
        services = loop.run.options.services
        if KeptItems not in services or StepDigests not in services or not loop.run.is_batch:
            return None
        return cls(round, ctx, loop, services[KeptItems])

    def find(self, body: Body, inherited: Message, *, reuses: bool) -> dict[int, KeptItem]:
        """Return the earlier items that stand, by their positions now. It blocks."""
        self._describe(body, inherited)
        earlier = self._kept.take(self._ctx.id, self._identities, reuses=reuses)
        has_effects = self._kept.continues(self._ctx.id) and bool(self._lasting_steps())
        standing = {}
        for at, item in enumerate(earlier):
            if item is None or at in self.chosen or item.results is None:
                continue
            if item.record.state == "failed" and not self.chosen:
                continue
            if any(self._version(x, is_own=v is not True) != v for x, v in item.outputs.items()):
                continue
            if self._is_current(at, item):
                standing[at] = item
            elif has_effects:
                standing[at] = item
                self._outdated.add(at)
        return standing

    def restore(self, standing: Mapping[int, KeptItem]) -> list[KeptItem]:
        """Finish the items that stand, and return them as those of this run."""
        if standing and (writer := self._earlier_writer()):
            self._warn(f'All items run again, because "{writer}" may have removed their rows.')
            return []
        recorder, outdated = recorder_of(self._ctx), 0
        for at, item in standing.items():
            record, results = item.record, dict(item.results or {})
            outcome = Outcome(results, record.error, record.step, None, dict(record.notebooks))
            outcome.data = record.data
            self._round.finish(at, outcome, EARLIER_RUN)
            outdated += record.state == "done" and at in self._outdated
            for access in parse_accesses(item.accesses.encode()) if recorder else ():
                # The results still depend on what it read, but it has changed nothing now.
                if recorder and access.action == "read":
                    recorder.log.add(access)
                elif recorder and access.action == "write":
                    recorder.log.add(replace(access, rows=0, is_changed=False))
        if self._log is not None:
            self._log.reach_items({self._round.keys[at] for at in standing})
        if outdated:
            self._warn(
                f"The steps or inputs of the loop have changed since {counted(outdated, 'item')} "
                f'finished. Those did not run again, because "{self._lasting_steps()[0]}" has side '
                "effects. To repeat them, use repeat_items()."
            )
        records = self._round.records
        return [replace(item, number=at, record=records[at]) for at, item in standing.items()]

    def keep(self, at: int, outcome: Outcome) -> None:
        """Keep an item that has just finished. It blocks."""
        record, results = self._round.records[at], {}
        outputs = dict(self._outputs[at]) if record.state == "done" else {}
        if record.state == "done":
            for end, msgs in outcome.results.items():
                results[end] = [
                    {"payload": table, "warnings": msg.get("warnings")}
                    for table, msg in zip(self._round.tables[end][at], msgs, strict=True)
                ]
            for file in (
                x for each in outcome.accesses if each.action == "write" for x in each.files
            ):
                outputs.setdefault(file.path, False)
        versions = {file: self._version(file, is_own=is_own) for file, is_own in outputs.items()}
        accesses = b"".join(access.to_line() for access in outcome.accesses).decode()
        facts = at, self._identities[at], self._bases[at], record
        self.keep_all([KeptItem(*facts, versions, accesses, results)])

    def keep_all(self, items: list[KeptItem]) -> None:
        self._kept.keep(self._ctx.id, items)

    def _describe(self, body: Body, inherited: Message) -> None:
        """Find the identity, the basis and the output files of each item."""
        items, loop = self._items, self._loop
        services, outer = loop.run.options.services, loop.batch
        steps = services[StepDigests](body.entries, self._steps, loop.run.registry, self._folder)
        tables = [
            x.get("payload") for ports in body.shared.values() for msgs in ports for x in msgs
        ]
        shared = _digest(steps, *tables, outer and dict(outer.parameters))
        message = _digest({key: value for key, value in inherited.items() if key[:1] != "_"})
        outputs = self._paths(lambda step: (path for path, _ in step.written_targets()))
        inputs = self._paths(_input_names)
        writers = Counter(file for files in outputs for file in files)
        versions = cache(self._versions_at)
        for at, key in enumerate(self._round.keys):
            self._identities.append(_digest(key, message, items.own_input(at)))
            read = [(name, versions(name)) for name in inputs[at] if name not in writers]
            self._bases.append(_digest(shared, outputs[at], read))
            local = (file for file in outputs[at] if "://" not in file)
            self._outputs.append({file: writers[file] == 1 for file in local})

    def _paths(self, templates_of: Callable[[Node], Iterable[str]]) -> list[list[str]]:
        """Return the paths that some fields of the steps have for each item."""
        paths: list[list[str]] = [[] for _ in self._items.values]
        for id, step in self._steps.items():
            variable = partial(self._loop.variable, id)
            for template in templates_of(step):
                with suppress(FlowError):  # the step reports it
                    targets = expanded_targets(
                        self._items, template, "", variable, self._ctx.time()
                    )
                    for own, (file, _) in zip(paths, targets, strict=True):
                        own += [file] if file else []
        return paths

    def _versions_at(self, name: str) -> object:
        if "://" in name:
            return None
        root = glob.escape(str(self._folder)) if glob.has_magic(name) else self._folder
        try:
            files = files_at(str(Path(root, Path(name).expanduser())))
        except VgdError, OSError:
            return None
        return _digest([(file, self._version(file, is_own=True)) for file in files])

    def _version(self, name: str, *, is_own: bool) -> Any:
        """Return the size and time of a file. Of one that others write too, only that it exists."""
        try:
            status = (self._folder / Path(name).expanduser()).stat()
        except OSError:
            return None
        return [status.st_size, status.st_mtime_ns] if is_own else True

    def _is_current(self, at: int, item: KeptItem) -> bool:
        accesses = parse_accesses(item.accesses.encode())
        written = {file.path for x in accesses if x.action == "write" for file in x.files}
        read = (file for x in accesses if x.action == "read" for file in x.files)
        return item.basis == self._bases[at] and all(
            file.path in written
            or self._version(file.path, is_own=True) == [file.size, file.mtime_ns]
            for file in read
        )

    def _lasting_steps(self) -> list[str]:
        """Return the labels of the steps whose effect a second run would add to the first."""
        return [self._label(id) for id, step in self._steps.items() if _has_lasting_effect(step)]

    def _earlier_writer(self) -> str:
        """Return a step before the loop that has just written where the items may write."""
        loop, counters = self._loop, self._loop.run.counters()
        types = {type(step) for step in self._steps.values() if _writes(step)}
        targets = {path for step in self._steps.values() for path, _ in step.written_targets()}
        for id in loop.shape.wiring.upstream([loop.shape.start]):
            step, count = loop.configs.get(id), counters.get(id)
            if step and count and type(step) in types and effect_of(step).kind == "writes":
                own = {path for path, _ in step.written_targets()}
                if any(count.sent) and not (own and targets and own.isdisjoint(targets)):
                    return self._label(id)
        return ""

    def _label(self, id: str) -> str:
        plan = self._loop.run.plan_of(id)
        return plan.label if plan else id

    def _warn(self, text: str) -> None:
        self._ctx.log(text, level="warn")
        if self._log is not None:
            self._log.add_warning(text)


def _input_names(step: Node) -> Iterator[str]:
    return (x.name for x in step.input_files() if x.access == "read" and not x.is_module)


def _has_lasting_effect(step: Node) -> bool:
    replaces = step.written_targets() and not getattr(step, "append", False)
    return _writes(step) and not replaces


def _writes(step: Node) -> bool:
    return effect_of(step).kind == "writes" and "runs notebook" not in step.spec.roles


def _digest(*values: Any) -> str:
    """Return a hash of some values. One that cannot be compared equals no other."""
    hash = hashlib.sha256()
    for value in values:
        if isinstance(value, pd.DataFrame):
            table = value.reset_index() if any(value.index.names) else value
            hash.update(repr([*table.dtypes.items()]).encode())
            hash.update(row_hashes(table).tobytes() if len(table.columns) else b"")
            continue
        try:
            hash.update(json.dumps(lossless.write(value)).encode())
        except VgdError, ValueError, RecursionError:
            return secrets.token_hex(16)
    return hash.hexdigest()[:32]
