"""``vgd serve --processes``: the tabs of one flows file on all cores of a machine.

The *main* process keeps the port, the admin API, the files and the tabs that cannot leave it; each
further process runs a *share* of the other tabs. `bonds` finds what tabs have in common, `planner`
makes shares of that, `spread` carries a plan out.
"""
