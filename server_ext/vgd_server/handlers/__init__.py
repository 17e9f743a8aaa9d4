"""The core's REST handlers, one file per resource; see `vgd_server.routes`."""
