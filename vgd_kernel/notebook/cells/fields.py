"""Writes changed node fields into cell code: in the call that set them, or in a new statement."""

import ast
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from vgd_kernel.model.document.step_settings import stored_step_settings
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.flow import Entry, strings_in
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.notebook.cells import chains, variables
from vgd_kernel.notebook.cells.argument_values import EVALUATION_ERRORS, Values
from vgd_kernel.notebook.cells.arguments import Argument, Arguments, value_of
from vgd_kernel.notebook.cells.call_locations import receiver_of
from vgd_kernel.notebook.cells.comparison import Difference, written_fields
from vgd_kernel.notebook.cells.editor import WIRES, Editor, edited
from vgd_kernel.notebook.cells.recorder import Call
from vgd_kernel.notebook.cells.replay import Replay, Step
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.toolkit.builder.calls import OutputRef, without_senders
from vgd_kernel.toolkit.builder.decompiler import python_value
from vgd_kernel.toolkit.builder.defaults import first_tab
from vgd_kernel.toolkit.builder.names import method_of_type
from vgd_kernel.toolkit.builder.parameters import items_of, map_items
from vgd_kernel.toolkit.builder.signatures import Signature, signature_of, variant_for
from vgd_kernel.toolkit.builder.symbols import Expression, is_keyword_argument, literal

SETTERS = ("configure", "set", "update", "move")

Changes = list[tuple[Sequence[Argument], Sequence[str]]]
"""For each parameter that changes, its arguments as they are written and their new code."""


def write_fields(editor: Editor, *, besides: Collection[str] = (), may_append: bool) -> None:
    """Write the changed fields into the code, except references to entries not yet created."""
    replay = editor.replay
    ids = dict.fromkeys(each.id for each in editor.pending("field", "reference"))
    for id in sorted(ids, key=lambda id: replay.steps.index(replay.makers[id])):
        node = _Node(editor, id, besides)
        if "code" in node.differences():
            editor.all(partial(variables.edit_function, editor, id))
        node.edit_calls()
        if may_append and node.differences():
            node.append()


def setters_of(replay: Replay, id: str) -> list[Step]:
    """Return the calls in chain statements that change an entry after it is made."""
    return [s for s in replay.steps if s.code and s.node == id and s.call.method in SETTERS]


def drop_call(
    editor: Editor, step: Step, fixes: Collection[Difference] = (), may_cause: Collection[str] = ()
) -> bool:
    """Take a call out of its chain, and the statement with it if that builds nothing else."""
    assert step.code is not None, "it is in a chain statement"
    text, statement = step.statement.text, step.statement.code
    stored = text.stores[text.body.index(statement)]
    is_alone = len(text.marks_in(statement)) == 1 and not any(map(editor.reads, stored))
    edit = text.without(statement) if is_alone else chains.without_link(text, step.code)
    return editor.edit(step.statement, [edit], fixes, may_cause)


def signature_for(replay: Replay, type: str, method: str = "") -> Signature | None:
    """Return the signature of a type's method; None for a tab, a group or an unknown type."""
    cls = replay.draft.registry.get(type)
    return None if cls is None else signature_of(cls, method)


