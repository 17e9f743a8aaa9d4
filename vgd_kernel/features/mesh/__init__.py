"""Machines that find and watch each other without a server, relay for each other, and are drawn.

`node.Mesh` is one member. `survey.Survey` is the server's picture of them all; it also works on one
machine, where no member is started.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), public=("notebook:mesh",))
