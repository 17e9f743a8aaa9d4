"""The platform as an MCP server for coding assistants: ``vgd mcp``.

Each tool in `tools` calls the REST API with the user's token, so an assistant has the same
permissions as its user. Flows that call or offer MCP tools belong to the feature ``agents``.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments", "jobs"))