def arguments_for(
    editor: Editor, entry: Mapping[str, Any], without: Collection[str] = (), method: str = ""
) -> dict[str, Any] | None:
    """Return the fewest arguments for an entry with live IDs; None if its type rejects it.

    Config nodes and senders are `OutputRef` objects with live IDs. Other IDs are fresh ones.
    """
    if (signature := signature_for(editor.replay, entry["type"], method)) is None:
        return None
    fields, named = written_fields(editor.replay.to_fresh(entry)), {}
    fields.pop("g", None)
    has_senders = any(each.refers_to.startswith("sender") for each in signature.parameters.values())
    outputs = _outputs_into(editor, entry["id"]) if has_senders else {}
    for name, parameter in signature.parameters.items():
        id = entry.get(parameter.keys[0]) if parameter.keys else None
        other = editor.target.get(id) if isinstance(id, str) else None
        if parameter.refers_to.startswith("config:"):
            if other and parameter.refers_to == f"config:{other['type']}":
                named[name] = OutputRef(other["id"])
            else:  # a string that names no config node would make one
                without = [*without, name]
        elif parameter.refers_to == "sender" and other and other["id"] in outputs:
            named[name] = outputs[other["id"]]
    without = [*without, *without_senders(signature, entry, outputs)]
    arguments = signature.arguments(fields, without)
    for name, parameter in signature.parameters.items():
        if arguments and name in arguments and parameter.refers_to == "senders":
            named[name] = map_items(
                parameter.read({**signature.defaults, **entry}),
                lambda item: outputs[item.id] if isinstance(item, OutputRef) else item,
            )
    if arguments is not None and signature.cls.spec.config:
        own = {key: fields[key] for key in fields.keys() & {"z"}}
        arguments |= {"raw": arguments.get("raw", {}) | own} if own else {}
    return arguments and arguments | {k: v for k, v in named.items() if k in arguments}


def _outputs_into(editor: Editor, id: str) -> dict[str, OutputRef]:
    """Return the first output of each node that is wired to one in the target flow."""
    outputs: dict[str, OutputRef] = {}
    for sender, entry in editor.target.items():
        for port, target in wires_of(entry):
            if target == id:
                outputs.setdefault(sender, OutputRef(sender, port))
    return outputs


def references_in(arguments: Mapping[str, Any]) -> list[OutputRef]:
    """Return the nodes among some arguments."""
    items = (item for value in arguments.values() for item in items_of(value))
    return [item for item in items if isinstance(item, OutputRef)]


def code_of(
    editor: Editor,
    signature: Signature,
    arguments: Mapping[str, Any],
    name: Callable[[str, int], str],
    *,
    by_position: bool = True,
) -> list[tuple[str, str]]:
    """Return a (parameter, code) pair for each argument. ``name`` returns an output's code."""

    def with_variable(item: Any) -> Any:
        return _Code(name(item.id, item.port)) if isinstance(item, OutputRef) else item

    named = {key: map_items(value, with_variable) for key, value in arguments.items()}
    pieces = signature.code(named, by_position=by_position)
    return [(parameter, editor.qualified(code)) for parameter, code in pieces]


class _Code:
    def __init__(self, code: str) -> None:
        self._code = code

    def __repr__(self) -> str:
        return self._code


def keyword_code(fields: Mapping[str, Any]) -> list[str]:
    return [
        f"{key}={literal(value)}"
        if is_keyword_argument(key, "self")
        else f"**{literal({key: value})}"
        for key, value in fields.items()
    ]


def _field_of(keyword: ast.keyword) -> str:
    match keyword:
        case ast.keyword(arg=None, value=ast.Dict(keys=[ast.Constant(value=str(key))])):
            return key
    return keyword.arg or ""


def written_arguments(replay: Replay, step: Step) -> dict[str, list[Argument]]:
    """Return the arguments of a call by parameter. A call that takes fields has them by field."""
    code = step.code
    if isinstance(code, ast.BinOp):
        return {_field_of(each): [each] for each in getattr(code.right, "keywords", ())}
    assert code is not None, "it is in a chain statement"
    signature = signature_of_step(replay, step)
    if signature is None:
        inner = [each for config in code.args for each in getattr(config, "keywords", ())]
        return {_field_of(each): [each] for each in (*inner, *code.keywords)}
    written: dict[str, list[Argument]] = {}
    values, star = Values(variables.known_values(replay, step)), signature.variadic("*")
    for index, each in enumerate(code.args):
        is_named = index < len(signature.positional) and not isinstance(each, ast.Starred)
        if is_named:
            name = signature.positional[index]
        elif star:
            name = star.name
        else:
            name = ""
        written.setdefault(name, []).append(each)
    for keyword in code.keywords:
        value: Any = ""
        with suppress(*EVALUATION_ERRORS):
            value = values.of(keyword.value)
        passed = {keyword.arg: "" if value is None else value} if keyword.arg else value or {}
        names = list(signature.bind((), passed))
        is_own = len(names) == 1 and (keyword.arg or names[0] not in passed)
        written.setdefault(names[0] if is_own else "", []).append(keyword)
    return written


