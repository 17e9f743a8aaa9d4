"""Passes the administrator's allowlist of community nodes to each space."""

from __future__ import annotations

from collections.abc import Mapping

from vgd_kernel.features.community.settings import PaletteSettings
from vgd_kernel.features.hub.settings import HubSettings
from vgd_kernel.model.security.confinement import listed
from vgd_kernel.settings import Settings


def palette_variables(settings: Settings, variables: Mapping[str, str]) -> dict[str, str]:
    """Return further variables for a space, whatever its owner's ``vgd.toml`` says.

    Args:
        settings: Of the service; its table ``[palette]`` applies to all spaces.
        variables: What the space gets so far; they take precedence over that table.
    """
    own = {
        name: variables.get(f"VGD_{name.upper()}") or None for name in PaletteSettings.model_fields
    }
    palette, result = settings.with_values({"palette": own})[PaletteSettings], {}
    if "palette_allow" in palette.model_fields_set:
        result["VGD_PALETTE_ALLOW"] = ",".join(palette.palette_allow) or "none"
    if "palette_scripts" in palette.model_fields_set:
        result["VGD_PALETTE_SCRIPTS"] = str(palette.palette_scripts)
    names = [pattern[:1] + pattern[1:].partition("@")[0] for pattern in palette.palette_allow]
    rules = [f"npm:{name}" for name in names if name.strip("*")]  # "*" vouches for no package
    if rules and settings[HubSettings].hub_runs_allowed_packages:
        allowed = listed(variables.get("VGD_SANDBOX_NODES", ""))
        result["VGD_SANDBOX_NODES"] = ", ".join([*allowed, *rules])
    return result
