"""The notebook API for a hub: sharing, resource usage, and the canvas's list of spaces."""
