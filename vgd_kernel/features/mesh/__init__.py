"""The picture of the mesh: which machines there are, what runs on them, and how they are linked.

The leading server asks its workers and the gossip, and keeps the pictures of one day. This also
works on a single machine, where no member of the mesh is started. Discovery, gossip and relays are
in `deployments.mesh`.

- `survey`: takes the pictures. `drawing`: makes one from all reports.
- `picture`: the data, and the changes between two pictures. `history`: their SQLite file.
- `reading`: a picture as text, for the command line and for `notebook`.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), public=("notebook:mesh",))
