"""Dask cluster basics that the settings, nodes that run on Dask, and deployments all need.

- `card`: a worker's description. `addresses`: which addresses need TLS.
- `dask_import`: imports Dask without side effects on logging.
- `config` and `mesh_config`: the settings of the cluster and the mesh.
"""
