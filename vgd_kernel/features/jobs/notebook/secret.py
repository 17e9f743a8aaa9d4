"""``vgd.secret``: reads a named secret in a notebook."""

import json
import sys

from vgd_kernel.app import secret_store
from vgd_kernel.features.jobs.running.folder import NO_SECRETS_IN_SANDBOX, SECRETS_VARIABLE
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.registry import installed
from vgd_kernel.settings import whole_environment
from vgd_kernel.toolkit.security.literal_secrets import reference_to
from vgd_kernel.toolkit.security.redaction import conceal, note_references


def secret(name: str) -> str:
    """Return a secret that was stored with ``vgd secret set NAME``.

    In a job, the value is masked in the executed copy, the log and the report.

    Raises:
        PlatformError: There is no such secret, or it cannot be read.
    """
    sent = json.loads(whole_environment().get(SECRETS_VARIABLE, "{}"))
    if sent is None:
        raise PlatformError(NO_SECRETS_IN_SANDBOX)
    value: str | None = sent.get(name) or secret_store(installed()).get(name)
    if value is None:
        raise PlatformError(
            f"There is no secret named {name!r}. Store it with `vgd secret set {name}`. For a job "
            "in a group's space, add `--space @GROUP`."
        )
    conceal(value)
    note_references(value, reference_to(name))
    if mask := getattr(sys, "vgd_mask", None):  # see `notebook_client.KERNEL_GUARD`
        mask(value)
    return value
