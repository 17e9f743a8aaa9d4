"""Several servers with one state: etcd orders and keeps the transactions of the SQLite file.

Each server has the whole file and an etcd member beside it (`etcd_process`). One server is elected
(`election`) and runs the platform. A transaction of its store becomes an entry of a log in etcd
before it is committed to the file (`term`, `log`); the others replay the entries (`replica`).
Secrets and the workers' authority are files, and are merged through etcd (`sharing`). `member`
drives all of it, `group` adds and removes servers, and `gate` is where servers meet.

Nothing here is imported while there is one server.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",))
