"""The routes of the core, one file per resource; see `vgd_server.routes`."""
