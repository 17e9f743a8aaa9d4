"""Implementations of Node.js modules for isolates, used when Node.js is not available.

Each folder holds scripts that share one scope and return the modules that they define. Scripts call
``ask(kind, ...)`` for the work that the Python files beside them do. That work runs in the process
of the isolate, so under a sandbox it has the same limits as the function that asks for it.
"""
