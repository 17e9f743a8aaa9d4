"""Summarizes the instances of a deployment that runs on each device of a group. No I/O."""

from collections.abc import Sequence
from typing import Any, Literal

from vgd_kernel.features.deployments.replicas import Copy, Device, ReplicaSet
from vgd_kernel.services.cluster.card import describe_labels
from vgd_kernel.services.cluster.handshake import OUTDATED
from vgd_kernel.toolkit.telemetry.faults import failures, summarize, without_backpressure

State = Literal["failing", "offline", "starting", "running", "stopped"]

_WORST_FIRST: tuple[State, ...] = ("failing", "offline", "starting", "running", "stopped")

NAMED_DEVICES = 3


def instance_state(copy: Copy) -> tuple[State, str]:
    if copy.phase == "stopped":  # it has a reason only until its device gets the order
        return "offline" if copy.reason else "stopped", copy.reason
    if copy.phase in ("missing", "settling"):
        return "offline", copy.reason
    if copy.phase in ("starting", "updating") or (copy.progress and copy.address):
        return "starting", copy.progress
    if copy.phase != "running" or copy.shortcoming:
        return "failing", copy.reason
    faults = without_backpressure(copy.faults)
    if failed := failures(faults):
        return "failing", summarize(failed)
    return "starting" if faults else "running", summarize(copy.faults)


def device_state(device: Device) -> tuple[State, str]:
    """Return the worst state among the instances of a member."""
    return min(map(instance_state, device.wanted()), key=lambda each: _WORST_FIRST.index(each[0]))


def members(item: ReplicaSet) -> dict[str, Device]:
    """Return the devices that are in a group of a deployment now, by name."""
    return {name: device for name, device in sorted(item.devices.items()) if device.wanted()}


def group_status(item: ReplicaSet) -> tuple[dict[str, Any], str]:
    """Return the device counts as JSON, and a summary of the problems, if any."""
    devices = members(item)
    states = {name: device_state(device) for name, device in devices.items()}
    names = {state: [n for n in states if states[n][0] == state] for state in _WORST_FIRST}
    updated = sum(
        all(copy.address and copy.runs == item.revision for copy in device.wanted())
        for device in devices.values()
    )
    counts = {"total": len(devices), "updated": updated} | {s: len(n) for s, n in names.items()}
    offline, failing = names["offline"], names["failing"]
    if not item.is_wanted:
        why = f"offline devices keep running it until they reconnect: {listed(offline)}"
        return counts, why if offline else ""
    populated = {copy.part.name for copy in item.wanted() if copy.part}
    clauses = [
        f"no device has {describe_labels(part.placement.labels)}; it starts on each one that joins"
        for part in item.group_parts
        if part.name not in populated
    ]
    if offline or failing:
        clauses.append(f"healthy on {counts['running']} of {len(devices)} devices")
    if clauses:
        clauses += [c.progress for c in item.wanted() if c.device and c.progress and c.address][:1]
    outdated = [name for name in offline if OUTDATED in states[name][1]]
    if away := [name for name in offline if OUTDATED not in states[name][1]]:
        clauses.append(f"{len(away)} offline ({listed(away)})")
    if outdated:
        clauses.append(f"{len(outdated)} outdated ({listed(outdated)}), see `vgd device upgrade`")
    if failing:
        first = failing[0]
        clauses.append(f"{len(failing)} failing ({listed(failing)}). {first}: {states[first][1]}")
    return counts, "; ".join(clauses)


def listed(names: Sequence[str], limit: int = NAMED_DEVICES) -> str:
    """Return the first few names, and how many more there are.

    >>> listed("abcde")
    'a, b, c and 2 more'
    """
    return ", ".join(names[:limit]) + (
        f" and {len(names) - limit} more" if len(names) > limit else ""
    )
