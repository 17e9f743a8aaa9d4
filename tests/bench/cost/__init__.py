"""The fixed costs of scripts, commands and servers."""
