"""Backs up a running folder, space or hub, and restores it at any path.

A backup copies databases through SQLite, in a separate process, because closing a database file
would release the locks of a process that has it open. A restore unpacks into hidden folders and
then renames them, so it happens completely or not at all.

- Backing up: `contents` and `file_walk` select files, and `writer` copies them into the archive.
  `command` starts the process, `plans` schedules it, and `hub_periodic_task` follows a hub's plan.
- Restoring: `reader` validates the archive, `targets` checks the destinations, and `restore` puts
  it in place.
- The format: `manifest`, `compression` and `encryption`.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("audit", "hub", "jobs"))
