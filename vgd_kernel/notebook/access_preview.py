"""Previews the paths and hosts that a flow would access, for the Import and Deploy dialogs."""

from pathlib import Path
from typing import Any

from vgd_kernel.equipment import sandbox_site
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.services.confinement.access import Access, Subject
from vgd_kernel.services.confinement.config import Place
from vgd_kernel.services.confinement.grants import Grants, SandboxChoice
from vgd_kernel.settings import read_settings


def preview_reach(
    flow: list[Entry],
    folder: Path,
    *,
    place: Place,
    name: str,
    sandbox: bool | None = None,
    grants: Grants | None = None,
) -> dict[str, Any]:
    """Return `Access.preview` by this process's settings; blocks."""
    settings = read_settings(folder)
    access = Access(settings.sandbox, folder, sandbox_site(settings))
    choice = access.changed(place, SandboxChoice(), sandbox, grants)
    return access.preview(Subject(place, name, "", FlowDocument(flow).entries(), choice))
