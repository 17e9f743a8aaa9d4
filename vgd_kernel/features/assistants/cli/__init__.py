"""The ``vgd mcp`` command, which serves the platform's tools to assistants."""

TASKS = {"extend": ("mcp",)}
