"""Devices: the persistent list of the workers that a server did not start itself.

Every new link is screened here before the planner sees it: a clone is sent away, and the labels
that were set on the server replace the device's own. The list costs no traffic, because its facts
come from heartbeats and from the snapshots of the metrics collector.

- `service`: `Devices`, the entry point. `record`: what is remembered, and which of two machines is
  the original (pure). `store`: its table.
- `clones`: tells a second machine from one that has rebooted or moved, and stops it.
- `metrics`, `samples`: what the rules ``VgdDeviceOffline`` and ``VgdDeviceCloned`` watch.
- `worker_part`: the device's side.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("audit", "deployments", "monitoring"), exports=("service",))
