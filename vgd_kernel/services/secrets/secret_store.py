"""Stores a user's secrets by node ID in one encrypted file.

An entry holds only the names of its secrets, under ``vgd.secrets``. The values are added to a copy
of the entry when a run starts, and are not otherwise returned. The file is encrypted like
Node-RED's credentials (`cipher`), with a generated key that only the user can read. That keeps
secrets out of backups and searches of flow folders, but not from anyone who can read the user's
home directory. Kernels and the server share the file, with a lock for writers.

Every flow that is saved, deployed or committed first passes through `SecretStore.extract`; see
`intake`. `SecretStore.inject` is the inverse, for a run. A *place* is the ID under which a set of
secrets is stored, which need not be the ID of a node.

A deleted node's secrets are retained, because an undo, revision, file copy or deployment may still
need them. Users remove them in the node's form or with ``vgd secret rm``.
"""

import contextlib
import re
import secrets
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

from vgd_kernel.model.document.file_style import FileStyle
from vgd_kernel.model.errors import FlowSyntaxError, PlatformError, Problem
from vgd_kernel.model.flow import Entry, parse_entries
from vgd_kernel.model.registry import Registry, entry_name
from vgd_kernel.services.json_text import read_json, write_json
from vgd_kernel.services.secrets.cipher import decrypt, encrypt
from vgd_kernel.services.secrets.credentials import CredentialSet
from vgd_kernel.services.secrets.external import ExternalSecrets
from vgd_kernel.services.secrets.intake import (
    EXACT,
    PARAMETERS,
    VALUE,
    VARIABLES,
    Intake,
    marked,
    overriding,
    place_of,
    unmarked,
)
from vgd_kernel.system.files import locked, write_private
from vgd_kernel.toolkit.security.literal_secrets import (
    SHORTEST,
    reference_to,
    references_in,
    replace_references,
    with_values,
)
from vgd_kernel.toolkit.security.recognition import is_named_secret
from vgd_kernel.toolkit.security.redaction import (
    MAX_SECRETS,
    conceal,
    conceal_in_logs,
    note_references,
)
from vgd_kernel.toolkit.security.secret_stripping import secrets_of

_FILE = "secrets.json"
_KEY = "secrets.key"
_LOCK = "secrets.lock"
_OWNERS = "owners.json"
_FORMER = "$former"  # replaced values, which old messages still contain and viewers must not see

ResultT = TypeVar("ResultT")

_Stored = Mapping[str, Mapping[str, str]]

Owner = tuple[Path, str]
"""The flow that a place was made for: a flow file and "", or a notebook and the flow's name."""


