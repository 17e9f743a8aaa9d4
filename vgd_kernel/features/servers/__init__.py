"""High availability: several servers replicate one SQLite state through etcd.

Each server has the whole file and an etcd member beside it. One server is elected and runs the
platform; the followers forward requests to it. The leader's transactions enter a log in etcd before
they commit, and only while its *term* is the newest. The others replay the log or take a snapshot.
A server whose term has lapsed renews no worker's lease. A single server starts none of this.

- `member`: runs everything on one server. `membership`: its stored place in the group.
- `election` (pure) and `campaign`: leader election. `term`: the leader's right to write.
- `log`, `replica` and `member.Follower`: the transactions, and how followers apply them.
- `etcd` and `etcd_process`: the client and the process.
- `file_sync` and `records`: merge the files of secrets and the workers' authority through etcd.
- `enrollment` and `roster`: joining and leaving. `gate` and `keys`: the TLS port between servers.
- `webhooks`: followers forward the HTTP requests of deployments to the leader.
- `extension`: the Jupyter server's side. `extension.leadership` runs the platform while this server
  leads, and `extension.group_changes` goes from one server to several and back.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), routes=("/server-tokens", "/servers"))
