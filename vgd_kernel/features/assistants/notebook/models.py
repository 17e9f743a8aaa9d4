"""The chat models that the Assistant can use: the one in the settings, and those of the flow."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.features.assistants.settings import AssistantSettings
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import has_type, stamped
from vgd_kernel.settings import read_settings
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE

_TYPE = "chat model"


def available_models(flow: FlowDocument) -> list[Entry]:
    """Return the entries of the models, the default first."""
    settings = read_settings(Path.cwd())[AssistantSettings]
    fields = {name.removeprefix("assistant_"): value for name, value in settings if value}
    in_flow = [dict(entry) for entry in flow if has_type(entry, _TYPE) and not entry.get("d")]
    return [_entry(fields), *in_flow] if fields else in_flow


def model_entries(flow: FlowDocument, choice: str | Mapping[str, Any] | None) -> list[Entry]:
    """Return the entry of a model, then its fallbacks, variables and sandbox from the flow.

    Raises:
        FlowError: There is no such model.
    """
    if isinstance(choice, Mapping):
        return [_entry(choice)]
    models = available_models(flow)
    entries = [each for each in models if not choice or choice in (each["id"], each.get("name"))][
        :1
    ]
    if not entries:
        cause = f'The flow has no chat model "{choice}"' if choice else "The Assistant has no model"
        raise FlowError(
            f'{cause}. Add one with flow.chat_model("NAME", provider="ollama"), or set '
            "assistant_provider and assistant_model under [assistant] in vgd.toml."
        )
    if entries[0] not in flow.entries():
        return entries
    for entry in entries:
        entries += [m for m in models if m["id"] == entry.get("fallback") and m not in entries]
    entries += [
        e for e in flow.entries() if has_type(e, SANDBOX_TYPE) or has_type(e, "global-config")
    ]
    tabs = {entry.get("z") for entry in entries}
    return entries + [entry for entry in flow.entries() if entry["id"] in tabs]


def _entry(fields: Mapping[str, Any]) -> Entry:
    entry = stamped({**fields, "id": "assistant:model", "type": _TYPE})
    if key := entry.pop("key", ""):
        entry["credentials"] = {"key": key}
    return entry
