"""Upgrades workers from the server, in waves, with an automatic rollback on each device.

On the server, `release` checks the wheel, the pure `progress` decides which devices are next, and
`service` takes each through its steps. Every step can be repeated, so a restarted server continues.

On a device, `upgrader` responds. It finds the packages that must change, and puts them in a virtual
environment on top of the *base*, the installation that the worker's command starts.
`worker_start_hook` passes every start on to the version that `versions`
records. The first start of a version is a `trial`: it runs as a child of the old version, which
decides.

The requests are frozen (`services.cluster.handshake`), because workers of other releases get them.

Different versions read `versions.State` and `trial.Report`, so only add optional fields to them. A
rollback restores no data: the replaced version must be able to open what a worker stores.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "deployments", "devices", "environments", "monitoring"),
    routes=("/upgrades",),
)
