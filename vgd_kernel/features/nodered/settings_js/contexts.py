"""Migrates context values from a ``--state`` file to the default ``contextStorage`` store."""

import logging
from contextlib import closing
from pathlib import Path
from typing import Any

from vgd_kernel.engine.state.contexts import MEMORY
from vgd_kernel.features.nodered.runtime import RuntimeFiles
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.contexts import ContextStores
from vgd_kernel.services.contexts.persistence import read_saved, state_file
from vgd_kernel.services.contexts.sqlite_store import Key, ValueFile

logger = logging.getLogger(__name__)

_DONE = "_vgdStateUsesContextStorage"
"""From then on, the store ``memory`` of the state file is the one that has this name."""


async def adopt_state(state: Path, stores: ContextStores, files: RuntimeFiles) -> None:
    """Move the values; those that they replace are saved in a backup file.

    Raises:
        PlatformError: They cannot be written; the state file is unchanged.
    """
    default = stores.default or next(iter(stores.backends), MEMORY)
    if default == MEMORY or (MEMORY in stores.backends and files.remembered(_DONE)):
        return
    with closing(ValueFile(state_file(state))) as file:
        rows = {key: data for key, data in file.load().items() if key[0] == MEMORY}
        batch: dict[Key, bytes | None] = dict.fromkeys(rows)
        if (backend := stores.backends[default]) is None:
            batch |= {(default, scope, key): data for (_, scope, key), data in rows.items()}
        elif snapshot := read_saved(rows):
            scopes = snapshot["contexts"][MEMORY]
            _back_up(backend.values, scopes, files)
            for scope, values in scopes.items():
                for key, value in values.items():
                    backend.values.setdefault(scope, {})[key] = value
                    backend.changed(scope, key)
            if not await backend.flush():
                raise PlatformError(
                    f'Cannot move the context values of {state} to the store "{default}". Make its '
                    "folder writable."
                )
            logger.info('Moved the context values of %s to the store "%s".', state, default)
        file.write(batch)
    if MEMORY in stores.backends:
        files.remember(_DONE, True)


def _back_up(stored: dict[str, Any], newer: dict[str, Any], files: RuntimeFiles) -> None:
    replaced = [
        {"scope": scope, "key": key, "value": stored[scope][key]}
        for scope, values in newer.items()
        for key, value in values.items()
        if stored.get(scope, {}).get(key, value) != value
    ]
    if replaced:
        backup = files.folder / "context-replaced.json"
        files.write(backup, [*(files.read(backup) or ()), *replaced])
        logger.warning(
            "The state file replaces context values that Node-RED stored. They are saved in %s.",
            backup,
        )
