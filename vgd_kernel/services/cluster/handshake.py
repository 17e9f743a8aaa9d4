"""The frozen part of the protocol, which a server shares with the workers of every release.

A cluster runs one release, and every build has its own version (`vgd_kernel._source_version`). A
worker is therefore *outdated* unless its version equals the server's, even if it is newer. The
processes of one installation, editable or not, share the version in its metadata.

An outdated worker keeps running the flows that it has saved on its disk, and can be upgraded. That
needs the following, so **never rename or remove any of it, or change its meaning**. Optional fields
may be added. Everything else between servers and workers changes freely.

- **Finding the worker:** enrollment, the mesh's greeting and ``card`` request, the card in Dask's
  worker information, and the uplink's hello and streams.
- **The connection:** TLS, the frames of `deployments.channel`, and the heartbeat port.
- **The handshake:** the server sends ``{"token"}``. The worker answers with its ``card`` (see
  `card.WorkerCard`), ``modules`` and ``hosted``, which has the ``name``, ``epoch`` and
  ``when_alone`` of each running replica. Those with ``when_alone`` ``once`` are not saved.
- **The requests** in `REQUESTS`, with their answers.
"""

from importlib.metadata import version

RELEASE = version("visualgriddev")
"""The version of the running code; the installed package may be upgraded later."""

PROTOCOL = 4
"""The version of this frozen part. Raising it would cut off workers from remote upgrades."""

REQUESTS: dict[str, tuple[str, ...]] = {
    # The worker stays connected, and its certificate stays valid.
    "beat": ("since", "free"),
    "leader": ("term", "schedulers", "join_addresses"),
    "cluster": ("cluster",),
    "certify": (),
    "trust": ("certificate", "revoked", "barred", "doors"),
    "ping": (),
    "clone": ("reason",),
    # A replica that must end there pushes its state and stops, so that it never runs twice.
    "follow": ("name", "after", "state_version"),
    "stop": ("name", "epoch"),
    # The upgrade. Its steps are status, plan, compare, install, activate and discard.
    "upgrade": (
        "upgrade", "step", "expected", "is_canceled", "version", "python", "requires", "lock",
        "timeout_s", "soak_s",
    ),
    "wheels": ("lock", "skip"),
    "blob": ("digest", "size", "offset", "data"),
}  # fmt: skip
"""The only requests that an outdated worker gets, with their fields."""

OUTDATED = "is outdated:"
"""Follows the worker's name in `why_outdated`."""


def is_outdated(worker_version: str) -> bool:
    """Return whether a worker's version is that of another release, or is unknown."""
    return worker_version != RELEASE


def why_outdated(worker: str, worker_version: str) -> str:
    """Return a sentence that says that a worker is outdated, and one on how to upgrade it."""
    target = "WHEEL" if "+" in RELEASE else RELEASE  # only releases are on the index
    return (
        f"Worker {worker} {OUTDATED} it runs {worker_version or 'an unknown version'}, and the "
        f"server runs {RELEASE}. Upgrade it with `vgd device upgrade {worker} --to {target}`, or "
        "install the server's version on its machine."
    )