def keys_of(replay: Replay, step: Step, name: str) -> set[str]:
    """Return the fields that a parameter of a call sets."""
    signature = signature_of_step(replay, step)
    if signature is None:
        return {"env" if name == "parameters" else name}
    parameter = signature.parameters.get(name)
    return set(parameter.keys if parameter else {"tab": "z"}.get(name, ()))


def signature_of_step(replay: Replay, step: Step) -> Signature | None:
    """Return the signature of a call that takes parameters; None if it takes fields."""
    takes_parameters = step.call.type or step.call.method == "configure"
    if not (takes_parameters and step.after):
        return None
    return signature_for(replay, step.after["type"], step.call.method)


class _Node:
    """Writes the fields of one entry."""

    def __init__(self, editor: Editor, id: str, besides: Collection[str]) -> None:
        self._editor, self._id, self._besides = editor, id, besides

    def differences(self) -> dict[str, Difference]:
        """Return the differences that can be written now."""
        editor, entry = self._editor, self._editor.target[self._id]
        missing = {each.id for each in editor.pending("add")}
        return {
            each.key: each
            for each in editor.pending("field", "reference")
            if each.id == self._id and each.key not in self._besides
            if each.kind == "field" or missing.isdisjoint(strings_in(entry.get(each.key)))
        }

    def edit_calls(self) -> None:
        """Change the calls that set the fields, as far as they are in chain statements."""
        tried: set[tuple[Call, str]] = set()
        while step_and_keys := self._next(tried):
            step, keys = step_and_keys
            tried |= {(step.call, key) for key in keys}
            self._editor.all(partial(self._edit, step.call, keys))

    def _next(self, tried: Collection[tuple[Call, str]]) -> tuple[Step, list[str]] | None:
        replay, keys = self._editor.replay, self.differences()
        fresh, maker = replay.fresh[self._id], replay.makers[self._id]
        last = {  # an earlier call would have no effect on the field
            key: number
            for number, step in enumerate(replay.steps)
            for change in step.changes
            if change.id == fresh
            for key in (keys if change.kind == "add" else {*change.before, *change.after})
        }
        for step in (maker, *setters_of(replay, self._id)):
            number = replay.steps.index(step)
            own = [k for k in keys if last.get(k, 0) <= number and (step.call, k) not in tried]
            if "vgd" in own and step.code and self._would_write_raw_settings(step):
                own.remove("vgd")  # `append` writes them as arguments of `configure`
            if own and step.code and step.call.method != "move":
                return step, own
        return None

    def _would_write_raw_settings(self, step: Step) -> bool:
        """Return whether a call that takes fields would get step settings as a new ``vgd={…}``."""
        replay, entry = self._editor.replay, self._editor.target[self._id]
        if step.call.method == "update" or signature_of_step(replay, step) is not None:
            return False
        if signature_for(replay, entry["type"]) is None:  # a subflow instance has no parameters
            return False
        return bool(stored_step_settings(entry)) and "vgd" not in written_arguments(replay, step)

    def append(self) -> None:
        """Add a statement that changes the fields."""
        editor, id = self._editor, self._id

        def add(method: str, arguments: str = "") -> bool:
            def code(text: CellText, scope: Mapping[str, Any]) -> str:
                node, tag = editor.name(id, 0, scope), text.tag(call)
                if arguments:
                    return f"{editor.draft.variable}.update{tag}({node}.id, {arguments})"
                parameters = "parameters={}" if is_tab and method != "set" else ""
                return f"{node}.{method}{tag}({parameters})"

            call, keys = Call(method), self.differences()
            fresh = editor.replay.fresh[id]
            after = [s for s in editor.replay.steps if any(c.id == fresh for c in s.changes)]
            if arguments:
                return editor.append(code, after, keys.values())
            return editor.all(
                lambda: editor.append(code, after, may_cause=("field",) if is_tab else ()),
                lambda: self._edit(call, list(keys)),
            )

        is_tab = editor.target[id]["type"] == "tab"
        if not (add("configure") or add("set")):
            entry, keys = (
                written_fields(editor.replay.to_fresh(editor.target[id])),
                self.differences(),
            )
            gone = [key for key in keys if key not in entry]
            fields = literal({key: entry[key] for key in keys if key in entry})
            add("update", f"{fields}, remove={literal(gone)}" if gone else fields)

    def _step(self, call: Call) -> Step:
        return next(step for step in self._editor.replay.steps if step.call is call)

    def _edit(self, call: Call, keys: Collection[str]) -> bool:
        """Change the arguments of a call so that it sets some fields as the target has them."""
        editor, step = self._editor, self._step(call)
        fixes = [each for key, each in self.differences().items() if key in keys]
        if not fixes:
            return True
        if call.method == "update":
            return drop_call(editor, step, may_cause=("field",))  # `append` writes it anew
        if step.node != self._id:
            return self._edit_descriptions(fixes)
        if isinstance(step.code, ast.BinOp) and not written_arguments(
            editor.replay, step
        ).keys() >= {*keys}:
            return self._edit_operand(step, keys)
        if step.call.type and (method := self._other_method(step, keys)):
            return self._edit_method(step, method, keys, fixes)
        signature = signature_of_step(editor.replay, step)
        try:
            changes = (
                self._parameters(step, signature, keys) if signature else self._fields(step, keys)
            )
        except EVALUATION_ERRORS:
            return False
        if changes is None:
            return False
        if self._step(call) is not step:  # other statements have changed to prepare for it
            return self._edit(call, keys)
        edits = self._argument_edits(step, changes)
        if edits is None:
            return self._edit(call, keys)
        if not edits:
            return drop_call(editor, step, fixes, WIRES)
        return editor.edit(step.statement, [*edits, *self._unpacking(step)], fixes, WIRES)

    def _other_method(self, step: Step, keys: Collection[str]) -> str:
        """Return the method that a call needs if its node enters or leaves a variant's mode."""
        registry, entry = self._editor.draft.registry, self._target_entry(step, keys)
        variant = variant_for(registry, entry)
        if variant == variant_for(registry, self._target_entry(step, ())):
            return ""
        return variant or method_of_type(registry, entry["type"]) or ""

    def _edit_method(
        self, step: Step, method: str, keys: Collection[str], fixes: Collection[Difference]
    ) -> bool:
        """Call another method of the same type. Arguments for the same fields keep their code."""
        assert isinstance(step.code, ast.Call), "a node method is called"
        editor, replay, text = self._editor, self._editor.replay, step.statement.text
        entry = self._target_entry(step, keys)
        signature = signature_for(replay, entry["type"], method)
        arguments = arguments_for(editor, entry, method=method)
        if signature is None or arguments is None:
            return False
        name = partial(editor.name, scope=step.statement.scope)
        pieces = code_of(editor, signature, arguments, name, by_position=False)
        changes: Changes = []
        for old_name, written in written_arguments(replay, step).items():
            if old_name in ("id", "at", "tab"):
                continue
            fields = keys_of(replay, step, old_name)
            successors = [old_name]
            successors += [n for n, p in signature.parameters.items() if fields & {*p.keys}]
            changes.append((written, [code for each, code in pieces if each in successors]))
            pieces = [(each, code) for each, code in pieces if each not in successors]
        changes += [([], [code]) for _, code in pieces]
        edits = self._argument_edits(step, changes)
        if edits is None:
            return self._edit(step.call, keys)
        call = replace(editor.draft.edited.get(step.call, step.call), method=method)
        start, end = text.after(receiver_of(step.code)), text.after(step.code.func) + 1
        renaming = Edit(start, end, f".{method}{text.tag(call)}(")
        return editor.edit(step.statement, [renaming, *edits], fixes, WIRES)

    def _argument_edits(self, step: Step, changes: Changes) -> list[Edit] | None:
        """Return a call's edits: [] if a setter ends up empty, None if a variable was set."""
        replay, text = self._editor.replay, step.statement.text
        values = Values(variables.known_values(replay, step))
        outer = step.code.right if isinstance(step.code, ast.BinOp) else step.code
        signature = signature_for(replay, self._editor.target[self._id]["type"], step.call.method)
        order = list(signature.parameters) if signature and step.call.type else []
        calls: dict[Any, Arguments] = {}
        for written, pieces in changes:
            code: Any = text.parents[written[0]] if written else outer
            if code not in calls:
                names = partial(variables.variables_in, replay, step)
                calls[code] = Arguments(text, code, values, names, order)
            calls[code].set(written, pieces)
        for loss in (loss for each in calls.values() for loss in each.losses):
            if variables.resolve(self._editor, step, loss):
                return None
        if step.call.method in SETTERS and not any(calls.values()) and calls:
            return []
        return [each.edit() for each in calls.values()] or [Edit(0, 0)]

    def _target_entry(self, step: Step, keys: Collection[str]) -> Entry:
        """Return the entry after a step, with live IDs and the target's values for ``keys``."""
        target, entry = self._editor.target[self._id], self._editor.replay.to_live(step.after or {})
        rest = {key: value for key, value in entry.items() if key not in keys}
        return rest | {key: target[key] for key in keys if key in target}

    def _fields(self, step: Step, keys: Collection[str]) -> Changes | None:
        """Return the changes of a call whose keywords are fields, or of a tab's parameters."""
        written = written_arguments(self._editor.replay, step)
        target_fields = written_fields(self._editor.replay.to_fresh(self._target_entry(step, keys)))
        before = step.before or {}
        if step.call.method == "configure":
            rows = [row for row in target_fields["env"] if row not in (before.get("env") or ())]
            values = {row["name"]: python_value(row["value"], row["type"]) for row in rows}
            code = self._editor.qualified(f"parameters={literal(values)}")
            return [(written["parameters"], [code] if values else [])]
        changes: Changes = []
        for key in keys:
            is_needed = key in target_fields and not same(
                target_fields[key], before.get(key, MISSING)
            )
            changes.append(
                (written.get(key, []), keyword_code({key: target_fields[key]} if is_needed else {}))
            )
        return changes

    def _parameters(
        self, step: Step, signature: Signature, keys: Collection[str]
    ) -> Changes | None:
        """Return the changes of a node method or of ``configure``."""
        replay = self._editor.replay
        written, wanted = written_arguments(replay, step), self._target_entry(step, keys)
        sets = partial(keys_of, replay, step)
        old, new = (self._in_style(step, each) for each in (self._target_entry(step, ()), wanted))
        if old is None or new is None:
            return None
        if "z" in keys and step.call.type and not signature.cls.spec.config:
            tab = replay.fresh[wanted["z"]]
            new |= {} if tab == first_tab(replay.flow) else {"tab": tab}
        names = {name for name in (*old, *new) if _differs(old, new, name)}
        names |= {name for name in (*written, *new) if sets(name) & {*keys}}
        shared = {key for name in names for key in sets(name)}
        names |= {name for name in (*written, *new) if sets(name) & shared}
        if "code" in names:  # a function has also provided the name
            names |= new.keys() - written.keys()
        if step.before is not None:  # `configure` needs only what differs from before
            before = self._in_style(step, replay.to_live(step.before)) or {}
            new = {n: new.get(n) for n in names if _differs(before, new, n)}
            new = {n: v for n, v in new.items() if v is not None or n in signature.parameters}
        new = {name: value for name, value in new.items() if name in names}
        if self._prepare(step, new, [each for name in names for each in written.get(name, ())]):
            return []
        return self._pieces(step, signature, {name: new.get(name, MISSING) for name in names})

    def _in_style(self, step: Step, entry: Entry) -> dict[str, Any] | None:
        """Return an entry's arguments, keeping the parameters and strings of the existing call."""
        editor, replay = self._editor, self._editor.replay
        written, sets = written_arguments(replay, step), partial(keys_of, replay, step)
        signature, method = signature_of_step(replay, step), step.call.method
        usual = arguments_for(editor, entry, method=method)
        if usual is None or signature is None:
            return None
        taken = {key for name in written for key in sets(name)}
        if others := [name for name in usual if name not in written and sets(name) & taken]:
            own = arguments_for(editor, entry, others, method)
            is_as_short = own and own.get("raw") == usual.get("raw")
            if own and is_as_short and _count_raw_rows(own) <= _count_raw_rows(usual):
                usual = own
        values = Values(variables.known_values(replay, step))
        for name, (first, *_) in written.items():
            parameter = signature.parameters.get(name)
            if parameter is None or parameter.kind or parameter.refers_to:
                continue
            with suppress(*EVALUATION_ERRORS):
                key, value = parameter.keys[0], values.of(value_of(first))
                if (
                    name in usual
                    and isinstance(value, str)
                    and parameter.write(value) == {key: value}
                ):
                    usual[name] = entry[key]
                elif isinstance(value, list) and isinstance(usual.get(name), Expression):
                    usual[name] = [usual[name]]
                elif name not in usual and variables.variables_in(replay, step, first):
                    candidate = usual | {name: parameter.read(entry)}  # a default that it must name
                    if signature.stored(candidate) == signature.stored(usual):
                        usual = candidate
        return usual

    def _prepare(self, step: Step, new: Mapping[str, Any], old: Sequence[Argument]) -> bool:
        """Give variables to the nodes in changing arguments; return whether the code changed."""
        editor, replay = self._editor, self._editor.replay
        marks = [mark for each in old for mark in step.statement.text.marks_in(each)]
        for inner in (each for each in replay.steps[::-1] if each.call in marks):
            editor.expose(inner.node)
        for reference in references_in(new):
            editor.expose(reference.id)
            if step.before is None:
                editor.order(reference.id, self._id)
        return editor.replay is not replay

    def _pieces(self, step: Step, signature: Signature, new: Mapping[str, Any]) -> Changes:
        editor, written = self._editor, written_arguments(self._editor.replay, step)
        name = partial(editor.name, scope=step.statement.scope)
        by_position = [
            n for n in signature.positional if isinstance(written.get(n, [0])[0], ast.expr)
        ]
        star, changes = signature.variadic("*"), list[Any]()
        for each in dict.fromkeys(n for n in (*signature.parameters, *new) if n in new):
            old, value = written.get(each, []), new[each]
            is_star = star and each == star.name and isinstance(value, list)
            if is_star and len(old) == 1 and self._is_list(step, old[0]):
                prefix = "*" if isinstance(old[0], ast.Starred) else _keyword(old[0])
                changes.append((old, [editor.qualified(prefix + literal(value))]))
                continue
            override = {} if value is MISSING else {each: value}
            pieces = [
                code for _, code in code_of(editor, signature, override, name, by_position=False)
            ]
            is_next = not old and pieces and signature.positional[len(by_position) :][:1] == (each,)
            by_position += [each] if is_next and value is not None else []
            if each in by_position:
                later = by_position[by_position.index(each) + 1 :]
                is_last = all(name in new and new[name] is MISSING for name in later)
                is_last = is_last and not (star and star.name in written)
                pieces = [code.partition("=")[2] for code in pieces]
                if not pieces and not is_last:
                    pieces = ["None"]  # keeps the later arguments in their positions
            changes.append((old, pieces))
        return changes

    def _is_list(self, step: Step, argument: Argument) -> bool:
        """Return whether one argument has all items of a ``*`` parameter."""
        with suppress(*EVALUATION_ERRORS):
            values = Values(variables.known_values(self._editor.replay, step))
            return isinstance(argument, ast.keyword) or isinstance(
                values.of(value_of(argument)), list | tuple
            )
        return False

    def _unpacking(self, step: Step) -> list[Edit]:
        """Return the edit that gives ``a, b = node.switch(…)`` a variable for each new output."""
        editor, statement = self._editor, step.statement.code
        match statement:
            case ast.Assign(targets=[ast.Tuple(elts=targets) as all], value=step.code):
                old, new = step.after or {}, editor.target[self._id]
            case _:
                return []
        names = [step.statement.text.plain(each) for each in targets]
        count = len(new.get("wires") or ())
        if count == len(names):
            return []
        rules = [*zip(old.get("rules") or (), names, strict=False)]
        labels = [next((n for r, n in rules if r == rule), "") for rule in new.get("rules") or ()]
        if len(labels) != count or len({*labels} - {""}) < len([each for each in labels if each]):
            labels = [*names, *[""] * count][:count]
        spare = [name for name in names if name not in labels and editor.reads(name)]
        for index, name in enumerate(labels):
            labels[index] = name or (
                spare.pop(0) if spare else editor.new_variable(self._id, labels)
            )
        code = ", ".join(labels) if count > 1 else "".join(labels)
        return [step.statement.text.replacing(all, code)]

    def _edit_operand(self, step: Step, keys: Collection[str]) -> bool:
        """Turn ``>> function`` into ``>> flow.add(function)``, which can take fields."""
        assert isinstance(step.code, ast.BinOp)
        editor, text = self._editor, step.statement.text
        call = replace(editor.draft.edited.get(step.call, step.call), method="add")
        code = f"{editor.draft.variable}.add{text.tag(call)}({text.code(step.code.right)})"
        edit = text.replacing(step.code.right, code)
        return editor.edit(step.statement, [edit]) and self._edit(call, keys)

    def _edit_descriptions(self, fixes: Collection[Difference]) -> bool:
        """Change a config node in the arguments that describe it, such as ``broker="host"``."""
        editor, replay = self._editor, self._editor.replay
        entry = editor.target[self._id]
        signature, new = signature_for(replay, entry["type"]), arguments_for(editor, entry)
        if signature is None or new is None or references_in(new):
            return False
        is_short = tuple(new) == signature.positional[:1] and bool(new)
        code = editor.qualified(literal(next(iter(new.values())) if is_short else new or True))
        edits = []
        for step in (each for each in replay.steps if each.code and each.call.type and each.after):
            for name, (first, *_) in written_arguments(replay, step).items():
                values = [step.after.get(key) for key in keys_of(replay, step, name)]  # type: ignore[union-attr]  # it has one
                if values == [replay.fresh[self._id]] and value_of(first) not in replay.outputs:
                    own = self._argument_edits(step, [([first], [_keyword(first) + code])])
                    if own is None:
                        return True
                    edits += [(step.statement.cell, each) for each in own]
        return editor.accept(edited(editor.draft, edits), fixes)


def _count_raw_rows(arguments: Mapping[str, Any]) -> int:
    """Return how many rows are written as dicts instead of expressions."""
    lists = (value for value in arguments.values() if isinstance(value, list))
    return sum(isinstance(item, dict) for items in lists for item in items)


def _keyword(argument: Argument) -> str:
    return f"{argument.arg}=" if isinstance(argument, ast.keyword) else ""


def _differs(old: Mapping[str, Any], new: Mapping[str, Any], name: str) -> bool:
    def key(value: Any) -> str:
        return f"{value.id} {value.port}" if isinstance(value, OutputRef) else repr(value)

    before, after = (repr(map_items(each.get(name, MISSING), key)) for each in (old, new))
    return before != after
