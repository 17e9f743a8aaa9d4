"""Derives a worker's sandbox level from its isolation layers, and checks the minimum."""

from collections.abc import Mapping

from vgd_kernel.toolkit.security.confinement import LEVELS, Level, Policy, SandboxError

Layers = Mapping[str, str]
"""Maps each layer to the reason that it is missing, or to "" if it is active."""

WITHOUT_FORK: Layers = dict.fromkeys(
    ("limits", "Landlock", "seccomp", "bubblewrap"), "it requires Linux"
)


def level_of(layers: Layers) -> Level:
    """Return the sandbox level that the isolation layers provide.

    >>> level_of({"limits": "", "Landlock": "old kernel", "seccomp": "", "bubblewrap": ""})
    'process'
    """
    if layers["limits"]:
        return "none"
    if layers["Landlock"] or layers["seccomp"]:
        return "process"
    return "kernel" if layers["bubblewrap"] else "namespaces"


def refusal(layers: Layers, policy: Policy) -> SandboxError | None:
    """Return an error if these layers are below the policy's minimum level."""
    level, least = level_of(layers), max(policy.least_level, "process", key=LEVELS.index)
    if LEVELS.index(level) >= LEVELS.index(least):
        return None
    if layers == WITHOUT_FORK:  # no setting helps
        return SandboxError(
            "The sandbox is not available on Windows, so run this code on Linux or in WSL.",
            "refused",
        )
    missing = "; ".join(f"{name}: {why}" for name, why in layers.items() if why)
    return SandboxError(
        f"The sandbox on this machine provides level {level} ({missing}), but at least {least} is "
        "required, so the code was not started. Run it on another machine, or lower least_level.",
        "refused",
    )
