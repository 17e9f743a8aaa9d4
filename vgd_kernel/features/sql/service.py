"""`SqlDatabases`, which opens the sql node's connections and imports drivers lazily."""

from dataclasses import replace

from vgd_kernel.features.sql.drivers.confined import ConfinedConnection
from vgd_kernel.features.sql.drivers.threaded import ThreadedConnection
from vgd_kernel.features.sql.model import AskModel, Connection, Database
from vgd_kernel.toolkit.security.confinement import Policy, SandboxError, Sandboxes, how_to_grant


class SqlDatabases:
    """Implements `vgd_kernel.features.sql.model.Databases`."""

    def open(
        self, database: Database, ask: AskModel, policy: Policy, sandboxes: Sandboxes | None
    ) -> Connection:
        if not policy.confined:
            return ThreadedConnection(database, ask)
        if overstep := database.oversteps(policy):
            raise SandboxError(
                f"The sandbox refused this database because it {overstep}. "
                + how_to_grant("node", "sql"),
                "network" if database.engine == "server" else "files",
            )
        database = replace(database, is_confined=True)
        if database.engine == "server":  # the SQL runs there, with the rights of the URL's user
            limit_s = min(database.timeout_s, policy.time_s)
            return ThreadedConnection(replace(database, timeout_s=limit_s), ask)
        assert sandboxes is not None, "a confining policy needs sandboxes"
        return ConfinedConnection(database, ask, policy, sandboxes)
