"""Adds ``--join`` to ``vgd serve`` (`vgd_kernel.cli.serve`)."""

from __future__ import annotations

import logging
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from vgd_kernel.settings import Settings


async def join(invitation: str, settings: Settings, folder: Path, *, has_file: bool) -> None:
    """Join the folder's server to a server group, unless it is already a member."""
    from vgd_kernel.features.servers.membership import require_extra
    from vgd_kernel.model.errors import FlowError
    from vgd_kernel.settings import identity_folder, security_folder, state_folder

    if has_file:
        raise FlowError(
            "--join cannot be used with a flows file: servers share deployments and jobs, but a "
            "flows file runs standalone. Omit the file and deploy it with `vgd deploy`."
        )
    require_extra()
    from vgd_kernel.features.servers import enrollment

    membership = await enrollment.join(
        invitation,
        state_folder(settings, folder),
        settings.store,
        settings.cluster.listen,
        trusted=[identity_folder(settings), security_folder(settings) / "authority"],
    )
    logging.getLogger(__name__).info(
        "Running as server %s at %s", membership.name, membership.address
    )
