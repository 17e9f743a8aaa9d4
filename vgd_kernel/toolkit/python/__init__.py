"""Support for users' Python code: signatures, static analysis, results and environments."""
