"""Plans and starts the retry of a failed run from its failed nodes, using the current flow.

A retry gives the failed nodes the messages that they failed on. Sources stay silent, so nodes that
have finished do not run again. A later node that combines several inputs also gets those that it
had received from finished branches. All failed nodes are retried together; otherwise the run would
succeed with a branch missing.

If the fix was made elsewhere (in a node, a notebook, a variable, the wiring, or the file that was
read), the stored data would ignore it. The retry then starts there too and repeats all that
follows, on every branch, provided that it is a notebook or has no side effects. The same goes for a
notebook that another run has executed since, because its files are no longer this run's. Whatever
cannot be continued correctly is refused with the reason.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.features.jobs.run_history.graph import Graph, storable
from vgd_kernel.features.jobs.run_history.stored import StoredRun, is_whole, why_not_whole
from vgd_kernel.features.jobs.running.cache import CachedRun, NotebookCache, reuse_warning
from vgd_kernel.features.jobs.running.folder import repeat_warning
from vgd_kernel.features.jobs.running.notebook_parameters import executed_name
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.document.loops import find_loops
from vgd_kernel.model.document.partial_runs import Sends, partial_flow
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import SENDER, clone
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import VALUE
from vgd_kernel.toolkit.security.literal_secrets import references_in, replace_references
from vgd_kernel.toolkit.security.secret_stripping import with_references
from vgd_kernel.toolkit.values.deferred import NOT_STORED

Json = dict[str, Any]

_AGAIN = "Resume the run instead: vgd job run JOB --resume RUN. That repeats nodes' side effects."
"""The advice when a retry is impossible; a new run would append the same rows again."""

_REFUSED_VALUE = re.compile(
    r"(?i)violates \S+( key)? constraint|constraint (\S+ )?failed|constraint error| at row \d"
    r"|duplicate entry|cannot be null|out of range|conversion error|is stored as .* which would"
)
"""How databases refuse a value without quoting it."""


def _is_data_error(error: Json) -> bool:
    return "bad_rows" in error or bool(_REFUSED_VALUE.search(error["text"]))


class RetryError(FlowError):
    """A run cannot be continued; the text says why."""

    http_status = 409


@dataclass(frozen=True, slots=True)
class Replay:
    """A stored message to redeliver to a node, identified by its value and position."""

    time_s: float
    node: str
    sender: str
    value: str
    position: int


@dataclass(slots=True)
class RetryPlan:
    """The plan for continuing a failed run.

    Attributes:
        starts: The nodes at which the retry begins.
        nodes: All nodes that may run.
        repeated: Those that had already finished.
        resumed: Those that continue with their saved state.
        replays: The stored messages to deliver.
        is_partial: A node gets only some of its messages again.
        note: A description for the user.
        warnings: Those of the steps that do not run again, and about files that are not read again.
    """

    starts: list[str]
    nodes: set[str]
    repeated: set[str] = field(default_factory=set)
    resumed: set[str] = field(default_factory=set)
    replays: list[Replay] = field(default_factory=list)
    is_partial: bool = False
    note: str = ""
    warnings: list[str] = field(default_factory=list)


class Retry:
    """Plans and starts the continuation of one stored run."""

    def __init__(
        self,
        stored: StoredRun,
        document: FlowDocument,
        registry: Registry,
        folder: Path,
        secrets: SecretStore,
    ) -> None:
        """Plan it for the flow as it is now, whose relative paths start at ``folder``.

        Raises:
            RetryError: The run cannot be continued.
        """
        self._stored, self._folder = stored, folder
        current = document.by_id()
        flow = [with_references(entry, current.get(entry["id"])) for entry in stored.index["flow"]]
        self._old = Graph(storable(flow, registry), registry)
        used, old = secrets.used_by(document.entries()), references_in(flow)
        moved = {place: values.get(VALUE) for place, values in used.items() if place not in old}
        entries = replace_references(document.entries(), moved.get)  # moving a secret is no change
        self._new = Graph(storable(entries, registry), registry)
        loops = find_loops(expand(entries)).values()
        # The steps of a loop get no message of their own, so its start stands for them.
        self._loop_of = {id: loop.start for loop in loops for id in (*loop.body, *loop.ends)}
        self._broken = [*dict.fromkeys(self._loop_of.get(id, id) for id in stored.broken())]
        self.plan = self._plan()

    def _name(self, id: str) -> str:
        return f'"{(self._new if id in self._new.nodes else self._old).name(id)}"'

    def _names(self, ids: Iterable[str]) -> str:
        return ", ".join(map(self._name, ids))

    def _plan(self) -> RetryPlan:
        self._check_run()
        broken, new = self._broken, self._new
        changes = {self._loop_of.get(id, id): why for id, why in self._changes().items()}
        path = set(new.downstream(changes))
        plan = RetryPlan(broken, path | set(new.downstream(broken)))
        plan.repeated = {id for id in path - set(broken) if self._has_finished(id)}
        plan.is_partial = bool(self._stored.index.get("is_partial")) or not all(
            map(self._restarts_whole, broken)
        )
        if changes:
            self._check_repetition(plan, changes)
            plan.starts = [
                id
                for id in new.nodes
                if id in {*changes, *broken} and not any(s in path for s, _ in new.incoming[id])
            ] or broken
        self._add_replays(plan, path)
        skipped = [id for id in new.nodes if self._has_run(id) and id not in plan.nodes]
        self._write_note(plan, changes, skipped)
        self._warn_of_steps(plan, skipped)
        return plan

    def _add_replays(self, plan: RetryPlan, path: set[str]) -> None:
        """Add the stored messages to send again. ``path`` has the nodes that follow a change."""
        broken, new = self._broken, self._new
        for id in (id for id in new.nodes if id in plan.nodes):
            if id in broken and not self._restarts_whole(id):
                self._replay_failed(plan, id)
            elif id in path or id in broken or self._was_waiting(id):
                self._replay_all(plan, id, regenerated=path)
                if new.combines(id) or not self._stored.index.get("is_partial"):
                    continue  # it gets all of its messages again
            self._resume(plan, id)
        plan.replays.sort(key=lambda replay: replay.time_s)

    def _write_note(self, plan: RetryPlan, changes: dict[str, str], skipped: list[str]) -> None:
        """Explain where the retry starts and what it skips, with warnings about unread files."""
        new = self._new
        source = "with the stored input" if plan.replays else "from the beginning of its branch"
        plan.note = f"The retry starts at {self._names(plan.starts)}"
        plan.note += f", because {'; '.join(changes.values())}." if changes else f" {source}."
        if effects := [id for id in skipped if not new.is_repeatable(id)]:
            plan.note += f" Not run again: {self._names(effects[:8])}."
        if files := sorted({name for id in skipped for name in self._changed_files(id)}):
            plan.warnings.append(f"Changed since, but not read again: {', '.join(files[:8])}.")
        for id in skipped:
            if modules := self._changed_modules(id):
                plan.warnings.append(
                    f"{self._name(id)} does not run again, although {min(modules)} has changed. "
                    "If the change affects that node, start a new run."
                )
        readers = (
            id for id in new.upstream(plan.nodes) if id in skipped and self._reads_unseen(id)
        )
        if unseen := self._names(readers):
            plan.warnings.append(
                f"The file of {unseen} was not read again. If it has changed, start a new run."
            )
        plan.note = " ".join([plan.note, *plan.warnings])

    def _warn_of_steps(self, plan: RetryPlan, skipped: list[str]) -> None:
        """Add warnings about the steps that are reused and the notebooks that run again."""
        new = self._new
        for id in filter(new.is_step, skipped):
            plan.warnings += self._stored.nodes[id]["warnings"]
            begun = [run.begun for run in self._runs(id)[1]] or [self._stored.index["started"]]
            notebook = new.notebook(id, self._folder)
            name = notebook.name if notebook else new.name(id)
            plan.warnings.append(reuse_warning(name, min(begun)))
        for id in sorted(plan.repeated):
            if notebook := new.notebook(id, self._folder):
                plan.warnings.append(repeat_warning(notebook.name))

    def _resume(self, plan: RetryPlan, id: str) -> None:
        if state := self._stored.index.get("states", {}).get(id):
            if state["omitted"]:
                raise RetryError(
                    f"The state of {self._name(id)} was not kept whole. {state['omitted']} {_AGAIN}"
                )
            plan.resumed.add(id)

    def _check_run(self) -> None:
        index, nodes = self._stored.index, self._stored.nodes
        if not self._broken:
            raise RetryError(f"No node failed in this run. {_AGAIN}")
        if not index.get("is_final"):
            raise RetryError(f"The run was killed before its data was stored whole. {_AGAIN}")
        if omitted := index.get("contexts", {}).get("omitted"):
            raise RetryError(f"The flow's context was not kept whole. {omitted} {_AGAIN}")
        for id in self._broken:
            if id not in self._new.nodes:
                raise RetryError(f"The node {self._name(id)} was removed or disabled. {_AGAIN}")
        if any(node["state"] == "interrupted" for node in nodes.values()):
            for id, node in nodes.items():
                wires = max(1, len(self._old.incoming.get(id, ())))
                is_cut_off = node["handled"] < node["received"] or node["received"] > wires
                if is_cut_off and (node["state"] != "reused" or node.get("is_cached")):
                    raise RetryError(
                        f"The run was stopped, and it is unknown which messages {self._name(id)} "
                        f"had finished. {_AGAIN}"
                    )

    def _has_run(self, id: str) -> bool:
        """Return whether a node has passed its messages on, if only as a step of a query."""
        state = self._stored.nodes.get(self._loop_of.get(id, id), {}).get("state")
        return state in ("succeeded", "reused") or (state == "not run" and self._was_deferred(id))

    def _has_finished(self, id: str) -> bool:
        """Return whether a node has done its work, rather than waited for a failed branch."""
        if not self._has_run(id):
            return False
        is_waiting = self._old.combines(id) and not any(self._stored.nodes[id]["sent"])
        return not (is_waiting and id in self._old.downstream(self._broken))

    def _is_edited(self, id: str) -> bool:
        return id not in self._old.nodes or self._old.behavior(id) != self._new.behavior(id)

    def _is_rewired(self, id: str) -> bool:
        return sorted(self._old.incoming.get(id, ())) != sorted(self._new.incoming[id])

    def _changes(self) -> dict[str, str]:
        """Return the nodes that would now behave differently, except those that run anyway."""
        changes, later = {}, set(self._new.downstream(self._broken))
        # These hold the code that is yet to succeed, so editing them must not prevent a retry.
        shared = {name for id in later for name in self._new.module_digests(id, self._folder)}
        for id in (
            id for id in self._new.nodes if id not in later and self._new.affects_results(id)
        ):
            if id not in self._old.nodes:
                changes[id] = f"{self._name(id)} was added"
            elif self._is_rewired(id) or (self._has_run(id) and self._is_edited(id)):
                changes[id] = f"{self._name(id)} was changed"
            elif self._new.runs_notebook(id) and (notebooks := self._changed_files(id)):
                changes[id] = f"{min(notebooks)} has changed"
            elif modules := self._changed_modules(id) - shared:
                changes[id] = f"{min(modules)} has changed"
            elif reason := self._why_outdated(id):
                changes[id] = reason
            elif name := self._overwritten_file(id, later):
                changes[id] = f"{name} has changed since {self._name(id)} wrote it"
        # A new file matters where the stored input is certain to fail again, or would be mixed
        # with it. Otherwise it may be a later day's, and the user wants to finish the stored one.
        hopeless = [
            id
            for id in self._broken
            if not any(
                each in changes or self._is_edited(each) for each in self._new.upstream([id])
            )
            and self._stored.nodes[id]["state"] == "failed"
            and (self._new.only_computes(id) or any(map(_is_data_error, self._errors(id))))
        ]
        files = {id: self._changed_files(id) for id in self._new.nodes if id not in later}
        readers = (*self._new.upstream(hopeless), *self._new.downstream(changes))
        read_again = {name for id in readers for name in files.get(id, ())}
        read_again |= self._mixed_files(files, later)
        for id, names in files.items():  # all readers of a file must see the same content
            if names & read_again:
                changes.setdefault(id, f"{min(names & read_again)} has changed")
        return self._queries(changes, later) | changes

    def _mixed_files(self, changed: Mapping[str, set[str]], later: set[str]) -> set[str]:
        """Return the changed files that a later node reads; a workflow step may read any file."""
        new, mixed = self._new, set[str]()
        read = {name for id in later for name in new.file_stamps(id, self._folder)}
        for id, names in changed.items():
            configs = [new.config(each) for each in new.downstream([id]) if self._has_run(each)]
            files = (file for config in configs if config for file in config.input_files())
            foreign = names - {file.name for file in files if file.access != "read"}
            mixed |= foreign if new.has_step(new.nodes) else foreign & read
        return mixed

    def _runs(self, id: str) -> tuple[str, list[CachedRun]]:
        """Return `NotebookCache.latest` for a finished notebook node."""
        notebook = self._new.notebook(id, self._folder)
        if notebook is None or not self._has_run(id) or "flow_run" not in self._stored.nodes[id]:
            return "", []
        return NotebookCache(notebook.parent).latest(notebook)

    def _why_outdated(self, id: str) -> str:
        """Return why the files of a finished notebook may not be as it left them."""
        (latest, runs), nodes = self._runs(id), self._stored.nodes
        if latest not in {node.get("flow_run", "") for node in nodes.values()} | {""}:
            return f"a later run may have overwritten the files of {self._name(id)}"
        name = max((run.changed_file() for run in runs), default="")
        return name and f"{name} has changed since {self._name(id)} used it"

    def _overwritten_file(self, id: str, later: set[str]) -> str:
        """Return a changed file that a finished node wrote, if a node that will run may read it."""
        written = self._stored.nodes[id].get("written", {}) if self._has_run(id) else {}
        now = self._new.written_stamps(id, self._folder)
        for name in (name for name in written if written[name] != now.get(name)):
            for reader in later.intersection(self._new.downstream([id])):
                if self._new.is_step(reader) or name in self._new.file_stamps(reader, self._folder):
                    return str(name)
        return ""

    def _was_deferred(self, id: str) -> bool:
        """Return whether all that a node sent were tables that were not computed yet."""
        outputs = self._stored.nodes.get(id, {}).get("outputs", ())
        return {each["omitted"] for side in outputs for each in side["messages"]} == {NOT_STORED}

    def _queries(self, changes: Mapping[str, str], later: set[str]) -> dict[str, str]:
        """Return the sources that must run again, since their tables were never stored."""
        sources, ahead = {}, sorted(later | set(changes))
        for id in ahead:
            senders = [each for each, _ in self._new.incoming[id] if self._was_deferred(each)]
            ahead += [each for each in senders if each not in ahead]
            if senders or id in later or id in changes:
                continue
            if self._new.file_stamps(id, self._folder) != self._stored.nodes[id].get("files", {}):
                raise RetryError(
                    f"The table of {self._name(id)} was too large to store, and its files have "
                    f"changed since. {_AGAIN}"
                )
            sources[id] = f"the table of {self._name(id)} was too large to store"
        return sources

    def _changed_files(self, id: str) -> set[str]:
        """Return the files of a finished node that differ now; none if it has no files left."""
        if not self._has_run(id) or not (now := self._new.file_stamps(id, self._folder)):
            return set()
        before = self._stored.nodes[id].get("files", {})
        return {name for name in {*now, *before} if now.get(name) != before.get(name)}

    def _changed_modules(self, id: str) -> set[str]:
        """Return the local modules that have changed since a finished node imported them."""
        if not self._has_run(id):
            return set()
        before = self._stored.nodes[id].get("modules", {})
        now = self._new.module_digests(id, self._folder)
        return {name for name in before if before[name] != now.get(name)}

    def _reads_unseen(self, id: str) -> bool:
        """Return whether a node has read a file without a stamp: a URL, or a message's path."""
        is_reader = builtin_type(self._new.kind(id)) in ("file in", "read table")
        return is_reader and not self._stored.nodes[id].get("files")

    def _errors(self, id: str) -> list[Json]:
        return list(self._stored.nodes[id]["errors"])

    def _check_repetition(self, plan: RetryPlan, changes: Mapping[str, str]) -> None:
        cause = f"The stored input is out of date: {'; '.join(changes.values())}."
        if plan.is_partial:
            raise RetryError(f"{cause} Starting there would repeat finished messages. {_AGAIN}")
        others = (id for id in sorted(plan.repeated) if not self._new.runs_notebook(id))
        if risky := [id for id in others if not self._may_repeat(id)]:
            raise RetryError(
                f"{cause} Starting there would run {self._names(risky)} again, which may have "
                f"side effects. {_AGAIN}"
            )

    def _may_repeat(self, id: str) -> bool:
        """Return whether a node has no side effects, except to replace a table that it wrote."""
        is_writer = self._new.nodes[id]["type"] == "write table"
        now = self._new.written_stamps(id, self._folder) if is_writer else {}
        return self._new.is_repeatable(id) or (
            bool(now) and now == self._stored.nodes[id].get("written")
        )

    def _restarts_whole(self, id: str) -> bool:
        """Return whether a failed node has finished none of its messages, so it gets them all."""
        node = self._stored.nodes[id]
        if any(node["sent"]) and not self._was_deferred(id):
            return False
        failed = {each["number"] for each in node["failed"]["messages"]}
        failed_count = len(failed)
        if 0 in failed:  # messages without a number cannot be told apart
            failed_count = max(failed_count, node["failed"]["count"])
        has_all_failed = failed_count >= node["received"]
        is_single = node["received"] <= 1 or node["is_left_out"]
        return bool(has_all_failed or is_single or self._old.combines(id))

    def _was_waiting(self, id: str) -> bool:
        """Return whether a later node needs the messages that it had received once more."""
        node = self._stored.nodes.get(id)
        if not self._new.combines(id):
            return False
        if (
            node is None
            or not any(node["sent"])
            or (sum(node["sent"]) == 1 and self._was_deferred(id))
        ):
            return True
        if self._new.is_step(id):
            return False  # it was complete, and has run
        senders = [each["sender"] for each in node["input"]["messages"]]
        is_harmless = self._new.is_repeatable(id)
        if is_harmless and self._new.knows_senders(id) and len(set(senders)) == node["received"]:
            return True  # it has sent an incomplete result
        raise RetryError(
            f"The node {self._name(id)} combines several messages and has already sent results, "
            f"which a retry would repeat or leave incomplete. {_AGAIN}"
        )

    def _replay_failed(self, plan: RetryPlan, id: str) -> None:
        node = self._stored.nodes[id]
        side = node["failed"]
        is_known = side["messages"] and side["count"] == node["uncaught"]
        is_split = node["received"] <= side["count"]  # each of its messages has failed halfway
        if not is_known or is_split or node["state"] != "failed" or self._old.combines(id):
            raise RetryError(
                f"The node {self._name(id)} had already sent or handled messages when it stopped, "
                f"and a retry could repeat them. {_AGAIN}"
            )
        if self._is_rewired(id):
            raise RetryError(f"The wires to {self._name(id)} were changed. {_AGAIN}")
        self._add(plan, id, side, skipped=())

    def _replay_all(self, plan: RetryPlan, id: str, *, regenerated: set[str]) -> None:
        """Replay all input of a node, except messages that upstream nodes will send again."""
        node = self._stored.nodes.get(id)
        wires = self._new.incoming[id]
        needed = [(sender, port) for sender, port in wires if sender not in regenerated]
        if (wires and not needed) or self._new.sends_without_input(id):
            return
        if node is not None and node["received"] and not self._is_rewired(id):
            has_all_failed = node["failed"]["count"] >= node["received"]
            side = node["failed" if has_all_failed and not self._old.combines(id) else "input"]
            if is_whole(side) and (needed == wires or all(m["sender"] for m in side["messages"])):
                self._add(plan, id, side, skipped=regenerated)
                return
            if not wires or (needed == wires and not all(self._sent(*wire) for wire in needed)):
                raise self._not_whole(id, side)
        for sender, port in needed:
            outputs = self._stored.nodes.get(sender, {}).get("outputs", ())
            if port < len(outputs) and outputs[port]["count"]:
                self._add(plan, id, self._sent(sender, port) or outputs[port], (), sender=sender)

    def _sent(self, sender: str, port: int) -> Json | None:
        """Return a complete recording of an output's messages, from the sender or a receiver."""
        outputs = self._stored.nodes.get(sender, {}).get("outputs", ())
        if port >= len(outputs):
            return None
        sides = [outputs[port]]
        for id, node in self._stored.nodes.items():
            if self._old.incoming.get(id) == [(sender, port)]:
                sides += [node["failed"], node["input"]]
        count = outputs[port]["count"]
        return next((side for side in sides if side["count"] == count and is_whole(side)), None)

    def _not_whole(self, id: str, side: Json) -> RetryError:
        return RetryError(
            f"The input of {self._name(id)} was not kept whole. {why_not_whole(side)} {_AGAIN}"
        )

    def _add(
        self, plan: RetryPlan, id: str, side: Json, skipped: Iterable[str], *, sender: str = ""
    ) -> None:
        if not is_whole(side):
            raise self._not_whole(id, side)
        seen = set()
        for position, each in enumerate(side["messages"]):
            origin = sender or each["sender"]
            if origin not in skipped and (not each["number"] or each["number"] not in seen):
                seen.add(each["number"])  # a message may have had several errors
                plan.replays.append(Replay(each["time"], id, origin, side["value"], position))

    def replaced_copies(self, run_folder: Path) -> list[Path]:
        """Return the folders with the failed run's copies of the notebooks that run again."""
        notebooks = {
            id: path for id in self._new.nodes if (path := self._new.notebook(id, self._folder))
        }
        reused = {
            executed_name(path) for id, path in notebooks.items() if id not in self.plan.nodes
        }
        names = {executed_name(path) for path in notebooks.values()} - reused
        copies = () if self.plan.is_partial else run_folder.glob("*/*.ipynb")
        return [
            copy.parent
            for copy in copies
            if copy.name in names and copy.parent.name.startswith(copy.stem)
        ]

    def silenced(self, document: FlowDocument) -> FlowDocument:
        """Return a flow in which the sources that must not fire again only keep their wires."""
        sources = set(filter(self._new.sends_without_input, self._new.nodes))
        silent, firing = sources - self.plan.nodes, sources & self.plan.nodes
        stand_ins: dict[str, Sends] = {}
        for entry in document:
            copies = {id for id in silent | firing if f"-{id}".endswith(f"-{entry['id']}")}
            if copies & silent and copies & firing:
                raise RetryError(f"Only one instance of a subflow's source must run. {_AGAIN}")
            if copies & silent:
                stand_ins[entry["id"]] = "nothing"
        return partial_flow(document, document.by_id(), stand_ins=stand_ins)

    def snapshot(self) -> Json:
        """Return the contexts and node states of the failed run, for `RunOptions.snapshot`."""
        index = self._stored.index

        def read(stored: Json) -> Any:
            return self._stored.value(stored["value"])[0]["payload"]

        return {
            "contexts": read(index["contexts"]) if "contexts" in index else {},
            "states": {id: read(index["states"][id]) for id in self.plan.resumed},
        }

    def start(self, run: Run) -> list[str]:
        """Deliver the stored messages; return the start nodes that received none."""
        plan = self.plan
        for replay in plan.replays:
            msg = clone(self._stored.value(replay.value)[replay.position])
            msg.pop(SENDER, None)
            if replay.sender and self._new.knows_senders(replay.node):
                msg[SENDER] = replay.sender
            if run.plan_of(replay.node) is not None:  # else the run fails for the left-out node
                run.send(replay.node, msg)
        return [id for id in plan.starts if all(replay.node != id for replay in plan.replays)]
