"""Runs node code off the event loop: in threads, in processes or on a Dask cluster."""
