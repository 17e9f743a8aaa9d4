"""Live pages with many viewers, beside Node-RED with Dashboard 2.0."""
