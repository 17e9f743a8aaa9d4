"""REST routes for jobs, their runs and their reports."""
