"""Backups of a folder, a space or a hub: taken while it runs, restored at any path."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("hub", "jobs"))
