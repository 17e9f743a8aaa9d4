"""Converts flows between the runtime's format and the canvas's, which marks stored credentials.

The canvas learns from marks (``vgd.secrets``) which credentials are set. They are added on the way
out and removed on the way in, so the flows file and its credentials keep Node-RED's format.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from pydantic import BaseModel, ConfigDict

from vgd_kernel.features.nodered.runtime import Runtime
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import migrated
from vgd_kernel.model.registry import entry_name
from vgd_kernel.services.editor_actions import accepted
from vgd_kernel.services.secrets.intake import marked
from vgd_kernel.toolkit.security.secret_stripping import secrets_of


class DraftSecrets(BaseModel):
    """The credentials of an entry that are not deployed yet."""

    model_config = ConfigDict(extra="forbid", hide_input_in_errors=True)

    origin: str = ""
    """The id of the deployed entry that it is a copy of."""
    values: dict[str, str] = {}
    """The entered values, by name; an empty string removes a credential."""


def for_canvas(runtime: Runtime) -> list[Entry]:
    """Return the flows as they run, with marks of their credentials."""
    stored = runtime.credentials.values
    return [
        _with_marks(entry, [*marked(entry), *_names(entry, stored[entry["id"]])])
        if entry["id"] in stored
        else entry
        for entry in migrated(runtime.entries)
    ]


def from_canvas(
    runtime: Runtime, draft: Iterable[Any], secrets: Mapping[str, Any]
) -> tuple[list[Entry], dict[str, Any]]:
    """Return the entries of a draft, and all credentials of those whose credentials have changed.

    Args:
        runtime: Has the revision that the draft is based on.
        draft: Entries; an id stands for an unchanged one.
        secrets: `DraftSecrets` by id.

    Raises:
        FlowError: An entry is invalid, or is marked with a credential that no longer exists.
    """
    entries, credentials = [], {}
    shown = {entry["id"]: entry for entry in migrated(runtime.entries)}
    for entry in accepted([shown.get(e) if isinstance(e, str) else e for e in draft]):
        id = entry["id"]
        if entry is shown.get(id):
            entries.append(entry)
            continue
        typed = DraftSecrets.model_validate(secrets.get(id, {}))
        origin, names = typed.origin or id, set(marked(entry))
        # the marks decide, because undo restores them
        changes = {
            name: text for name, text in typed.values.items() if bool(text) == (name in names)
        }
        values = _changed(entry, runtime.credentials.values.get(origin, {}), changes)
        if changes or typed.origin:
            credentials[id] = values
        deployed = runtime.entry(origin) or {}
        in_store = names.intersection(marked(deployed)) - changes.keys()  # saved by JupyterLab
        if lost := names - in_store - _names(entry, values):
            raise FlowError(
                f'Node "{entry_name(entry)}" no longer has its credentials '
                f"({', '.join(sorted(lost))}). Enter or remove them in its settings."
            )
        plain = _with_marks(entry, in_store)
        if in_store and typed.origin:
            place = deployed["vgd"].get("secretsOf", origin)
            plain = {**plain, "vgd": {**plain["vgd"], "secretsOf": place}}
        entries.append(plain)
    return entries, credentials


def _names(entry: Entry, values: Any) -> set[str]:
    return set(secrets_of({"type": entry["type"], "credentials": values}))


def _changed(entry: Entry, values: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    def applied(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in {**old, **new}.items() if new.get(name, True)}

    if entry["type"] != "global-config":
        return applied(values, changes)
    flags = {f"has_{name}": bool(text) for name, text in changes.items()}
    return {**values, "map": applied(values.get("map", {}), {**changes, **flags})}


def _with_marks(entry: Entry, names: Iterable[str]) -> Entry:
    if (names := sorted(set(names))) == marked(entry):
        return entry
    own = entry["vgd"] if isinstance(entry.get("vgd"), dict) else {}
    if names:
        return {**entry, "vgd": {**own, "secrets": names}}
    own = {key: value for key, value in own.items() if key not in ("secrets", "secretsOf")}
    rest = {key: value for key, value in entry.items() if key != "vgd"}
    return {**rest, "vgd": own} if own else rest
