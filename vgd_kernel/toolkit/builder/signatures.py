"""`Signature`: converts a node method's arguments to the fields of a flow entry, and back."""

import math
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from functools import lru_cache
from typing import Any, NoReturn

from pydantic import ValidationError
from pydantic_core import PydanticSerializationError, to_jsonable_python

from vgd_kernel.feature import feature_of, parts_of
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import CHANGE_FIELD, FlowError, NodeConfigError, Problem, rejection
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.toolkit.builder import core_sugar
from vgd_kernel.toolkit.builder.names import (
    SUFFIX,
    did_you_mean,
    nearest,
    snake_case,
    type_of_variant,
)
from vgd_kernel.toolkit.builder.parameters import (
    ANNOTATIONS,
    Fields,
    Parameter,
    Sugar,
    Variant,
    derived_parameters,
    hints_of,
    plain,
)
from vgd_kernel.toolkit.builder.step_parameters import (
    STEP_PARAMETERS,
    effective_settings,
    split_step_settings,
    step_names,
    with_step_settings,
)
from vgd_kernel.toolkit.builder.symbols import (
    Expression,
    NodeArgumentError,
    NodeId,
    as_list,
    is_keyword_argument,
    literal,
    refuse_polars_expression,
)

OPTIONS = {
    "id": ("str", "The node ID. By default, it is derived from the name or type."),
    "at": ("tuple[float, float]", "The position on the canvas, in pixels."),
    "tab": ("NodeRef | str", "The tab. Defaults to the upstream node's tab, or the first tab."),
    "raw": ("Mapping[str, Any]", "Fields to store unchanged, named as in the flow file."),
    "omit": ("Sequence[str]", "Fields to omit from the flow file."),
}
"""Annotation and help of the parameters that every method has besides those of its type."""

PLACE = ("id", "type", "z", "x", "y", "wires", VERSION)
"""The keys of an entry that identify, position and wire it, and its version."""

_UNREADABLE = (FlowError, AttributeError, LookupError, OverflowError, TypeError, ValueError)


