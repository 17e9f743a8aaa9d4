"""Several servers with one state: etcd orders and keeps the transactions of the SQLite file.

Each server has the whole file and an etcd member beside it. One server is elected and runs the
platform; the followers forward requests to it. The leader's transactions enter a log in etcd before
they commit, and only while its *term* is the newest. The others replay the log or take a snapshot.
A server whose term has lapsed renews no worker's lease. A single server starts none of this.

- `member`: drives everything on one server. `seat`: what a server knows about its group at startup.
- `election` (pure) and `campaign`: who leads. `term`: the leader's right to write.
- `log`, `replica` and `following`: the transactions, and how followers apply them.
- `etcd`, `etcd_process` and `upkeep`: the client, the process, and compaction.
- `sharing` and `records`: secrets and the workers' authority are files, merged through etcd.
- `joining`, `leaving` and `roster`: membership. `gate` and `keys`: the TLS port between servers.
- `standby`: answers reads while nobody leads.
- `extension`: the Jupyter server's side. `extension.leading` runs the platform while this server
  leads, and `extension.grouping` goes from one server to several and back.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), exports=("joining", "seat"))
