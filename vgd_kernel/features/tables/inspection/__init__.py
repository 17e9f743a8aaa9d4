"""Table previews for node forms; `vgd_kernel.features.tables.preview` has the protocol."""