class SecretStore:
    """Extracts the secrets from flows that are stored, and injects them into flows that run."""

    def __init__(
        self,
        folder: Path,
        registry: Registry,
        external: ExternalSecrets | None = None,
        *,
        supplied: Mapping[str, str] | None = None,
    ) -> None:
        """The folder is created on the first write.

        Without ``external``, references to external secrets stay unresolved. ``supplied`` has
        named secrets by `variable_ending`. Runs prefer them, and they are never stored or exported.
        """
        self._supplied = supplied or {}
        self._external = external
        self.folder = folder
        self._registry = registry
        self._last_read: tuple[bytes, str, _Stored] | None = None

    def names(self) -> dict[str, list[str]]:
        """Return the names of the secrets of each node.

        Raises:
            PlatformError: They cannot be read.
        """
        stored = sorted(self._read().items())
        return {node: sorted(values.keys() - {EXACT}) for node, values in stored if node != _FORMER}

    def set(self, node: str, values: Mapping[str, str] | None) -> None:
        """Update a node's secrets by name. An empty string removes one, and None removes all.

        Raises:
            PlatformError: They cannot be read or written; nothing was changed.
        """
        with self.locked():
            stored = self._read()
            before = stored.pop(node, {})
            changed = {} if values is None else {**before, **values}
            remaining = {name: text for name, text in changed.items() if text != ""}
            if remaining:
                stored[node] = remaining
            # Retained messages may still contain a replaced value, so it must stay masked.
            former = stored.get(_FORMER, {})
            if not node.startswith((PARAMETERS, VARIABLES)):
                for name, text in before.items():
                    is_known = text in (remaining.get(name), *former.values())
                    if len(text) >= SHORTEST and not is_known:
                        former[f"{name}.{secrets.token_hex(8)}"] = text
                        stored[_FORMER] = dict(list(former.items())[-MAX_SECRETS:])
            if remaining != before:
                self._write(stored)

    def claim_id(self, place: str, owners: Sequence[Owner], *, users: int = 1) -> str:
        """Return where a form may store secrets: a new place if this one is another flow's.

        The form's flow is known as any of ``owners``, and ``users`` of its nodes name the place.
        """
        with self.locked():
            is_own = users > 0 or place not in self._read_cached()
            if recorded := self._owners().get(place):
                owner_file, owner_name = recorded
                files = [
                    str(file.expanduser().resolve()) for file, name in owners if name == owner_name
                ]
                # A flow that was moved keeps its secrets. A copy, whose original still exists,
                # must not overwrite them.
                was_moved = not Path(owner_file).exists()
                is_own = bool(files) and (was_moved or owner_file in files)
            if not is_own or users > 1:
                node, at, _ = place.partition("@")
                place = node + (at or "-") + secrets.token_hex(8)
            self._record_owner([place], owners[0])
        return place

    def _owners(self) -> Any:
        path = self.folder / _OWNERS
        return read_json(path.read_bytes(), str(path)) if path.exists() else {}

    def _record_owner(self, places: Iterable[str], owner: Owner) -> None:
        added = dict.fromkeys(places, (str(owner[0].expanduser().resolve()), owner[1]))
        write_private(self.folder / _OWNERS, write_json(self._owners() | added))

    def copy(self, nodes: Mapping[str, str]) -> dict[str, list[str]]:
        """Copy secrets to duplicated nodes.

        Args:
            nodes: Id of the copy to id of the original; they may be the same.

        Returns:
            The names of the secrets that each copy has now.

        Raises:
            PlatformError: They cannot be read or written; nothing was changed.
        """
        with self.locked():
            stored = self._read()
            copied = {copy: stored.get(node, {}) for copy, node in nodes.items()}
            after = stored | {copy: values for copy, values in copied.items() if values}
            if after != stored:
                self._write(after)
        return {copy: sorted(values) for copy, values in copied.items()}

    def inject(self, entries: Iterable[Entry]) -> list[Entry]:
        """Return entries with their marked and referenced secrets filled in, for a run.

        Raises:
            PlatformError: The store cannot be read, or an external secret is unavailable.
        """
        injected = self._with_references(self._with_credentials(entries))
        return injected if self._external is None else self._external.resolve(injected)

    def resolve(self, text: str) -> str:
        """Return a string with the values of its references; raises as `inject` does."""
        return str(self._with_references([{"id": "", "type": "", "text": text}])[0]["text"])

    def get(self, name: str) -> str | None:
        """Return the value of ``${secret:NAME}``, or None if there is none; raises as `inject`."""
        if VALUE not in self._named([name]).get(name, {}):
            return None
        return self.resolve(reference_to(name))

    def inject_for_remote(self, entries: list[Entry]) -> list[Entry]:
        """Return entries with their secrets filled in; those that lack one keep their marks."""
        incomplete = {problem.node for problem in self.missing(entries)}
        return [
            unmarked(entry, marked(entry)) if entry["id"] not in incomplete else entry
            for entry in self.inject(entries)
        ]

    def inline_credentials(self, entry: Entry) -> Entry:
        """Return an entry with the secrets that it is marked to have, instead of the mark."""
        (injected,) = self._with_credentials([entry])
        return unmarked(injected, secrets_of(injected))

    def set_many(self, places: Mapping[str, dict[str, str]], owner: Owner | None = None) -> None:
        """Store the secrets that an `Intake` has moved.

        Raises:
            PlatformError: They cannot be read or written; nothing was changed.
        """
        with self.locked():
            self._write(self._read() | dict(places))
            if owner:
                self._record_owner(places, owner)

    def _with_credentials(self, entries: Iterable[Entry]) -> list[Entry]:
        entry_list = list(entries)
        if not any(marked(entry) for entry in entry_list):
            return entry_list
        stored = self._read_cached()
        values = {
            entry["id"]: _credentials_of(entry, stored[place_of(entry)])
            for entry in entry_list
            if marked(entry) and place_of(entry) in stored
        }
        return CredentialSet(self._registry, values).give(_with_rows(entry) for entry in entry_list)

    def _named(self, names: Iterable[str]) -> _Stored:
        """Return the stored secrets, with the supplied values of these names in their place."""
        supplied = {
            name: {VALUE: self._supplied[variable_ending(name)], EXACT: "1"}
            for name in names
            if variable_ending(name) in self._supplied
        }
        return {**self._read_cached(), **supplied} if supplied else self._read_cached()

    def _with_references(self, entries: list[Entry]) -> list[Entry]:
        if not references_in(entries):
            return entries
        secrets_by_place = self._named(references_in(entries))

        def resolve(entry: Entry) -> Entry:
            if not (names := references_in(entry)):
                return entry
            if problem := _missing_reference(entry, secrets_by_place):
                if entry.get("d"):  # it does not run, like the later steps of a partial run
                    return entry
                raise PlatformError(str(problem))
            values = {name: secrets_by_place[name][VALUE] for name in names}
            # A stored value may itself refer to an external secret. Those are resolved in the
            # credentials of an entry, so the values are passed as such.
            stored: dict[str, Any] = {**entry, "env": None, "credentials": values}
            if self._external is not None:
                (stored,) = self._external.resolve([stored])
            exact = [name for name in names if EXACT in secrets_by_place[name]]
            for name, value in stored["credentials"].items():  # a moved value may be ordinary data
                is_certain = name in exact or name.startswith(PARAMETERS)
                if is_certain:
                    conceal(value)
                else:
                    conceal_in_logs(value)
            kind = self._registry.get(entry["type"])
            resolved = with_values(entry, kind, stored["credentials"].get, exact)
            _note_fields(entry, resolved, moved={reference_to(x) for x in names if x not in exact})
            return resolved

        return [resolve(entry) for entry in entries]

    def extract(self, entries: Iterable[Entry], scope: Path | str) -> list[Entry]:
        """Return entries without literal secrets, which are stored here; `inject` is the inverse.

        Args:
            entries: Not changed; one without literal secrets is returned itself.
            scope: The file or the deployment that they are for. The same secrets in the same scope
                give the same entries.

        Raises:
            PlatformError: The secrets cannot be read or written; nothing was changed.
        """
        entry_list = list(entries)
        return self.extract_with(
            scope, lambda intake: [intake.entry(entry) for entry in entry_list]
        )

    def extract_from_file(self, content: bytes, file: Path, scope: str = "") -> bytes:
        """Return the content of a file, after `extract` if it is a flow; its formatting stays.

        The scope is the file unless another one is given.

        Raises:
            PlatformError: The secrets cannot be read or written; nothing was changed.
        """
        entries = flow_in(content, file)
        extracted = self.extract(entries, scope or file)
        if extracted == entries:
            return content
        return FileStyle(content.decode()).write(extracted).encode("utf-8", "backslashreplace")

    def extract_with(self, scope: Path | str, work: Callable[[Intake], ResultT]) -> ResultT:
        """Call a pure function that moves secrets, store them, and return its result.

        Raises:
            PlatformError: The secrets cannot be read or written; nothing was changed.
        """
        file = scope.resolve() if isinstance(scope, Path) else None
        scope = str(file or scope)
        trial = Intake({}, scope, self._registry)
        result = work(trial)
        if not trial.added:  # most flows have no secrets, and need no store
            return result
        with self.locked():
            stored = self._read()
            # The places depend on what is already stored, so the work is repeated under the lock.
            intake = Intake(stored, scope, self._registry)
            result = work(intake)
            if intake.added:
                self._write(stored | intake.added)
                if file:
                    self._record_owner(intake.added, (file, ""))
        return result

    def resolve_variables(self, variables: Mapping[str, str]) -> dict[str, str]:
        """Resolve the references in variables, leaving missing ones unresolved."""
        if not references_in(variables):
            return dict(variables)
        stored: _Stored = {}
        with contextlib.suppress(PlatformError):  # the flow that needs them reports it
            stored = self._read_cached()
        return dict(replace_references(dict(variables), lambda n: stored.get(n, {}).get(VALUE)))

    def used_by(self, entries: Iterable[Entry]) -> dict[str, dict[str, str]]:
        """Return the stored secrets that entries use, keyed as for `set`."""
        entry_list = list(entries)
        places = {
            *references_in(entry_list),
            *(place_of(entry) for entry in entry_list if marked(entry)),
        }
        stored = self._read() if places else {}
        return {place: values for place, values in stored.items() if place in places}

    def values(self) -> list[str]:
        """Return every secret but the ordinary variables of deployments."""
        stored = (self.export() or {}).items()
        places = [values for place, values in stored if not is_plain_variable(place, values)]
        return [value for values in places for name, value in values.items() if name != EXACT]

    def missing(self, entries: Iterable[Mapping[str, Any]]) -> list[Problem]:
        """Return a problem for each entry that needs a secret that is not stored.

        Raises:
            PlatformError: The secrets cannot be read.
        """
        naming = [entry for entry in entries if marked(entry) or references_in(entry)]
        stored = self._named(references_in(naming)) if naming else {}
        problems: list[Problem | None] = []
        for entry in naming:
            problems += _missing_mark(entry, stored), _missing_reference(entry, stored)
        return [problem for problem in problems if problem is not None]

    def export(self) -> dict[str, dict[str, str]] | None:
        """Return all secrets, for the other servers; None when there is no file. Hold `locked`."""
        return self._read() if all((self.folder / n).exists() for n in (_FILE, _KEY)) else None

    def replace(self, values: Mapping[str, Mapping[str, str]]) -> None:
        """Replace all secrets. Hold `locked`."""
        self._write(values)

    def _read(self) -> dict[str, dict[str, str]]:
        """Return a copy of the secrets, which the caller may modify."""
        return {place: dict(values) for place, values in self._read_cached().items()}

    def _read_cached(self) -> _Stored:
        """Return the secrets; an unchanged file is not decrypted again for each device."""
        path = self.folder / _FILE
        try:
            content = path.read_bytes()
            key = (self.folder / _KEY).read_text("ascii")
        except FileNotFoundError:
            return {}
        except OSError as error:
            raise PlatformError(
                f"Cannot read {self.folder}: {error.strerror}. Correct the owner or permissions "
                "of its files."
            ) from None
        # Other processes write the file too, so the cache is checked against its content.
        if (last := self._last_read) is not None and last[:2] == (content, key):
            return last[2]
        data = read_json(content, str(path))
        decrypted = decrypt(key, data) if isinstance(data, dict) and "$" in data else None
        if decrypted is None:
            raise PlatformError(
                f"{path} cannot be decrypted with the {_KEY} next to it. Restore both files from "
                "the same backup, or move both away and enter the secrets again."
            )
        self._last_read = content, key, decrypted
        return decrypted

    def _write(self, values: Mapping[str, Any]) -> None:
        try:
            key = self.folder / _KEY
            if not key.exists():
                write_private(key, secrets.token_hex(32).encode())
            text = write_json(encrypt(key.read_text("ascii"), values))
            # The file may be a symbolic link, which an atomic write would replace.
            write_private((self.folder / _FILE).resolve(), text)
        except OSError as error:
            raise PlatformError(
                f"Cannot write to {self.folder}: {error.strerror}. Check its permissions and free "
                "space. Nothing was changed."
            ) from None

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """Keep other writers out while the block runs."""
        with contextlib.ExitStack() as held:
            try:
                held.enter_context(locked(self.folder / _LOCK))
            except OSError as error:
                raise PlatformError(
                    f"Cannot create {self.folder}: {error.strerror}. Set VGD_STATE_DIR to a "
                    "writable folder."
                ) from None
            yield

    # The names of these methods in released versions
    give = inject
    take_out = extract
    take_out_of_file = extract_from_file
    take_in = extract_with
    own_place = claim_id
    add_places = set_many
    named = get
    for_other_machine = inject_for_remote
    with_own_secrets = inline_credentials
    with_variables = resolve_variables


