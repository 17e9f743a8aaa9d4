"""Jobs and runs hold references in place of the secrets in flow parameters and webhook URLs.

A notebook's parameters are unchanged, because they are written into its executed copy.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.apprise_urls import PREFIX, is_apprise_receiver
from vgd_kernel.features.jobs.model import Notify
from vgd_kernel.features.jobs.running.flow_parameters import STARTING, read_flow, secret_parameters
from vgd_kernel.features.jobs.running.targets import kind_of
from vgd_kernel.model.literal_secrets import references_in
from vgd_kernel.services.secrets import SecretStore


def stored_parameters(
    store: SecretStore, target: Path, values: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the values of parameters with references in place of secrets.

    Raises:
        TargetError: The flow cannot be read.
        PlatformError: The secrets cannot be stored.
    """
    texts = {k: v for k, v in values.items() if isinstance(v, str) and k not in STARTING}
    if not texts or kind_of(target) != "flow":
        return dict(values)
    declared = secret_parameters(read_flow(target).entries())
    return dict(values) | store.take_in(
        target,
        lambda intake: {
            k: intake.parameter(k, v, is_secret=k in declared) for k, v in texts.items()
        },
    )


def stored_notify(store: SecretStore, notify: Notify) -> Notify:
    """Return a notification with a reference in place of the password or key in its URL.

    All of an Apprise URL after its scheme is secret.
    """
    if is_apprise_receiver(notify.to) and not references_in(notify.to):
        scheme, _, rest = notify.to.strip().partition("://")
        reference = store.take_in("notifications", lambda intake: intake.reference("to", rest))
        return notify.model_copy(
            update={"to": f"{PREFIX * (scheme == 'https')}{scheme}://{reference}"}
        )
    moved = store.take_in("notifications", lambda intake: intake.fields({"to": notify.to}, ""))
    return notify.model_copy(update=moved)
