"""The *sql* node."""