def variable_ending(name: str) -> str:
    """Return a secret's name as the end of an environment variable's name.

    >>> variable_ending("sales-db")
    'SALES_DB'
    """
    return re.sub(r"[.-]", "_", name).upper()


def is_plain_variable(place: str, values: Mapping[str, str]) -> bool:
    """Return whether a place holds a deployment's variable whose name does not suggest a secret.

    Such values are often ordinary words, so they are stored but not masked.
    """
    name = place.removeprefix(VARIABLES).partition("-")[0]
    return place.startswith(VARIABLES) and not is_named_secret(name, values.get(VALUE, ""))


def require_variables(variables: Mapping[str, str]) -> None:
    """Raise `PlatformError` if `SecretStore.resolve_variables` has not found a value."""
    lost = [
        name
        for name, value in variables.items()
        if any(each.startswith(VARIABLES) for each in references_in(value))
    ]
    if lost:
        raise PlatformError(
            f"The secret store has no value for the environment variable {', '.join(lost)}. "
            "Restore the store from a backup, or deploy again with --env."
        )


def flow_in(content: bytes, file: Path) -> list[Entry]:
    """Return the entries of a flow file; none for any other file, such as JSON data."""
    if file.suffix.lower() != ".json":
        return []
    try:
        entries = parse_entries(content.decode())
    except FlowSyntaxError, ValueError:
        return []
    is_flow = file.name.lower().endswith((".flow.json", "flows.json")) or any(
        "wires" in entry or "credentials" in entry for entry in entries
    )
    return entries if is_flow else []


