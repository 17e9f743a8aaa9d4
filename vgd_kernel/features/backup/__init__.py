"""Backups of a folder, a space or a hub: taken while it runs, restored at any path.

A backup copies databases through SQLite, in a separate process, because closing a database file
would release the locks of a process that has it open. A restore unpacks into hidden folders and
then renames them, so it happens completely or not at all.

- Backing up: `contents` and `walking` select files, `snapshots` copies each consistently, and
  `writing` makes the archive. `command` starts the process, and `plans` schedules it.
  `hub_chore` follows a hub's plan.
- Restoring: `reading` validates the archive, `targets` checks the destinations, and `restoring`
  and `staging` put it in place. `revocations` keeps removed devices out.
- The format: `manifest`, `compression`, and `sealing` (encryption with age).
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("audit", "hub", "jobs"))
