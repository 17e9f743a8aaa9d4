"""`Editor`: applies edits to a draft of the cells, and verifies each by replaying the code."""

import ast
import builtins
import keyword
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import count, pairwise
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.notebook.cells import chains
from vgd_kernel.notebook.cells.argument_values import Values, helper, module_of
from vgd_kernel.notebook.cells.arguments import Arguments
from vgd_kernel.notebook.cells.comparison import (
    Difference,
    Wire,
    reference_keys,
    settings,
    wires_in,
)
from vgd_kernel.notebook.cells.message_names import message_name
from vgd_kernel.notebook.cells.replay import Draft, Replay, ReplayError, Statement, Step
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.notebook.node_ref import NodeRef
from vgd_kernel.toolkit.builder.defaults import free_id, new_tab
from vgd_kernel.toolkit.builder.symbols import literal
from vgd_kernel.toolkit.builder.variable_names import data_name

WIRES = ("wire", "unwire")
ANYTHING = ("add", "remove", "field", *WIRES)

_RUNS = re.compile(r"\.(run|run_part|schedule|deploy|save|a?call|a?map|test|pin)\(")
_ID_ROUNDS = 4
"""Keeping one ID can change another."""


class EditRefused(FlowError):  # noqa: N818 - it reads as what happened
    """A canvas edit cannot be written into the code.

    Attributes:
        cell_id: The cell that is the reason; empty if there is none.
    """

    def __init__(self, message: str, cell_id: str = "") -> None:
        super().__init__(message)
        self.cell_id = cell_id


class ChoiceNeeded(FlowError):  # noqa: N818 - likewise
    """A canvas edit can be written in several ways, or needs a confirmation.

    Attributes:
        key: Identifies the question among the ``choices`` of `Program.plan`.
        question: The question.
        options: The label of each answer.
    """

    def __init__(self, key: str, question: str, options: Mapping[str, str]) -> None:
        super().__init__(question)
        self.key, self.question, self.options = key, question, options


