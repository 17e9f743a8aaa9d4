"""REST routes for shares, usage, limits and the files of a group."""
