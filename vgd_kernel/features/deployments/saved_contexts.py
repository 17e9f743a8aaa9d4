"""Deletes keys from the saved contexts of a deployment, which repairs a flow that they block."""

import asyncio
from collections.abc import Collection

from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.state import StateKey, StateTable


async def restart_without(
    deployments: Deployments, states: StateTable, name: str, keys: Collection[str]
) -> dict[str, list[str]]:
    """Stop a deployment, delete some keys or else all in every replica, and start it.

    ``ID/KEY`` names a key of one tab, one node or ``global``; a plain key is in any scope.

    Returns:
        The ``deleted`` keys, and ``warnings`` about those that were not found or may return.
    """
    controller = deployments.controller
    await deployments.set_desired(name, running=False)
    deleted, offline = list[StateKey](), set[str]()
    online = {link.card.name for link in controller.links.values()}
    try:
        for copy in tuple(controller.machine.items[name].copies.values()):
            await controller.settled(copy.id)
            deleted += await asyncio.to_thread(_delete, states, copy.id, keys)
            if copy.part and copy.device and copy.device not in online:
                offline.add(copy.device)
    finally:
        await deployments.set_desired(name, running=True)
    matched = {each for key in deleted for each in _names(key)}
    warnings = []
    for key in keys:
        if key not in matched:
            advice = " Name a whole key, not a part of it." if "." in key else ""
            warnings.append(f"No context has the key {key}.{advice}")
    if offline:
        names = ", ".join(sorted(offline))
        warnings.append(f"Offline devices keep their context: {names}. Repeat this later.")
    return {"deleted": sorted({key[2] for key in deleted}), "warnings": warnings}


def _names(key: StateKey) -> set[str]:
    _, scope, name = key
    return {name, f"{scope.partition(':')[0]}/{name}"}


def _delete(states: StateTable, copy: str, keys: Collection[str]) -> list[StateKey]:
    stores = {store for store, _ in states.scopes(copy) if not store.startswith(":")}
    values = {
        key: data
        for store in stores
        for key, data in states.read(copy, store).items()
        if not keys or _names(key).intersection(keys)
    }
    states.delete(copy, values)
    return list(values)
