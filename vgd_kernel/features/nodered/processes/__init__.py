"""``vgd serve --processes``: runs the tabs of one flows file on all cores of a machine.

The *main* process has the port, the admin API, the files and the tabs that cannot move. Each child
process runs a *share* of the other tabs. `affinity` finds the tabs that must stay together,
`planner` assigns them to processes, and `multiprocess_run` carries out the plan.
"""