class Editor:
    """Rewrites a draft of the cells step by step, until it builds the target flow.

    Attributes:
        original: The replay of the code before the edit.
        replay: The replay of the code so far.
        target: The entries to build, by live ID. They follow what the code decides, such as a name.
        todo: How the code so far differs from the target.
        namespace: The notebook's variables.
        generated: The variables that canvas edits have introduced.
        asked: The nodes in whose calls the user has decided about a variable.
        helpers: The names that new code uses and may have to import.
    """

    def __init__(
        self,
        replay: Replay,
        target: Mapping[str, Entry],
        *,
        namespace: Mapping[str, Any],
        choices: Mapping[str, str],
        stable_ids: Collection[str] = (),
        generated: Iterable[str] = (),
    ) -> None:
        """``stable_ids`` are the live IDs of the nodes whose fresh IDs must not change."""
        self.original = self.replay = replay
        self.target = dict(target)
        self.namespace, self._choices, self._stable_ids = namespace, choices, stable_ids
        self.generated, self.helpers = set(generated), set[str]()
        self.asked: set[str] = set()
        self._replacements = _replacements(set(live_wires(replay)), set(wires_in(self.target)))
        self.todo = self._differences(replay)

    @property
    def draft(self) -> Draft:
        """The code so far."""
        return self.replay.draft

    def choice(self, key: str, question: str, options: Mapping[str, str]) -> str:
        """Return the user's answer to a question.

        Raises:
            ChoiceNeeded: There is none yet.
        """
        if self._choices.get(key) not in options:
            raise ChoiceNeeded(key, question, options)
        return self._choices[key]

    # Differences

    def pending(self, *kinds: str) -> list[Difference]:
        return [each for each in self.todo if each.kind in kinds]

    def retarget(self, entries: Mapping[str, Entry]) -> None:
        if entries:
            self.target = self.target | dict(entries)
            self.todo = self._differences(self.replay)

    def _differences(self, replay: Replay) -> dict[Difference, None]:
        built, draft = replay.entries, replay.draft
        todo = [Difference("remove", id) for id in built if id not in self.target]
        for id, entry in self.target.items():
            if id not in built:
                todo += [] if self._is_empty_first_tab(entry, draft) else [Difference("add", id)]
            elif keys := replay.differing_keys(entry):
                references = reference_keys(entry["type"], draft.registry)
                todo += [
                    Difference("reference" if k in references else "field", id, k) for k in keys
                ]
        old, new = live_wires(replay), wires_in(self.target)
        before, after = set(old), set(new)
        todo += [
            Difference("unwire", a, b, port) for a, port, b in old if (a, port, b) not in after
        ]
        todo += [Difference("wire", a, b, port) for a, port, b in new if (a, port, b) not in before]
        ranks = {wire: rank for rank, wire in enumerate(old)}
        ordered = [w for w in dict.fromkeys(new) if w in before and w not in self._replacements]
        todo += [
            Difference("early", second[0], second[2], second[1])
            for first, second in pairwise(ordered)
            if first[:2] == second[:2] and ranks[second] < ranks[first]
        ]
        return dict.fromkeys(todo)

    def receivers(self, id: str, port: int) -> list[str]:
        """Return an output's receivers in the target's order, except those of replacement wires."""
        wires = dict.fromkeys(wires_in(self.target))
        return [w[2] for w in wires if w[:2] == (id, port) and w not in self._replacements]

    def _is_empty_first_tab(self, entry: Entry, draft: Draft) -> bool:
        """Return whether an entry is an empty default tab, which adding a node would create."""
        is_default = settings(entry) == settings(new_tab(draft.name, lambda _: False))
        return is_default and not any(
            other is not entry and (other["type"] == "tab" or other.get("z") == entry["id"])
            for other in self.target.values()
        )

    # Attempts

    def edit(
        self,
        statement: Statement,
        edits: Iterable[Edit] | None,
        fixes: Iterable[Difference] = (),
        may_cause: Collection[str] = (),
        draft: Draft | None = None,
    ) -> bool:
        """Apply edits to the cell of a statement in a draft, if they work; see `accept`."""
        try:
            return edits is not None and self.accept(
                edited(draft or self.draft, [(statement.cell, each) for each in edits]),
                fixes,
                may_cause,
            )
        except SyntaxError:
            return False

    def accept(
        self, draft: Draft, fixes: Iterable[Difference] = (), may_cause: Collection[str] = ()
    ) -> bool:
        """Adopt a draft if its replay confirms the edit, and return whether it was adopted.

        Args:
            fixes: The differences that it must resolve.
            may_cause: The kinds of differences that it may add, besides references and early wires.
        """
        target = self.target
        if replay := self._with_stable_ids(draft):
            todo = self._differences(replay)
            caused = {each.kind for each in todo if each not in self.todo}
            if not any(each in todo for each in fixes) and caused <= {
                "reference",
                "early",
                *may_cause,
            }:
                self.replay, self.todo = replay, todo
                return True
        self.target = target
        return False

    def follow(self, draft: Draft) -> bool:
        """Adopt a draft in which a shared value changed, and update the target to match."""
        before, todo = self.replay, self.todo
        if not self.accept(draft, may_cause=("field",)):
            return False
        followers: dict[str, Entry] = {}
        for _, id, key, _ in (each for each in self.pending("field") if each not in todo):
            if before.entries[id].get(key) != self.replay.entries[id].get(key):
                entry = followers.setdefault(id, dict(self.target[id]))
                entry[key] = self.replay.entries[id].get(key)
        self.retarget(followers)
        return True

    def all(self, *actions: Callable[[], object], keep: bool = True) -> bool:
        """Carry out actions until one fails, and then undo them all."""
        saved = self.replay, self.target, self.todo
        is_done = all(action() for action in actions)
        if not (is_done and keep):
            self.replay, self.target, self.todo = saved
        return is_done

    def in_order(self, *actions: Callable[[], object]) -> bool:
        """Carry out actions like `all`, unless they leave more wires out of order."""
        count = len(self.pending("early"))
        return self.all(*actions, lambda: len(self.pending("early")) <= count)

    # IDs

    def _with_stable_ids(self, draft: Draft) -> Replay | None:
        """Replay a draft, with further edits for the names and IDs that it has changed."""
        meant, replay = self.replay.keys, self.replay
        for _ in range(_ID_ROUNDS):
            try:
                replay = Replay(draft, replay, meant)
                edits = [
                    (statement.cell, statement.text.replacing(code, literal(key)))
                    for statement, code, key in replay.wrong_keys
                ]
                if not edits and not (edits := list(self._id_edits(replay))):
                    return replay
                meant = {} if replay.wrong_keys else replay.keys
                draft = edited(draft, edits)
            except ReplayError, SyntaxError:
                return None
        return None

    def _id_edits(self, replay: Replay) -> Iterator[tuple[str, Edit]]:
        for id, old in self.original.fresh.items():
            if id not in replay.entries or id not in self.target or replay.fresh[id] == old:
                continue
            other, maker = replay.live.get(old, ""), replay.makers[id]
            is_taken = other in replay.entries and (
                replay.steps.index(replay.makers[other]) < replay.steps.index(maker)
            )
            # a new call takes no ID, but statements that change places may swap unused ones
            if is_taken and (id in self._stable_ids or other not in self.replay.fresh):
                yield self._set_argument(replay, other, "id", self._unique_id(replay, other))
                return  # that may be enough for the others
            if id in self._stable_ids:
                yield self._set_argument(replay, id, "id", old)

    def fix_id(self, id: str, suffix: str) -> None:
        """Write an unnamed node's ID into its call, so that a node added above cannot take it.

        Unless something uses the ID, the suffix makes it one that no node gets automatically.
        """
        replay = self.replay
        if id not in replay.entries or replay.entries[id].get("name"):
            return
        step = replay.makers[id]
        if not (isinstance(step.code, ast.Call) and step.call.type and step.node == id):
            return
        if all(each.arg != "id" for each in step.code.keywords):
            own = free_id(f"{step.call.type} {suffix}", replay.live.__contains__)
            fresh = replay.fresh[id] if id in self._stable_ids else own
            self.edit(step.statement, [self._set_argument(replay, id, "id", fresh)[1]])

    def _unique_id(self, replay: Replay, id: str) -> str:
        """Return an ID that no other node has. A name would do too, but would hide the label."""
        entry, taken = replay.entries[id], self.original.live.keys() - {self.original.fresh.get(id)}
        taken |= {
            fresh for other, fresh in replay.fresh.items() if other not in self.original.fresh
        }
        return free_id(entry.get("name") or entry["type"], taken.__contains__)

    def _set_argument(self, replay: Replay, id: str, name: str, value: str) -> tuple[str, Edit]:
        step = replay.makers[id]
        if not isinstance(step.code, ast.Call) or step.node != id:
            raise ReplayError("the ID of a node would change")
        arguments = Arguments(step.statement.text, step.code, Values({}))
        written = [each for each in step.code.keywords if each.arg == name]
        arguments.set(written, [f"{name}={literal(value)}"])
        return step.statement.cell, arguments.edit()

    # Names

    def label(self, id: str) -> str:
        """Return how a message names an entry."""
        entry = self.target.get(id) or self.replay.entries[id]
        subflow = self.target.get(entry["type"].partition("subflow:")[2], {})
        names = (entry.get("name"), entry.get("label"), subflow.get("name"), subflow.get("type"))
        return str(next(filter(None, names), entry["type"]))

    def reads(self, name: str, draft: Draft | None = None) -> int:
        """Return how often the notebook reads a variable."""
        return sum(text.reads[name] for text in (draft or self.draft).texts.values())

    def new_variable(self, id: str, besides: Collection[str] = (), *, stem: str = "") -> str:
        """Return a variable named after a node's data, which the notebook does not have."""
        if not stem:
            registry = self.draft.registry
            words = data_name(id, self.target, registry) or message_name(id, self.target, registry)
            stem = variable_stem(words or self.label(id))
        stored = {name for text in self.draft.texts.values() for s in text.stores for name in s}

        def is_free(name: str) -> bool:
            is_reserved = keyword.iskeyword(name) or hasattr(builtins, name) or module_of(name)
            is_used = name in stored or name in besides or name in self.namespace
            return not (is_reserved or is_used or self.reads(name))

        entry = self.target.get(id, {})
        if entry.get("name") and not is_free(stem):  # big_filter says more than big_2
            stem += f"_{variable_stem(entry['type']).partition('_')[0]}"
        name = next(filter(is_free, (f"{stem}_{n}" if n > 1 else stem for n in count(1))))
        self.generated.add(name)
        return name

    def variable(self, id: str, port: int, scope: Mapping[str, Any]) -> str:
        """Return the code that names an output by a variable; empty if there is none."""
        nodes = {
            value.port: name
            for name, value in reversed([*scope.items()])
            if isinstance(value, NodeRef) and value.id == self.replay.fresh[id]
        }
        return nodes.get(port) or next((f"{name}[{port}]" for name in nodes.values()), "")

    def name(self, id: str, port: int, scope: Mapping[str, Any]) -> str:
        """Return the code that names an output: by its variable, or else by its name or ID."""
        if variable := self.variable(id, port, scope):
            return variable
        key = self.replay.key(id)
        self.replay.keys[key] = id if self.replay.keys.get(key, id) == id else ""
        return f"{self.draft.variable}[{literal(key)}]" + (f"[{port}]" if port else "")

    def expose(self, id: str) -> bool:
        """Give a node a variable, if a chain makes it and it has none. Always returns True."""
        step = self.replay.makers[id]
        statement = step.statement
        if step.code and step.node == id and not self.variable(id, 0, self.scope_after(statement)):
            name = self.new_variable(id)
            self.edit(
                statement, chains.with_variable(statement.text, statement.code, step.code, name)
            )
        return True

    def qualified(self, code: str) -> str:
        """Prefix helpers in generated code with their module if a user's name shadows them."""
        text = CellText(f"_({code})")
        edits = []
        for each in ast.walk(text.body[0]):
            if isinstance(each, ast.Name) and (module := module_of(each.id)):
                if self._is_hidden(each.id):
                    edits.append(text.replacing(each, f"{module}.{each.id}"))
                self.helpers.add(module if self._is_hidden(each.id) else each.id)
        return text.edited(edits).source[2:-1] if edits else code

    def _is_hidden(self, name: str) -> bool:
        if name != "Flow" and self.namespace.get(name, helper(name)) is not helper(name):
            return True
        return any(
            name in stored and getattr(statement, "module", "") != module_of(name)
            for text in self.draft.texts.values()
            for statement, stored in zip(text.body, text.stores, strict=True)
        )

    # Places

    def scope_after(self, statement: Statement) -> Mapping[str, Any]:
        """Return the variables that hold nodes after a statement."""
        following = self.replay.statements[statement.number + 1 :]
        return following[0].scope if following else self.replay.scope

    def start(self) -> Statement:
        """Return the statement that creates the flow, or the last that replaces its entries."""
        steps = self.replay.steps
        return next((s for s in steps[::-1] if s.call.method == "replace"), steps[0]).statement

    def end(self, after: Iterable[Step] = (), *, cell: str = "") -> Statement:
        """Return the last building statement before the flow is run, but not before ``after``.

        With ``cell``, return the last one in that cell that adds a node.
        """
        last = max([self.start(), *(step.statement for step in after)], key=lambda s: s.number)
        building = {
            step.statement.number
            for step in self.replay.steps
            if not cell or any(change.kind == "add" for change in step.changes)
        }
        for statement in self.replay.statements[last.number + 1 :]:
            is_chain = statement.number in building and not statement.text.calls_of(statement.code)
            if not is_chain and _RUNS.search(statement.text.plain(statement.code)):
                break
            if statement.number in building and cell in ("", statement.cell):
                last = statement
        return last

    def append(
        self,
        code: Callable[[CellText, Mapping[str, Any]], str],
        after: Iterable[Step],
        fixes: Iterable[Difference] = (),
        may_cause: Collection[str] = (),
    ) -> bool:
        """Add a statement after the building ones. ``code`` gets its cell and the variables."""
        places = {each.number: each for each in (self.end(after), self.end(self.replay.steps))}
        return any(
            self.edit(
                place,
                [place.text.below(place.code, code(place.text, self.scope_after(place)))],
                fixes,
                may_cause,
            )
            for place in places.values()
        )

    def order(self, first: str, second: str) -> bool:
        """Move statements so that the entry ``first`` is created before the entry ``second``."""
        return self.move(*(self.replay.makers[id].statement for id in (first, second)))

    def move(self, one: Statement, other: Statement) -> bool:
        """Move statements so that one runs before another."""
        if one.number < other.number:
            return True
        return (
            one.number > other.number
            and one.cell == other.cell
            and (
                self.edit(one, chains.moved(one.text, one.code, other.code))
                or self.edit(one, chains.moved(one.text, other.code, one.code))
            )
        )


