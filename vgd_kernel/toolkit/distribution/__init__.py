"""Running one flow on several workers or processes: placement, shared state and wires."""
