"""Devices: the persistent list of the workers that a server did not start itself.

Every new link is screened here before the planner sees it: a clone is rejected, and the labels that
were set on the server replace the device's own. The list costs no traffic, because its data comes
from heartbeats and from the snapshots of the metrics collector.

- `service`: `Devices`, the entry point, and its table. `record`: a device's stored state (pure).
- `metrics`: the inputs of the rules ``VgdDeviceOffline`` and ``VgdDeviceCloned``.
- `worker_part`: the device's side.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "deployments", "monitoring"), exports=("service",), routes=("/devices",)
)
