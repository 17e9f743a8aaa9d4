"""This feature's tables in the server's store."""
