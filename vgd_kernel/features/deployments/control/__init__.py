"""The control plane on the server: places replicas on workers and tracks their status."""