def _missing_mark(
    entry: Mapping[str, Any], stored: Mapping[str, Mapping[str, str]]
) -> Problem | None:
    if not (names := marked(entry)):
        return None
    place = place_of(entry)
    present = {*stored.get(place, ()), *overriding(entry)}
    listed = ", ".join(f'"{name}"' for name in names if name not in present)
    action = f"Enter it in the node's form, or with vgd secret set {place} NAME."
    return _problem(entry, listed, action) if listed else None


def _missing_reference(
    entry: Mapping[str, Any], stored: Mapping[str, Mapping[str, str]]
) -> Problem | None:
    for name in references_in(entry):
        if VALUE not in stored.get(name, {}):
            action = f"Type it in place of the reference, or run vgd secret set {name} {VALUE}."
            return _problem(entry, reference_to(name), action)
    return None


def _problem(entry: Mapping[str, Any], secrets: str, action: str) -> Problem:
    return Problem(
        severity="error",
        node=str(entry["id"]),
        type=str(entry["type"]),
        field="",
        seen=f"no stored secret for {secrets}",
        expected="",
        action=f"Flow files and notebooks do not contain secrets. {action}",
        code="secret",
        name=str(entry.get("name") or ""),
        label=entry_name(entry) if "wires" in entry else "",
    )


