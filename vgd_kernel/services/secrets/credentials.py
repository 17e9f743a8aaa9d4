"""Extracts and stores a runtime's node credentials, as Node-RED does.

An entry's ``credentials`` update the stored ones: an absent field or ``__PWRD__`` keeps the old
value, and an empty string removes it. Unknown types keep all their fields. Source: Node-RED,
``nodes/credentials.js``.

Unlike Node-RED, this also extracts other literal secrets, such as a password in a URL, and stores
them under the names of their references.
"""

import copy
from collections.abc import Callable, Container, Iterable, Mapping
from typing import Any

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.secrets.intake import VALUE, Intake, marked, unmarked
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.literal_secrets import UNCHANGED, references_in, replace_references
from vgd_kernel.toolkit.security.secret_stripping import secrets_of

KEPT = UNCHANGED

_GLOBAL = "global-config"

_LITERAL = "$secret"
"""The one field of what a reference names."""


class CredentialSet:
    """Credentials by node ID.

    Attributes:
        dirty: Whether they differ from what was saved.
        referring: IDs of the entries that have secret references or marks.
        from_store: Adds such an entry's secrets from the user's secret store.
    """

    def __init__(self, registry: Registry, values: Mapping[str, Any] | None = None) -> None:
        self._registry = registry
        self.values: dict[str, Any] = dict(values or {})
        self.dirty = False
        self.referring: set[str] = set()
        self.from_store: Callable[[Entry], Entry] = lambda entry: entry
        self._without_secrets: dict[str, tuple[Entry, type | None]] = {}

    def copy(self) -> CredentialSet:
        """Return a copy that can be discarded if a deployment fails."""
        clone = CredentialSet(self._registry, copy.deepcopy(self.values))
        clone.dirty, clone.referring = self.dirty, set(self.referring)
        clone.from_store, clone._without_secrets = self.from_store, self._without_secrets
        return clone

    def replace(self, values: Mapping[str, Any]) -> None:
        for id, incoming in values.items():
            if self.values.get(id) != incoming:
                self.values[id] = incoming
                self.dirty = True

    def take(self, entries: Iterable[Entry], *, forget: bool = True) -> list[Entry]:
        """Store the entries' credentials, and return copies without them.

        With ``forget``, drop the credentials of nodes that are not among the entries.
        """
        taken = list(entries)
        for index in [i for i, entry in enumerate(taken) if "credentials" in entry]:
            entry = taken[index] = dict(taken[index])
            incoming = entry.pop("credentials")
            if isinstance(incoming, Mapping) and incoming:
                self._update(entry, incoming)
                taken[index] = unmarked(entry, secrets_of({**entry, "credentials": incoming}))
        taken, references = self._take_literals(taken)
        if self.values and forget:
            ids = {entry["id"] for entry in taken} | references
            for id in [id for id in self.values if id not in ids]:
                del self.values[id]
                self.dirty = True
        return taken

    def _take_literals(self, entries: list[Entry]) -> tuple[list[Entry], set[str]]:
        """Return entries without the secrets in their fields, and the names that they refer to."""
        stored = {name: {VALUE: text} for name in self.values if (text := self._literal(name))}
        intake = Intake(stored, "", self._registry)
        earlier, self._without_secrets = self._without_secrets, {}
        taken, references = [], set[str]()
        self.referring -= {entry["id"] for entry in entries}
        for entry in entries:
            id, kind = entry["id"], self._registry.get(entry["type"])
            is_known = earlier.get(id) == (entry, kind)  # a deploy changes few entries
            taken.append(own := entry if is_known else intake.fields(entry, entry["type"]))
            if not is_known and ((names := references_in(own)) or marked(own)):
                references.update(names)
                self.referring.add(id)
            else:
                self._without_secrets[id] = own, kind
        self.replace({name: {_LITERAL: values[VALUE]} for name, values in intake.added.items()})
        return taken, references

    def _literal(self, name: str) -> str | None:
        return _mapping(self.values.get(name)).get(_LITERAL)

    def with_literals(self, entries: Iterable[Entry], besides: Container[str] = ()) -> list[Entry]:
        """Return entries with the secrets back in their fields, except for some references."""

        def look_up(name: str) -> str | None:
            return None if name in besides else self._literal(name)

        return [
            replace_references(entry, look_up) if entry["id"] in self.referring else entry
            for entry in entries
        ]

    def _update(self, entry: Entry, incoming: Mapping[str, Any]) -> None:
        old = self.values.get(entry["id"], {})
        kind = entry["type"]
        if kind == _GLOBAL:
            new = {"map": _updated_map(_mapping(old.get("map")), _mapping(incoming.get("map")))}
        else:
            new = self._updated(kind, dict(old), incoming)
        if new != old:
            self.values[entry["id"]] = new
            self.dirty = True

    def _updated(
        self, kind: str, values: dict[str, Any], incoming: Mapping[str, Any]
    ) -> dict[str, Any]:
        fields = self.fields(kind)
        for name in incoming if fields is None else fields:
            value = incoming.get(name)
            secret = fields is None or fields[name] == "password"
            if name not in incoming or (secret and value == KEPT):
                continue
            if value is None or not str(value).strip():
                values.pop(name, None)
            else:
                values[name] = value
        if kind.startswith("subflow"):
            values = {name: value for name, value in values.items() if name in incoming}
        return values

    def fields(self, kind: str) -> Mapping[str, str] | None:
        """Map a type's credential fields to ``text`` or ``password``; None if it accepts any."""
        cls = self._registry.get(kind)
        if cls is None:
            return None
        return cls.credential_fields if issubclass(cls, NodeWithCredentials) else {}

    def shown(self, kind: str, id: str) -> dict[str, Any]:
        """Return what an editor may see: text values, and whether each password is set."""
        values = self.values.get(id)
        if values is None:
            return {}
        fields = self.fields(self._types().get(kind, kind))
        if fields is None:
            names = values if kind.startswith("subflow") or kind in ("tab", "group") else ()
            return {f"has_{name}": bool(values[name]) for name in names}
        return {
            **{n: values.get(n) or "" for n, shape in fields.items() if shape == "text"},
            **{f"has_{n}": bool(values.get(n)) for n, s in fields.items() if s == "password"},
        }

    def _types(self) -> dict[str, str]:
        """Return the types by the names that editors give them in URLs: without spaces."""
        return {"-".join(kind.split()): kind for kind in self._registry.classes if " " in kind}

    def give(self, entries: Iterable[Entry]) -> list[Entry]:
        """Return entries with their credentials filled in, for a run."""
        if not self.values and not self.referring:
            return list(entries)
        return [self._with_credentials(entry) for entry in entries]

    def _with_credentials(self, entry: Entry) -> Entry:
        values = self.values.get(entry["id"])
        if entry["id"] in self.referring:
            entry = self.from_store(replace_references(entry, self._literal))
            values = {**(values or {}), **entry.get("credentials", {})}
        if not values:
            return entry
        secrets = _mapping(values.get("map")) if entry["type"] == _GLOBAL else values
        env = entry.get("env")
        filled = {**entry, "credentials": values}
        if isinstance(env, list):
            filled["env"] = [_with_secret(pair, secrets) for pair in env]
        return filled


def _mapping(value: Any) -> Mapping[str, Any]:
    return value if isinstance(value, Mapping) else {}


def _updated_map(old: Mapping[str, Any], incoming: Mapping[str, Any]) -> dict[str, Any]:
    """Return a global-config node's updated secrets, without those that ``incoming`` omits."""
    names = [name for name in incoming if not name.startswith("has_") and incoming[name]]
    return {
        key: value
        for name in names
        for key, value in (
            (name, old[name] if incoming[name] == KEPT and name in old else incoming[name]),
            (f"has_{name}", True),
        )
    }


def _with_secret(pair: Any, secrets: Mapping[str, Any]) -> Any:
    if isinstance(pair, dict) and pair.get("type") == "cred" and pair.get("name") in secrets:
        return {**pair, "value": secrets[pair["name"]]}
    return pair
