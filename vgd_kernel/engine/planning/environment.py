"""Environment variables of nodes, resolved by node, group, tab or subflow, global and process.

A `Scope` is one level, and a lookup walks up until a level defines the name. Values are evaluated
lazily. Source: Node-RED, ``getSetting`` of ``Flow``, ``Group`` and ``Subflow``, and
``evaluateEnvProperties`` in ``flows/util.js``.
"""

import json
import logging
import operator
import re
from collections.abc import Iterable, Mapping
from datetime import datetime
from functools import partial
from typing import Any, cast

from vgd_kernel.engine.planning.address_variables import with_device_name
from vgd_kernel.model.context import Context
from vgd_kernel.model.document.expand import Expanded, environment_pairs
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.message import UNDEFINED, clone_value
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.security.literal_secrets import with_url_variables
from vgd_kernel.toolkit.security.redaction import conceal
from vgd_kernel.toolkit.values.typed_inputs import constant_input, with_exact_integer

logger = logging.getLogger(__name__)

_PARENT = "$parent."
_WHOLE = re.compile(r"\$\{([^}]+)\}\Z")
_PARTS = re.compile(r"\$\{([^}]+)\}")
_HAS_PARTS = re.compile(r"\$\{\S+\}")
_SUBSTITUTED = re.compile(r"\$(?:\{(\S+)\}|\((\S+)\))\Z")
_WRAPPED = (dict, list, bytes, datetime)


class Scope:
    """One level of the environment."""

    def __init__(
        self,
        settings: Mapping[str, Any],
        pairs: Iterable[Mapping[str, Any]],
        parent: Scope | None,
    ) -> None:
        """Define a level.

        Args:
            settings: Built-in variables, such as ``NR_FLOW_ID``.
            pairs: The user's variables, each with ``name``, ``type`` and ``value``.
            parent: The enclosing level; None at the top.
        """
        self._settings = settings
        self._pairs = {str(pair.get("name")): pair for pair in pairs}
        self._parent = parent
        self._values: dict[str, Any] = {}
        self._busy: set[str] = set()
        self._later: list[str] = []

    def get(self, name: str) -> Any:
        """Return a value, UNDEFINED when no level has it; containers are copies."""
        if name in self._settings:
            return self._settings[name]
        if name.startswith(_PARENT):
            name = name.removeprefix(_PARENT)
        elif name in self._later:
            return self._pairs[name].get("value")
        elif name in self._pairs and name not in self._busy:
            if name not in self._values:
                self._busy.add(name)
                self._values[name] = self._evaluate(name, self._pairs[name])
                self._busy.discard(name)
            return clone_value(self._values[name])
        return UNDEFINED if self._parent is None else self._parent.get(name)

    def names(self) -> Iterable[str]:
        """Return the names of this level and of those above it."""
        above = () if self._parent is None else self._parent.names()
        return {*self._settings, *self._pairs, *above}

    def _evaluate(self, name: str, pair: Mapping[str, Any]) -> Any:
        value, kind = pair.get("value"), pair.get("type", "str")
        try:
            match kind:
                case "env":
                    return self._reference(name, str(value))
                case "bool":
                    return value in ("true", True)
                case "cred":
                    conceal(str(value))
                    return UNDEFINED if value is None else value
                case "conf-type" if isinstance(value, str) and (reference := _WHOLE.match(value)):
                    return self.get(reference[1])
                case "json":
                    return json.loads(str(value))
                case "jsonata":
                    from vgd_kernel.toolkit.js.jsonata import compile_jsonata  # slow to import

                    return compile_jsonata(
                        str(value), cast("Context", _ParentScopes(self._parent))
                    )({})
            return constant_input(with_exact_integer(value, kind), str(kind))
        except (VgdError, ValueError) as error:
            logger.warning("Could not evaluate the environment variable %s: %s", name, error)
            return UNDEFINED

    def _reference(self, name: str, text: str) -> Any:
        """Resolve a variable of type ``env``.

        Node-RED resolves these in order, so a reference to a later one yields its unresolved
        string.
        """
        references = [key for key, pair in self._pairs.items() if pair.get("type") == "env"]
        before, self._later = self._later, references[references.index(name) :]
        try:
            if text != name and text in self._pairs:
                return self.get(text)  # as it is, also when it has no value
            return self.substitute(_PARENT + name if text == name else text)
        finally:
            self._later = before

    def substitute(self, text: str) -> Any:
        """Expand ``NAME``, ``${NAME}`` or ``text ${NAME} text``; an undefined name gives ''."""
        whole = _WHOLE.match(text)
        if whole or not _HAS_PARTS.search(text):
            value = self.get(whole[1] if whole else text)
            return "" if value is UNDEFINED else value

        def replace(match: re.Match[str]) -> str:
            value = self.get(match[1])
            if match[1] in self._pairs and (value is None or isinstance(value, _WRAPPED)):
                return "[object Object]"  # Node-RED wraps values that it must clone
            return "" if value is UNDEFINED else to_text(value)

        return _PARTS.sub(replace, text)


class _ParentScopes:
    """The context of a JSONata variable: the enclosing levels, and no context stores."""

    def __init__(self, parent: Scope | None) -> None:
        self._parent = parent

    def env(self, name: str) -> Any:
        return UNDEFINED if self._parent is None else self._parent.get(name)

    def context(self, scope: str) -> _ParentScopes:
        return self

    def get(self, path: str, store: str) -> Any:
        return UNDEFINED


