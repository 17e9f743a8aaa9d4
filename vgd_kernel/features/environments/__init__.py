"""Python environments: a flow's own packages, modules and files, on every machine that runs it.

A *python environment* node declares them. A *bundle* is the lock and the hashes of the files; a
revision names its bundle by hash. The flow's Python nodes run in processes that see the environment
first (`services.confinement.confined_node`).

- `index` resolves requirements into one of the `locks`, which is valid for every platform, and
  downloads its wheels. Only the machine that locks needs an index.
- `bundles` reads the declaration and collects the files, which `local_files` finds. `local` serves
  runs on this machine.
- `transfer` sends a worker the files that it lacks, and `worker_part` receives them. A worker names
  files only by their hashes, and gets only those of the bundle.
- `prepared` builds and opens the environment of a bundle. `wheels` installs wheels, `cache` holds
  files and environments, and `uv` runs uv.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    exports=(
        "bundles", "cache", "index", "local", "local_files", "locks", "prepared", "settings",
        "transfer", "uv", "wheels",
    )
)  # fmt: skip