def live_wires(replay: Replay) -> list[Wire]:
    wires = dict.fromkeys(wires_in(replay.flow.by_id()))
    return [(replay.live[source], port, replay.live[target]) for source, port, target in wires]


def _replacements(before: set[Wire], after: set[Wire]) -> set[Wire]:
    """Return the new wires of outputs that also lose one, as when a step is inserted or deleted.

    The canvas lists them last, but they belong where the code had the old wire.
    """
    outputs = {wire[:2] for wire in before - after}
    return {wire for wire in after - before if wire[:2] in outputs}


def variable_stem(label: str) -> str:
    """Return a label as a Python identifier.

    >>> variable_stem("Größe > 3?"), variable_stem("2nd try")
    ('größe_3', 'node_2nd_try')
    """
    stem = "_".join(re.findall(r"[^\W_]+", label.lower())[:5])
    stem = stem if stem[:1].isalpha() else f"node_{stem}".rstrip("_")
    is_plain = stem.isidentifier() and CellText(stem).reads[stem]  # Python normalizes names
    return stem if is_plain or keyword.iskeyword(stem) else "node"


def edited(draft: Draft, edits: Iterable[tuple[str, Edit]]) -> Draft:
    """Return a draft after edits of its cells.

    Raises:
        SyntaxError: A cell is no longer valid.
    """
    by_cell: dict[str, list[Edit]] = {}
    for cell, edit in edits:
        by_cell.setdefault(cell, []).append(edit)
    texts = {cell: draft.texts[cell].edited(each) for cell, each in by_cell.items()}
    return replace(draft, texts={**draft.texts, **texts})
