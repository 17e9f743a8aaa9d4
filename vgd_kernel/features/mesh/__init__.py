"""Snapshots of the mesh topology: the machines, what runs on them, and their links.

The leading server queries its workers and the gossip protocol, and retains snapshots for one day.
This also works on a single machine, where no mesh member is started. Discovery, gossip and relays
are in `deployments.mesh`.

- `survey`: takes the snapshots. `builder`: merges all reports into one.
- `snapshot`: the data model, and the changes between two snapshots. `history`: their SQLite file.
- `formatting`: a snapshot as text, for the command line and for `notebook`.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), public=("notebook:mesh",), routes=("/mesh",))
