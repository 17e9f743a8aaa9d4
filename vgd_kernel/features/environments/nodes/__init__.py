"""The python environment node."""
