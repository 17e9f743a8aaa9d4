"""Determines from a worker's capabilities whether the server can upgrade it."""

from vgd_kernel.services.cluster.card import WorkerCard

UPGRADE = "upgrade"
"""The capability, and the name of the request."""

OWN_WORKER = "It is one of the server's own workers, which are upgraded with the server."

REFUSALS = {
    "no-upgrade:opted-out": "It has opted out of upgrades (allow_upgrades is false on the device).",
    "no-upgrade:pod": "It runs in a Kubernetes pod. Upgrade its image instead.",
    "no-upgrade:hosted": "It was not started with `vgd worker`. Upgrade it on its machine.",
    "no-upgrade:ephemeral": "It has no data directory (--ephemeral). Upgrade it on its machine.",
    "no-upgrade:windows": "It runs on Windows, so upgrade it with pip on its machine.",
}
"""The capabilities that a worker announces instead of `UPGRADE`, with their explanations."""


def why_skipped(card: WorkerCard) -> str:
    """Return why a worker cannot be upgraded, or an empty string."""
    if card.embedded:
        return OWN_WORKER
    if UPGRADE in card.capabilities:
        return ""
    too_old = f"Version {card.version} cannot be upgraded remotely. Upgrade it once on its machine."
    return next((text for name, text in REFUSALS.items() if name in card.capabilities), too_old)
