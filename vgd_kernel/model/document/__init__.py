"""Functions on flow documents: formatting, wiring, subflows, pins and the ``vgd`` settings."""