class Signature:
    """The parameters of the method that adds nodes of one type.

    Attributes:
        method: Its name, for messages.
        parameters: By name: the positional ones, then hand-written ones, then the others.
        positional: Names of those that may be passed by position.
        defaults: The fields of a node that is given no argument.
        example: A call, or an empty string.
        data_name: See `Sugar.data_name`.
        carry_classes: See `Sugar.carry_classes`.
        check_call: See `Sugar.check_call`.
        step_names: The names of the `STEP_PARAMETERS` by key; empty if the type has no input.
        doc: Its help: the docstring of the type, or the summary of a variant.
        mode: The fields that a variant fixes; empty for the type's own method.
        variants: The signatures of `Sugar.variants`, by method name.
    """

    def __init__(self, cls: type[Node], sugar: Sugar) -> None:
        self.cls, self.example, self._finish = cls, sugar.example, sugar.finish
        self.method = snake_case(cls.spec.label or cls.spec.type)
        self.data_name, self._tidy_rows = sugar.data_name, sugar.tidy_rows
        self.carry_classes = sugar.carry_classes
        self.check_call = sugar.check_call
        self._required_with_name = sugar.required_with_name
        self._default_modes, self._interpret = sugar.default_modes, sugar.interpret
        self._merge_positional, self._modernize = sugar.merge_positional, sugar.modernize
        derived: dict[str, Parameter] = {}
        for each in derived_parameters(cls, sugar):
            while each.name in (*derived, *OPTIONS, "self"):
                each = replace(each, name=f"{each.name}_")
            derived[each.name] = each
        written = {
            each.name: each if each.help else replace(each, help=derived[each.name].help)
            for each in sugar.parameters
        }
        every = {**written, **derived, **written}
        own_keys = {key for each in every.values() for key in each.keys}
        takes_any_keyword = any(
            each.kind == "**" and each.annotation != "Column" for each in every.values()
        )
        if not takes_any_keyword:
            every |= {
                each.name: each
                for each in ANNOTATIONS
                if each.name not in every and own_keys.isdisjoint(each.keys)
            }
        self.step_names: dict[str, str] = {}
        if cls.spec.inputs:
            needs_prefix = takes_any_keyword and not sugar.reserves_step_names
            self.step_names = step_names(every, takes_any_keyword=needs_prefix)
        for key, name in self.step_names.items():
            every[name] = replace(STEP_PARAMETERS[key], name=name)
        if sugar.positional is not None:
            self.positional = sugar.positional
        else:
            names = {key: each.name for each in derived.values() for key in each.keys[:1]}
            self.positional = tuple(names[key] for key in _positional_fields(cls, derived.values()))
        order = [*self.positional, *(name for name in every if name != "name"), "name"]
        self.parameters = {name: every[name] for name in order if name in every}
        fields = {info.alias or name: (name, info) for name, info in cls.model_fields.items()}
        self.defaults = {
            key: to_jsonable_python(info.get_default(call_default_factory=True), fallback=str)
            for key, (_, info) in fields.items()
            if not info.is_required()
        }
        self._conditions = {
            key: hints_of(cls, name).get("when", {}) for key, (name, _) in fields.items()
        }
        self.doc = cls.__doc__ or ""
        self.mode: Fields = {}
        self.variants = {name: self._variant(name, each) for name, each in sugar.variants.items()}

    def _variant(self, method: str, variant: Variant) -> Signature:
        of_other_modes = [
            key
            for key, conditions in self._conditions.items()
            if any(variant.mode[k] not in conditions[k] for k in conditions.keys() & variant.mode)
        ]
        sugar = replace(variant.sugar, hidden=(*variant.mode, *of_other_modes))
        signature = Signature(self.cls, sugar)
        signature.method, signature.doc, signature.mode = method, variant.summary, variant.mode
        signature.defaults |= {**variant.defaults, **variant.mode}
        return signature

    def variadic(self, kind: str) -> Parameter | None:
        """Return the parameter that is declared with ``*`` or ``**``."""
        return next((each for each in self.parameters.values() if each.kind == kind), None)

    def default(self, parameter: Parameter) -> Any:
        """Return the default of a parameter as a Python value; None if it has none to show."""
        try:
            value = parameter.read(self.defaults)
        except _UNREADABLE:
            return None
        field = self.cls.model_fields.get(parameter.name)
        if field and isinstance(field.default, timedelta):
            return field.default
        is_shown = not isinstance(value, list | dict) and "expr.typed(" not in repr(value)
        is_empty_number = isinstance(value, str) and not value and "float" in parameter.annotation
        return value if is_shown and not is_empty_number else None

    # From arguments to fields

    def bind(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any]:
        """Return the arguments of a call by parameter; None stands for no argument.

        Raises:
            NodeArgumentError: There is no parameter for one; names the nearest matches.
        """
        for value in (*args, *kwargs.values()):
            refuse_polars_expression(value)
        merged = self._merge_positional(args)
        bound = merged or dict(zip(self.positional, args, strict=False))
        rest = () if merged else args[len(bound) :]
        star, keywords = self.variadic("*"), self.variadic("**")
        if rest and star is None:
            self._too_many(rest[0])
        if rest and star and star.refers_to == "senders":
            bound[star.name] = list(rest)  # a DataFrame is one item, although it is iterable
        elif rest and star:
            bound[star.name] = [item for each in rest for item in as_list(each)]
        for name, value in kwargs.items():
            parameter = self.parameters.get(name)
            is_known = _has_keyword(parameter) if parameter else name in OPTIONS
            takes_expressions = parameter and (parameter.kind or "Column" in parameter.annotation)
            if keywords and isinstance(value, Expression) and not takes_expressions:
                is_known = False  # add_column(name=col("a")) is about a column called "name"
            if not is_known:
                if keywords is None:
                    self._unknown(name)
                if name in bound.setdefault(keywords.name, {}):
                    raise NodeArgumentError(f"{self.method}() got two values for {name}.")
                bound[keywords.name][name] = value
            elif name in bound:
                raise NodeArgumentError(f"{self.method}() got two values for {name}.")
            else:
                bound[name] = as_list(value) if parameter and parameter.kind else value
        return {
            name: value
            for name, value in bound.items()
            if value is not None or (name in self.parameters and _takes_none(self.parameters[name]))
        }

    def _too_many(self, value: Any) -> NoReturn:
        allowed = ", ".join(self.positional)
        advice = "Pass the others by keyword."
        if self.method == "sort":
            advice = "It sorts lists and message sequences. Use sort_rows() for tables."
        elif isinstance(value, NodeId):
            advice = f"To wire several nodes to it, write flow.gather(a, b).{self.method}()."
        elif isinstance(value, Expression):
            advice = "Use switch() to route messages by a condition, or filter_rows() for tables."
        takes = f"only {allowed} by position" if allowed else "no positional arguments"
        raise NodeArgumentError(f"{self.method}() takes {takes}. {advice}")

    def _unknown(self, name: str) -> NoReturn:
        own = {each: each for each in (*self.parameters, *OPTIONS)}
        stored = {
            snake_case(key): each.name for each in self.parameters.values() for key in each.keys
        }
        known = {"x": "at", "y": "at"} | stored | own
        exact = known.get(snake_case(name))
        advice = did_you_mean([exact] if exact else nearest(snake_case(name), known))
        advice = advice or f"Its parameters are {', '.join(self.parameters)}."
        if self.example and not advice.endswith("?"):
            advice += f" Example: {self.example}"
        raise NodeArgumentError(f'{self.method}() has no parameter "{name}". {advice}')

    def fields(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Return the fields that bound arguments set, and those that they imply.

        Raises:
            NodeArgumentError: A value does not fit, contradicts another, or would have no effect.
        """
        arguments = self._interpret(arguments)
        fields: dict[str, Any] = {}
        owners: dict[str, str] = {}
        implied: dict[str, Any] = {}
        for name, parameter in self.parameters.items():
            if name not in arguments or name in self.step_names.values():
                continue
            for key, value in self._write(parameter, arguments[name]).items():
                if key == "credentials":
                    value = {**fields.get(key, {}), **value}
                elif key in fields and not same(fields[key], value):
                    raise NodeArgumentError(
                        f"{self.method}() takes either {owners[key]} or {name}, not both."
                    )
                fields[key], owners[key] = value, name
            implied |= parameter.implies
        fields = implied | fields
        fields |= self._required_modes(fields, owners)
        return self._finish(fields) if self._finish else fields

    def _step_settings(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Return the step settings that bound arguments set, by their keys under ``vgd``."""
        settings: dict[str, Any] = {}
        for name in self.step_names.values():
            if name in arguments:
                settings |= self._write(self.parameters[name], arguments[name])["vgd"]
        if "retryDelay" in settings and "retries" not in settings:
            retries, delay = self.step_names["retries"], self.step_names["retryDelay"]
            raise NodeArgumentError(
                f"In {self.method}(), {delay} has no effect without {retries}. Set that, or remove "
                f"{delay}."
            )
        return effective_settings(settings, self.cls)

    def _write(self, parameter: Parameter, value: Any) -> Fields:
        try:
            return parameter.write(value)
        except ValidationError as error:
            reason = rejection(error.errors()[0])
        except (TypeError, ValueError) as error:
            reason = str(error).strip()
        raise NodeArgumentError(f"Invalid {parameter.name} in {self.method}(): {reason}")

    def _required_modes(self, fields: Fields, owners: Mapping[str, str]) -> dict[str, Any]:
        """Return the values that other fields need for the arguments to have an effect.

        The form shows some fields only in certain modes. Where one mode is possible it is chosen.
        """
        modes: dict[str, Any] = {}
        allowed: dict[str, list[Any]] = {}
        pending = [(key, name) for key, name in owners.items() if not _is_unset(fields[key])]
        for key, name in pending:
            for other, values in self._conditions.get(key, {}).items():
                allowed[other] = [each for each in allowed.get(other, values) if each in values]
                current = {**self.defaults, **modes, **fields}.get(other)
                if current in allowed[other]:
                    continue
                if other in fields or len(allowed[other]) != 1:
                    self._no_effect(name, other, values)
                modes[other] = allowed[other][0]
                pending.append((other, name))
        return modes

    def _no_effect(self, name: str, key: str, values: Sequence[Any]) -> NoReturn:
        mode = next((each for each in self.parameters.values() if each.keys == (key,)), None)
        options = " or ".join(literal(mode.read({key: v}) if mode else v) for v in values)
        raise NodeArgumentError(
            f"In {self.method}(), {name} has no effect unless {mode.name if mode else key} is "
            f"{options}. Set that, or remove {name}."
        )

    def stored(self, arguments: Mapping[str, Any]) -> Entry:
        """Return the complete and validated fields of a node, without its type and default place.

        Raises:
            NodeArgumentError: See `fields`.
            NodeConfigError: The node type refuses a value.
        """
        raw = plain(arguments.get("raw", {}))
        fields = self.fields(arguments) | raw
        fields = {**self._default_modes(fields), **fields}
        for key, reason in self._required_with_name.items():
            if arguments.get("name") and key not in fields and not raw:
                raise NodeArgumentError(f"In {self.method}(), {reason}")
        try:  # without the defaults, the type would take it for an entry of an old version
            complete = self.cls.parse(
                {"id": self.cls.spec.type, **self.defaults, **fields}
            ).to_raw()
        except NodeConfigError as error:
            raise NodeConfigError(tuple(map(self._in_call, error.problems))) from None
        except PydanticSerializationError as error:
            raise NodeArgumentError(
                f"{self.method}() got a value that cannot be stored in a flow: {error}."
            ) from None
        entry = complete | {
            key: value for key, value in fields.items() if key not in complete or _is_rows(value)
        }
        left_out = ("type", VERSION, *as_list(arguments.get("omit", ())))
        entry = with_step_settings(entry | raw, self._step_settings(arguments))
        return {key: value for key, value in entry.items() if key not in left_out}

    def _in_call(self, problem: Problem) -> Problem:
        """Return a problem with advice about the call, instead of the form or the flow file."""
        if problem.action != CHANGE_FIELD:
            return problem
        key = problem.field.partition(".")[0]
        names = (f"the {name} argument" for name, p in self.parameters.items() if key in p.keys)
        action = f"Change {next(names, 'the arguments')} of {self.method}()."
        if problem.value_type == "function":
            action = "To run a Python function, pass it to python()."
        is_whole_entry = key == "config" and problem.value_type == "dict"
        seen = "Got an invalid argument" if is_whole_entry else problem.seen
        return replace(problem, seen=seen, action=action)

    def changed(self, entry: Fields, updates: Mapping[str, Any], *, reset: Iterable[str]) -> Entry:
        """Return the fields of an entry that change when bound arguments replace its own.

        Args:
            reset: Parameters that get their defaults unless they are given.

        Raises:
            FlowError: See `stored`.
        """
        star, keywords = self.variadic("*"), self.variadic("**")
        if star and not _has_keyword(star):
            reset = [name for name in reset if name != star.name]
        named = [self.parameters[name] for name in (*updates, *reset) if name in self.parameters]
        current = self.arguments(entry) or {}
        if star and keywords and star.keys == keywords.keys:  # they fill one list together
            if star in named:
                named.append(keywords)
            elif keywords.name in updates:
                if current.get("raw", {}).keys() & set(star.keys):
                    raise NodeArgumentError(
                        f"The {star.name} of this node cannot be changed by keyword. Pass all of "
                        "them by position."
                    )
                updates = {
                    **updates,
                    keywords.name: current.get(keywords.name, {}) | updates[keywords.name],
                }
        elif keywords and keywords.refers_to == "senders" and keywords.name in updates:
            items = current.get(keywords.name, {}).items()
            wired = {key: item for key, item in items if isinstance(item, NodeId)}  # the wires stay
            updates = {**updates, keywords.name: wired | updates[keywords.name]}
        names, keys = {each.name for each in named}, {key for each in named for key in each.keys}
        retries = self.step_names.get("retries")
        if retries in names and retries not in updates:  # the delay is reset with it
            names.add(self.step_names["retryDelay"])
        unchanged = {name: value for name, value in current.items() if name not in (*names, "omit")}
        raw = {key: value for key, value in current.get("raw", {}).items() if key not in keys}
        stored = self.stored({**unchanged, **updates, "raw": raw | dict(updates.get("raw", {}))})
        absent = {key: value for key, value in self.cls.absent.items() if key in keys}
        before = {**self.defaults, **absent, **entry}
        for key in (
            each.keys[0] for each in named if each in ANNOTATIONS and each.keys[0] in entry
        ):
            stored.setdefault(key, type(entry[key])())  # None resets it
        if "vgd" in entry and not names.isdisjoint(self.step_names.values()):
            stored.setdefault("vgd", {})  # its last setting was reset
        return {
            key: value
            for key, value in stored.items()
            if key not in PLACE and not same(value, before.get(key, MISSING))
        }

    # From fields to arguments

    def arguments(self, entry: Fields, without: Iterable[str] = ()) -> dict[str, Any] | None:
        """Return the fewest arguments that give exactly the fields of an entry, except `PLACE`.

        What no parameter expresses is in ``raw`` and ``omit``. None if the type refuses the entry.

        Args:
            without: Parameters that must not be used.
        """
        settings: dict[str, Any] = {}
        if self.step_names:
            entry, settings = split_step_settings(entry, self.cls)
        arguments = self._field_arguments(entry, without)
        if arguments is None:
            return None
        return arguments | {self.step_names[key]: value for key, value in settings.items()}

    def _candidate_arguments(self, present: Fields, without: Iterable[str]) -> dict[str, Any]:
        """Return the argument that each parameter reads from a node's fields, if it has one."""
        candidates = {}
        for name, parameter in self.parameters.items():
            if name in self.step_names.values():
                continue
            try:
                value = parameter.read(present)
            except _UNREADABLE:
                continue
            is_given = bool(value) if parameter.kind == "**" else value is not None
            if is_given and parameter.kind == "**" and self.bind((), value).keys() != {name}:
                continue  # one of the keywords would be taken for another parameter
            if name not in without and (is_given or (value is None and _takes_none(parameter))):
                candidates[name] = value
        return candidates

    def _field_arguments(self, entry: Fields, without: Iterable[str]) -> dict[str, Any] | None:
        target = {key: value for key, value in entry.items() if key not in PLACE}
        present = self.defaults | target
        changed = {k for k, v in target.items() if not same(v, self.defaults.get(k, MISSING))}
        if "name" in changed:
            changed |= self._required_with_name.keys() & target.keys()
        # Generated code names such a mode, so that it stays when another argument is edited.
        changed |= self._default_modes(present).keys()
        candidates = self._candidate_arguments(present, without)

        def distance(arguments: Mapping[str, Any]) -> float:
            """Count the fields that the arguments leave wrong; they must set none wrong."""
            try:
                fields = self.fields(arguments)
            except _UNREADABLE:
                return math.inf
            if not all(same(value, present.get(key, MISSING)) for key, value in fields.items()):
                return math.inf
            return len(changed - fields.keys())

        # Some parameters fill one field together, and some only count beside another one.
        together = [name for name, each in self.parameters.items() if each.kind or not each.keys]
        together = [name for name in together if candidates.get(name)]
        groups = [together, *([name] for name in candidates)] * 2
        arguments: dict[str, Any] = {}
        best = distance(arguments)
        for group in groups:
            more = arguments | {name: candidates[name] for name in group}
            if best and len(more) > len(arguments) and (score := distance(more)) < best:
                arguments, best = more, score
        for name in reversed([*arguments]):
            fewer = {key: value for key, value in arguments.items() if key != name}
            if distance(fewer) <= best:
                arguments = fewer
        arguments = {name: arguments[name] for name in self.parameters if name in arguments}
        if rest := changed - self.fields(arguments).keys():  # the others may be invalid without it
            arguments["raw"] = {key: value for key, value in target.items() if key in rest}
        return self._completed(arguments, target)

    def simplified(self, entry: Entry, built: Fields) -> Entry:
        """Return an equivalent entry that a call can build without ``raw`` or ``omit``.

        Missing fields get their defaults, and so do those that have no effect in the node's mode.
        Rows get the keys that their parameter writes, and formulas and numbers get its spelling.

        Args:
            entry: A node as a form has made it.
            built: The same node as existing code gives it, whose other fields need no new code.
        """
        is_new = not built
        changed = {k for k, v in entry.items() if not same(v, built.get(k, self.defaults.get(k)))}
        missing = [key for key in self.defaults if key not in entry and (is_new or key in built)]
        entry = self._with_missing(entry, missing)
        if changed & (self.defaults.keys() - {"name"}):
            with suppress(*_UNREADABLE):
                entry = entry | dict(self._modernize(self.defaults | self.cls._completed(entry)))
        for each in self.parameters.values():
            if each.respell and each.keys[0] in changed and isinstance(entry[each.keys[0]], str):
                entry = entry | {each.keys[0]: each.respell(entry[each.keys[0]])}
        entry = entry | {k: v for k, v in _with_plain_numbers(entry).items() if k in changed}
        for key in (key for key in changed if entry[key] and _is_rows(entry[key])):
            old_rows = built[key] if _is_rows(built.get(key)) else ()
            rows = [row if row in old_rows else _with_plain_numbers(row) for row in entry[key]]
            entry = self._with_tidy_rows(entry | {key: rows}, key, is_new=is_new)
            entry = self._with_written_rows(entry, key)

        return self._with_inactive_reset(entry, built)

    def _with_inactive_reset(self, entry: Entry, built: Fields) -> Entry:
        """Reset the fields without effect in the node's mode, if they would need ``raw``."""
        present = self.defaults | entry
        inactive = {
            key: self.defaults[key]
            for key, conditions in self._conditions.items()
            if not same(entry.get(key), self.defaults.get(key)) and key in self.defaults
            if any(present.get(mode) not in values for mode, values in conditions.items())
        }
        if inactive:
            versions = (entry, built, entry | inactive)
            new, old, reset = ((self.arguments(each) or {}).get("raw", {}) for each in versions)
            if new.keys() - old.keys() - reset.keys():
                entry = entry | {k: v for k, v in inactive.items() if k not in old}
        return entry

    def _with_missing(self, entry: Entry, keys: Sequence[str]) -> Entry:
        """Fill in fields. Those of an entry from an old version may not have today's defaults."""
        if complete := self._if_equivalent(entry, {key: self.defaults[key] for key in keys}):
            return complete
        with suppress(FlowError):
            meant = self.defaults | self.cls.load(entry).to_raw()
            fields = {key: meant[key] for key in keys}
            self.cls.parse(entry | fields)
            return self._if_equivalent(entry, fields) or entry
        return entry

    def _with_tidy_rows(self, entry: Entry, key: str, *, is_new: bool) -> Entry:
        if self._tidy_rows is None or key not in self.cls.model_fields:
            return entry
        with suppress(*_UNREADABLE):
            node = self.cls.parse(entry)
            pairs = zip(entry[key], node.to_raw()[key], strict=True)
            # Unknown keys must stay. A known one without a value is not stored either.
            unknown = (row[name] for row, full in pairs for name in row.keys() - full.keys())
            if all(value is None for value in unknown):
                return entry | {key: self._tidy_rows(node, key, is_new)}
        return entry

    def _with_written_rows(self, entry: Entry, key: str) -> Entry:
        for parameter in (each for each in self.parameters.values() if key in each.keys):
            with suppress(*_UNREADABLE):
                node = self.cls.parse(entry)
                complete = node.to_raw()
                pairs = zip(entry[key], complete[key], strict=True)
                value = parameter.read(complete)
                has_expressions = any(isinstance(each, Expression) for each in as_list(value))
                if not has_expressions and value == complete[key]:  # dicts need no defaults
                    own = node.model_dump(mode="json", by_alias=True, exclude_defaults=True)
                    firsts = (dict([*row.items()][:1]) for row in value)
                    value = [a | b for a, b in zip(firsts, own[key], strict=True)]
                rows = parameter.write(value)[key]
                is_known = all(row.keys() <= full.keys() for row, full in pairs)
                if is_known and (simpler := self._if_equivalent(entry, {key: rows})):
                    return simpler
        return entry

    def _if_equivalent(self, entry: Entry, fields: Fields) -> Entry | None:
        """Return the entry with these fields set, or None if that would change the node."""
        changed = {**entry, **fields}
        with suppress(FlowError):
            return changed if not fields or self.cls.load(entry) == self.cls.load(changed) else None
        return None

    def _completed(self, arguments: dict[str, Any], target: Fields) -> dict[str, Any] | None:
        for _ in range(3):  # a raw field may change what the type fills in for another one
            try:
                stored = self.stored(arguments)
            except _UNREADABLE:
                return None
            raw = {k: v for k, v in target.items() if not same(stored.get(k, MISSING), v)}
            omit = [key for key in stored if key not in target]
            if not raw and not omit:
                return arguments
            if raw:
                arguments["raw"] = arguments.get("raw", {}) | raw
            if omit:
                arguments["omit"] = [*arguments.get("omit", ()), *omit]
        return None

    def code(
        self, arguments: Mapping[str, Any], *, by_position: bool = True
    ) -> list[tuple[str, str]]:
        """Return bound arguments as code, each piece with the name of its parameter."""
        pieces: list[tuple[str, str]] = []
        if by_position:
            for name in self.positional:
                if name not in arguments:
                    break
                pieces.append((name, literal(arguments[name])))
        done = {name for name, _ in pieces}
        star, keywords = self.variadic("*"), self.variadic("**")
        if star and star.name in arguments:
            items = arguments[star.name]
            pieces += [(star.name, literal(item)) for item in items or [[]]]
            done.add(star.name)
        if keywords and keywords.name in arguments:
            for key, value in arguments[keywords.name].items():
                is_name = is_keyword_argument(key)
                piece = f"{key}={literal(value)}" if is_name else f"**{literal({key: value})}"
                pieces.append((keywords.name, piece))
            done.add(keywords.name)
        others = [name for name in (*self.parameters, *OPTIONS) if name in arguments.keys() - done]
        return pieces + [(name, f"{name}={literal(arguments[name])}") for name in others]


def _with_plain_numbers(fields: Fields) -> dict[str, Any]:
    """Return fields whose typed numbers have no zeros at the end, as in ``3.0`` and ``2.50``."""
    return {
        key: text.rstrip("0").rstrip(".")
        if "num" in (fields.get(f"{key}t"), fields.get(f"{key}Type"))
        and re.fullmatch(r"-?\d+\.\d+", text if isinstance(text, str) else "")
        else text
        for key, text in fields.items()
    }


def _is_rows(value: Any) -> bool:
    """Return whether a value is a list of rows; they are stored with the keys that they have."""
    return isinstance(value, list) and all(isinstance(item, dict) for item in value)


def _is_unset(value: Any) -> bool:
    return value is False or value is None or (isinstance(value, str | list) and not value)


def _has_keyword(parameter: Parameter) -> bool:
    """Return False for the variadic parameters whose name is an ordinary keyword of the user."""
    return parameter.kind != "**" and parameter.refers_to != "senders"


def _takes_none(parameter: Parameter) -> bool:
    return not parameter.kind and (
        parameter.annotation == "Any" or "| None" in parameter.annotation
    )


def _positional_fields(cls: type[Node], parameters: Iterable[Parameter]) -> Sequence[str]:
    """Return `NodeSpec.positional`, else the first of the type's own fields that is free text."""
    if cls.spec.positional:
        return cls.spec.positional
    inherited = {
        info.alias or name
        for base in cls.__bases__
        for name, info in getattr(base, "model_fields", {}).items()
    }
    own = [each for each in parameters if each.keys and each.keys[0] not in inherited]
    if builtin_type(cls):
        is_text = ("str", "StrPath", "str | Callable[..., Any]", "StrPath | Sequence[StrPath]")
        own = [each for each in own if each.annotation in is_text]
    return [each.keys[0] for each in own[:1]]


def _sugar(cls: type[Node]) -> Sugar:
    """Return the sugar of a built-in type, which is in the feature that has the type.

    A feature may give a function that returns it, in order to import less.
    """
    sugar: dict[str, Sugar | Callable[[], Sugar]] = dict(core_sugar.SUGAR)
    for module in parts_of({feature_of(cls.__module__)}, "sugar"):
        sugar |= module.SUGAR
    own = sugar.get(builtin_type(cls), Sugar())
    return own if isinstance(own, Sugar) else own()


@lru_cache(maxsize=1024)
def _own_signature(cls: type[Node]) -> Signature:
    return Signature(cls, _sugar(cls))


def signature_of(cls: type[Node], method: str = "") -> Signature:
    """Return the signature of a type's variant with this name, or else of its own method."""
    own = _own_signature(cls)
    return own.variants.get(method.removesuffix(SUFFIX), own)


def variant_for(registry: Registry, entry: Fields) -> str:
    """Return the name of the variant that generated code calls for an entry; empty for none."""
    cls = registry.get(entry["type"])
    variants = signature_of(cls).variants if cls else {}
    for method, variant in variants.items():
        is_in_mode = all(entry.get(key) == value for key, value in variant.mode.items())
        if is_in_mode and type_of_variant(registry, method):
            return method
    return ""
