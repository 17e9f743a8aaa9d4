"""What the form of a node knows of tables: see `vgd_kernel.features.tables.preview`."""