def _credentials_of(entry: Entry, values: Mapping[str, str]) -> dict[str, Any]:
    """Return an entry's own credentials plus its marked secrets, in Node-RED's format."""
    is_global = entry["type"] == "global-config"
    own = entry.get("credentials")
    if is_global and isinstance(own, Mapping):
        own = own.get("map", own)  # Node-RED nests the secrets of global variables
    stored = {name: values[name] for name in marked(entry) if name in values}
    merged = {**(own if isinstance(own, Mapping) else {}), **stored, **overriding(entry)}
    return {"map": merged} if is_global else merged


def _note_fields(typed: Any, value: Any, moved: set[str]) -> None:
    """Register the fields with references, by which datasets are named.

    A field that was ``moved`` to the store as a whole has a name that differs for each flow.
    """
    if isinstance(typed, Mapping):
        for key in typed.keys() & value.keys():
            _note_fields(typed[key], value[key], moved)
    elif isinstance(typed, list):
        for pair in zip(typed, value, strict=False):
            _note_fields(*pair, moved)
    elif isinstance(typed, str) and isinstance(value, str) and typed not in (value, *moved):
        note_references(value, typed)


def _with_rows(entry: Entry) -> Entry:
    """Return a subflow instance with an ``env`` row for each of its marked secrets."""
    if not entry["type"].startswith("subflow:"):
        return entry
    env = entry.get("env")
    rows = env if isinstance(env, list) else []
    there = {row.get("name") for row in rows if isinstance(row, Mapping)}
    more = [{"name": name, "type": "cred"} for name in marked(entry) if name not in there]
    return {**entry, "env": [*rows, *more]} if more else entry