class Environment:
    """The scopes of all nodes of a run.

    Attributes:
        process: The outermost level.
    """

    def __init__(
        self,
        flow: Expanded,
        process: Mapping[str, str],
        parameters: Mapping[str, Any] | None = None,
    ) -> None:
        self._flow = flow
        self._parameters = parameters or {}
        self.process = process
        shared = [
            pair
            for entry in flow.nodes.values()
            if entry["type"] == "global-config" and isinstance(entry.get("env"), list)
            for pair in environment_pairs(entry)
            if isinstance(pair, Mapping)
        ]
        self._top = Scope({}, shared, Scope(dict(process), (), None))
        self._scopes: dict[str, Scope] = {}

    def with_parameters(self, parameters: Mapping[str, Any]) -> Environment:
        """Return an environment in which every tab has some values, which are never evaluated."""
        return Environment(self._flow, self.process, parameters)

    def scope(self, entry: Entry) -> Scope:
        """Return the level that contains a node or group."""
        group = entry.get("g")
        if isinstance(group, str) and group in self._flow.groups:
            return self._group(self._flow.groups[group])
        return self._container(str(entry.get("z", "")))

    def get(self, entry: Entry, name: str) -> Any:
        """Return the value of a variable for a node; see `Scope.get`."""
        match name:
            case "NR_NODE_ID":
                return entry["id"]
            case "NR_NODE_NAME":
                return entry.get("name", UNDEFINED)
            case "NR_NODE_PATH":
                return self._path(entry)
        return self.scope(entry).get(name)

    def names(self, entry: Entry) -> Iterable[str]:
        return {"NR_NODE_ID", "NR_NODE_NAME", "NR_NODE_PATH", *self.scope(entry).names()}

    def substituted(self, entry: Entry) -> Entry:
        """Return an entry with each string that is just ``${NAME}`` or ``$(NAME)`` replaced.

        In a credential that is a URL, ``${NAME}`` may also be a part, such as the password, and
        so may the device's name in an address. The result is the same object only if nothing in it
        could ever be replaced.
        """
        if isinstance(entry.get("credentials"), dict):
            entry = self._with_url_variables(entry)
        look_up = partial(self.get, entry)
        if _mentions(entry.values()):
            entry = dict(self._replace(entry, entry))
        return with_device_name(entry, look_up)

    def _with_url_variables(self, entry: Entry) -> Entry:
        def look_up(name: str) -> str | None:
            value = self.get(entry, name)
            return None if value is UNDEFINED else to_text(value)

        urls = {
            name: with_url_variables(value, look_up)
            for name, value in entry["credentials"].items()
            if isinstance(value, str) and "://" in value and "${" in value
        }
        return entry | {"credentials": entry["credentials"] | urls} if urls else entry

    def _replace(self, value: Any, entry: Entry) -> Any:
        """Return a value with its strings substituted; the same object if nothing changed."""
        if isinstance(value, str):
            match = _SUBSTITUTED.match(value) if value[:1] == "$" else None
            known = self.get(entry, match[1] or match[2]) if match else UNDEFINED
            return value if known is UNDEFINED else known
        if isinstance(value, dict):
            items = {key: self._replace(item, entry) for key, item in value.items()}
            return items if any(items[key] is not item for key, item in value.items()) else value
        if isinstance(value, list):
            elements = [self._replace(item, entry) for item in value]
            return elements if any(map(operator.is_not, elements, value)) else value
        return value

    def _is_instance(self, id: str) -> bool:
        container = self._flow.containers.get(id)
        return container is not None and container.parent is not None

    def _path(self, entry: Entry) -> str:
        id, place = str(entry["id"]), str(entry.get("z", ""))
        path = [_alias(id, place) if self._is_instance(place) else id]
        container = self._flow.containers.get(str(entry.get("z", "")))
        while container is not None:
            path.append(_alias(container.id, container.parent))
            container = self._flow.containers.get(container.parent or "")
        return "/".join(reversed(path))

    def _group(self, group: Entry) -> Scope:
        scope = self._scopes.get(group["id"])
        if scope is None:
            names = {"NR_GROUP_ID": group["id"], "NR_GROUP_NAME": group.get("name", UNDEFINED)}
            scope = Scope(names, environment_pairs(group), self.scope(group))
            self._scopes[group["id"]] = scope
        return scope

    def _container(self, id: str) -> Scope:
        container = self._flow.containers.get(id)
        if container is None:
            return self._top
        scope = self._scopes.get(id)
        if scope is None:
            entry = container.entry
            if container.parent is None:
                names = {"NR_FLOW_ID": id, "NR_FLOW_NAME": entry.get("label", UNDEFINED)}
                names = {**self._parameters, **names}
                parent = self._top
            else:
                facts = {"ID": id, "NAME": entry.get("name", UNDEFINED), "PATH": self._path(entry)}
                names = {
                    f"NR_{kind}_{k}": v for kind in ("NODE", "SUBFLOW") for k, v in facts.items()
                }
                parent = self.scope(entry)
            scope = self._scopes[id] = Scope(names, container.environment, parent)
        return scope


def _alias(id: str, place: str | None) -> str:
    """Return a node's ID within its subflow, without the prefix of the instance."""
    return id.removeprefix(f"{place}-") if place else id


def _mentions(values: Iterable[Any]) -> bool:
    """Return whether any string in the values, at any depth, could be a reference."""
    for value in values:
        kind = value.__class__
        if kind is str:
            if value[:1] == "$":
                return True
        elif kind is dict:
            if value and _mentions(value.values()):
                return True
        elif kind is list and value and _mentions(value):
            return True
    return False
