"""The schema migrations of the server's store.

The steps of all features form one numbered list, because a file has one version. A new table is one
more script at the end. What SQL cannot do is a numbered step in ``store/migrations.py`` of the
feature that owns the data, such as jobs or deployments; these run after all scripts.
"""

from vgd_kernel.system.sqlite import DATA_VERSIONS

MIGRATIONS: tuple[str, ...] = (
    """
    CREATE TABLE deployment (
        name TEXT PRIMARY KEY,
        revision INTEGER NOT NULL,
        desired TEXT NOT NULL CHECK (desired IN ('running', 'stopped')),
        owner TEXT NOT NULL,
        created REAL NOT NULL,
        updated REAL NOT NULL,
        epoch INTEGER NOT NULL DEFAULT 0,
        worker TEXT NOT NULL DEFAULT ''
    ) STRICT;
    CREATE TABLE revision (
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        number INTEGER NOT NULL,
        flow TEXT NOT NULL,
        labels TEXT NOT NULL,
        environment TEXT NOT NULL,
        owner TEXT NOT NULL,
        created REAL NOT NULL,
        PRIMARY KEY (deployment, number)
    ) STRICT;
    CREATE TABLE journal (
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        seq INTEGER NOT NULL,
        kind TEXT NOT NULL,
        node TEXT NOT NULL,
        body TEXT NOT NULL,
        PRIMARY KEY (deployment, seq)
    ) STRICT;
    CREATE TABLE cursor (
        deployment TEXT PRIMARY KEY REFERENCES deployment (name) ON DELETE CASCADE,
        seq INTEGER NOT NULL,
        epoch INTEGER NOT NULL,
        source_seq INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE job (
        id TEXT PRIMARY KEY,
        name TEXT NOT NULL,
        notebook TEXT NOT NULL,
        cron TEXT NOT NULL,
        timezone TEXT NOT NULL,
        parameters TEXT NOT NULL,
        paused INTEGER NOT NULL,
        owner TEXT NOT NULL,
        created REAL NOT NULL
    ) STRICT;
    CREATE TABLE job_run (
        id TEXT PRIMARY KEY,
        job TEXT NOT NULL REFERENCES job (id) ON DELETE CASCADE,
        state TEXT NOT NULL,
        scheduled REAL NOT NULL,
        due TEXT,
        started REAL,
        finished REAL,
        output TEXT NOT NULL,
        results TEXT NOT NULL,
        error TEXT NOT NULL,
        UNIQUE (job, due)
    ) STRICT;
    CREATE INDEX job_run_by_time ON job_run (job, scheduled);
    """,
    """
    CREATE TABLE state (
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        store BLOB NOT NULL,
        scope BLOB NOT NULL,
        key BLOB NOT NULL,
        value BLOB NOT NULL,
        PRIMARY KEY (deployment, store, scope, key)
    ) STRICT, WITHOUT ROWID;
    CREATE TABLE state_cursor (
        deployment TEXT PRIMARY KEY REFERENCES deployment (name) ON DELETE CASCADE,
        epoch INTEGER NOT NULL,
        version INTEGER NOT NULL
    ) STRICT;
    """,
    "ALTER TABLE revision ADD COLUMN strict INTEGER NOT NULL DEFAULT 0",
    # a deployment runs as replicas ("copy"), each with its own epoch, worker and state
    """
    CREATE TABLE copy (
        id TEXT PRIMARY KEY,
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        epoch INTEGER NOT NULL,
        worker TEXT NOT NULL
    ) STRICT;
    INSERT INTO copy SELECT name, name, epoch, worker FROM deployment;
    CREATE TABLE copy_state (
        copy TEXT NOT NULL REFERENCES copy (id) ON DELETE CASCADE,
        store BLOB NOT NULL,
        scope BLOB NOT NULL,
        key BLOB NOT NULL,
        value BLOB NOT NULL,
        PRIMARY KEY (copy, store, scope, key)
    ) STRICT, WITHOUT ROWID;
    INSERT INTO copy_state SELECT * FROM state;
    DROP TABLE state;
    CREATE TABLE copy_state_cursor (
        copy TEXT PRIMARY KEY REFERENCES copy (id) ON DELETE CASCADE,
        epoch INTEGER NOT NULL,
        version INTEGER NOT NULL
    ) STRICT;
    INSERT INTO copy_state_cursor SELECT * FROM state_cursor;
    DROP TABLE state_cursor;
    CREATE TABLE journal_cursor (
        deployment TEXT PRIMARY KEY REFERENCES deployment (name) ON DELETE CASCADE,
        seq INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE journal_source (
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        copy TEXT NOT NULL,
        epoch INTEGER NOT NULL,
        seq INTEGER NOT NULL,
        PRIMARY KEY (deployment, copy)
    ) STRICT, WITHOUT ROWID;
    INSERT INTO journal_cursor SELECT deployment, seq FROM cursor;
    INSERT INTO journal_source SELECT deployment, deployment, epoch, source_seq FROM cursor;
    DROP TABLE cursor;
    ALTER TABLE revision ADD COLUMN placement TEXT NOT NULL DEFAULT '{}';
    ALTER TABLE deployment ADD COLUMN replicas TEXT NOT NULL DEFAULT '{}';
    """,
    # a job is a `JobPlan` as JSON, with separate columns for its schedule
    """
    CREATE TABLE scheduled_job (
        id TEXT PRIMARY KEY,
        created REAL NOT NULL,
        due REAL,
        had REAL,
        body TEXT NOT NULL
    ) STRICT;
    CREATE INDEX scheduled_job_by_due ON scheduled_job (due) WHERE due IS NOT NULL;
    CREATE INDEX scheduled_job_after ON scheduled_job (json_extract(body, '$.trigger.job'))
        WHERE json_extract(body, '$.trigger.job') IS NOT NULL;
    INSERT INTO scheduled_job SELECT id, created, NULL, NULL, json_object(
        'id', id, 'name', name, 'target', notebook, 'parameters', json(parameters),
        'paused', json(iif(paused, 'true', 'false')), 'owner', owner, 'created', created,
        'catch_up', 'skip', 'trigger', iif(
            cron = '', json_object('kind', 'none'),
            json_object('kind', 'cron', 'cron', cron, 'timezone', timezone)
        )
    ) FROM job;
    CREATE TABLE scheduled_run (
        id TEXT PRIMARY KEY,
        job TEXT NOT NULL REFERENCES scheduled_job (id) ON DELETE CASCADE,
        state TEXT NOT NULL,
        scheduled REAL NOT NULL,
        ready REAL NOT NULL,
        body TEXT NOT NULL
    ) STRICT;
    CREATE INDEX scheduled_run_by_job ON scheduled_run (job, scheduled);
    CREATE INDEX scheduled_run_by_time ON scheduled_run (scheduled);
    CREATE INDEX scheduled_run_unfinished ON scheduled_run (state)
        WHERE state IN ('queued', 'running');
    INSERT INTO scheduled_run SELECT id, job, state, scheduled, scheduled, json_object(
        'id', id, 'job', job, 'state', state, 'scheduled', scheduled, 'started', started,
        'finished', finished, 'output', output, 'results', json(results), 'error', error
    ) FROM job_run;
    DROP TABLE job_run;
    DROP TABLE job;
    """,
    "CREATE TABLE job_notice (number INTEGER PRIMARY KEY, body TEXT NOT NULL) STRICT",
    """
    CREATE INDEX scheduled_job_by_kind ON scheduled_job (json_extract(body, '$.trigger.kind'));
    CREATE TABLE job_files (
        job TEXT PRIMARY KEY REFERENCES scheduled_job (id) ON DELETE CASCADE,
        pattern TEXT NOT NULL,
        files TEXT NOT NULL
    ) STRICT;
    """,
    "CREATE TABLE job_message (number INTEGER PRIMARY KEY, digest TEXT NOT NULL) STRICT",
    """
    CREATE TABLE incident (id INTEGER PRIMARY KEY, closed REAL, body TEXT NOT NULL) STRICT;
    CREATE TABLE healing_rule (
        deployment TEXT NOT NULL,
        remedy TEXT NOT NULL,
        mode TEXT NOT NULL,
        owner TEXT NOT NULL,
        PRIMARY KEY (deployment, remedy)
    ) STRICT;
    CREATE TABLE set_aside (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        body TEXT NOT NULL
    ) STRICT;
    CREATE INDEX set_aside_by_deployment ON set_aside (deployment, id);
    """,
    "CREATE TABLE alerting (id INTEGER PRIMARY KEY, body TEXT NOT NULL) STRICT",
    """
    CREATE TABLE outcome (
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        number INTEGER NOT NULL,
        body TEXT NOT NULL,
        PRIMARY KEY (deployment, number)
    ) STRICT, WITHOUT ROWID;
    """,
    "CREATE TABLE cluster (id TEXT PRIMARY KEY) STRICT",
    "ALTER TABLE revision ADD COLUMN origin TEXT NOT NULL DEFAULT '{}'",
    # 1 if the row had no literal secrets when the first migration of deployments ran
    "ALTER TABLE revision ADD COLUMN secretless INTEGER NOT NULL DEFAULT 0",
    """
    CREATE TABLE job_approval (
        job TEXT PRIMARY KEY REFERENCES scheduled_job (id) ON DELETE CASCADE,
        body TEXT NOT NULL
    ) STRICT
    """,
    "CREATE TABLE sandbox (subject TEXT PRIMARY KEY, body TEXT NOT NULL) STRICT",
    """
    CREATE TABLE message_history (
        deployment TEXT NOT NULL REFERENCES deployment (name) ON DELETE CASCADE,
        id TEXT NOT NULL,
        started REAL NOT NULL,
        is_failed INTEGER NOT NULL,
        bytes INTEGER NOT NULL,
        summary TEXT NOT NULL,
        body TEXT NOT NULL,
        PRIMARY KEY (deployment, id)
    ) STRICT
    """,
    "ALTER TABLE revision ADD COLUMN devices TEXT NOT NULL DEFAULT '{}'",
    "CREATE TABLE device (name TEXT PRIMARY KEY, body TEXT NOT NULL) STRICT",
    """
    CREATE TABLE worker_upgrade (
        number INTEGER PRIMARY KEY,
        id TEXT NOT NULL UNIQUE,
        body TEXT NOT NULL
    ) STRICT
    """,
    """
    CREATE TABLE bundle_file (
        digest TEXT NOT NULL,
        deployment TEXT NOT NULL,
        start INTEGER NOT NULL,
        data BLOB NOT NULL,
        PRIMARY KEY (digest, deployment, start)
    ) STRICT
    """,
    # 1 if the row had no secret parameters when the first migration of jobs ran
    "ALTER TABLE scheduled_job ADD COLUMN secretless INTEGER NOT NULL DEFAULT 0",
    "CREATE TABLE released_value (digest TEXT PRIMARY KEY) STRICT",
    """
    CREATE TABLE job_watermark (
        job TEXT NOT NULL REFERENCES scheduled_job (id) ON DELETE CASCADE,
        source TEXT NOT NULL,
        step TEXT NOT NULL,
        field TEXT NOT NULL,
        value TEXT NOT NULL,
        seen TEXT NOT NULL,
        PRIMARY KEY (job, source)
    ) STRICT
    """,
    "ALTER TABLE job_watermark ADD COLUMN schema TEXT NOT NULL DEFAULT ''",
    "ALTER TABLE revision ADD COLUMN models TEXT NOT NULL DEFAULT '{}'",
    # no foreign key: the writes of a removed job still make other results stale
    """
    CREATE TABLE job_datasets (job TEXT PRIMARY KEY, body TEXT NOT NULL) STRICT;
    CREATE TABLE job_refresh (id TEXT PRIMARY KEY, body TEXT NOT NULL) STRICT;
    """,
    """
    CREATE TABLE job_day (
        job TEXT NOT NULL REFERENCES scheduled_job (id) ON DELETE CASCADE,
        zone TEXT NOT NULL,
        day TEXT NOT NULL,
        run TEXT NOT NULL,
        state TEXT NOT NULL,
        due REAL NOT NULL,
        scheduled REAL NOT NULL,
        backfill TEXT NOT NULL,
        body TEXT NOT NULL,
        PRIMARY KEY (job, zone, day)
    ) STRICT
    """,
    "ALTER TABLE job_watermark ADD COLUMN details TEXT NOT NULL DEFAULT '{}'",
    DATA_VERSIONS,
    """
    CREATE TABLE job_append (
        job TEXT NOT NULL REFERENCES scheduled_job (id) ON DELETE CASCADE,
        due INTEGER NOT NULL,
        run TEXT NOT NULL,
        dataset TEXT NOT NULL,
        label TEXT NOT NULL,
        parameters TEXT NOT NULL,
        PRIMARY KEY (job, due, run, dataset)
    ) STRICT
    """,
)
"""One script per schema version; released ones are never changed, only followed by others."""

LOCAL_TABLES: tuple[str, ...] = (
    "journal",
    "journal_cursor",
    "journal_source",
    "message_history",
)
"""Tables that each of several servers keeps for itself, written by ``transaction(local=True)``."""
