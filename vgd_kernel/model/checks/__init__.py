"""Validation of a flow. `validation.check` runs the other modules, one per kind of problem."""
