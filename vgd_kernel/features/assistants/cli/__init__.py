"""``vgd mcp``."""
