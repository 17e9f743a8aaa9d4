"""The module for ``dask worker --preload``, which lets the worker host flows."""

from vgd_kernel.features.deployments.preload import dask_setup, dask_teardown

__all__ = ("dask_setup", "dask_teardown")
