"""SQLite tables that the flows of a machine share, replicated across workers."""
