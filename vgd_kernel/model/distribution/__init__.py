"""Running one flow on several workers or processes: placement, partitions and their wires."""
