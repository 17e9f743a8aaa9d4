"""Helpers for ``vgd backup`` and ``vgd restore``: locations, progress and summaries."""

from __future__ import annotations

import argparse
import contextlib
import getpass
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.cli.progress import Progress
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.hub.cli.hub_folder import hub_in
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.settings import Settings, secrets_folder, state_folder
from vgd_kernel.system.signals import treat_termination_as_interrupt
from vgd_kernel.toolkit.units.sizes import size_text

if TYPE_CHECKING:
    from vgd_kernel.features.backup.contents import Places
    from vgd_kernel.features.backup.manifest import OnProgress, Summary
    from vgd_kernel.features.hub.spaces.hub_note import HubNote


def places_of(folder: Path, settings: Settings, state: Path | None = None) -> Places:
    """Return the data locations of a folder's server; ``state`` overrides the settings."""
    from vgd_kernel.features.backup.contents import Places

    def place(path: Path) -> Path:
        return (folder / path.expanduser()).resolve()  # a server runs in its folder

    if (named := (state and state.resolve()) or settings.store.state_dir) is not None:
        settings = settings.with_values({"store": {"state_dir": place(named)}})
    own = (
        folder,
        state_folder(settings, folder).resolve(),
        secrets_folder(settings).parent.resolve(),
    )
    further = (
        settings.cluster.identity,
        settings.cluster.client_identity,
        settings.nodejs.palette_dir,
        *(store.dir for store in settings.context.context_stores.values()),
    )
    others = {place(path) for path in further if path is not None}
    outside = sorted(path for path in others if not any(map(path.is_relative_to, own)))
    return Places(*own, is_home=folder == Path.home().resolve(), others=tuple(outside))


def require_hub(folder: Path) -> HubNote:
    """Return the hub in a folder; raise `PlatformError` if there is none."""
    if (note := hub_in(folder)) is None:
        raise PlatformError(
            f"No hub has run in {folder}. Change to the folder where JupyterHub runs with the vgd "
            "service, or start the hub there once."
        )
    return note


def typed_passphrase(prompt: str = "Passphrase: ") -> str:
    """Prompt for a passphrase; raise `PlatformError` if there is no terminal."""
    if not sys.stdin.isatty():
        raise PlatformError(
            "A passphrase is required, but there is no terminal to prompt for it. Use "
            "--passphrase-file."
        )
    return getpass.getpass(prompt)


@contextlib.contextmanager
def show_progress(text: str, arguments: argparse.Namespace) -> Iterator[OnProgress]:
    """Show progress, and treat SIGTERM like Ctrl+C so that the operation cleans up."""
    if arguments.own_process:
        treat_termination_as_interrupt()
    try:
        with Progress(text, unit="MB") as show:
            yield lambda done, of: show(done // 1_000_000, of=max(1, of // 1_000_000))
    except KeyboardInterrupt:
        say("vgd: canceled; nothing was changed", error=True)
        raise


def print_summary(summary: Summary, text: str, *, as_json: bool) -> None:
    if as_json:
        print(json.dumps(summary.to_json()))
        return
    for warning in summary.warnings:
        say(f"vgd: note: {warning}", error=True)
    files = "1 file" if summary.files == 1 else f"{summary.files:,} files"
    say(f"{text} ({files}, {size_text(summary.size_bytes)}, {summary.seconds:.1f} s)")
