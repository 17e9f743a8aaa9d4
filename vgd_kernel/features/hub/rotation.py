"""Steps of a hub restart: replaces workers, rotates tokens, and waits until workers can join."""

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.features.hub.folder import ADMIN_SERVICE, SERVICE, TOKENS, HubFolder
from vgd_kernel.features.hub.process import LIMIT_S, wait_for
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.client import Client

MOVE_S = 30.0
"""The time for a drained worker's replicas to move; those that fit no other worker never do."""


def workers_in(root: Path) -> list[psutil.Process]:
    """Return the embedded worker processes of the space in a folder."""
    return [
        process
        for process in psutil.process_iter(["cmdline", "cwd"])
        if "--embedded" in (process.info["cmdline"] or ())
        and process.info["cwd"] == str(root.resolve())
    ]


def renew_workers(space: Client, old: list[psutil.Process]) -> Iterator[str]:
    """Replace a space's ``old`` workers one at a time, and yield their names.

    Each is drained first, so its flows move with their state. A flow that fits no other worker is
    down until the replacement starts.

    Raises:
        VgdError: A replacement does not start, or the space does not respond.
    """

    def are_adopted() -> bool:
        pids = {each["pid"] for each in space.workers()}
        return all(each.pid in pids for each in old if each.is_running()) and _has_settled(space)

    if not old:
        return
    wait_for(are_adopted, MOVE_S)  # workers with another protocol version exit instead
    processes = {each.pid: each for each in old}
    for worker in space.workers():
        if worker["embedded"] and worker["pid"] in processes:
            _replace(space, worker["name"], processes[worker["pid"]])
            yield worker["name"]
    wait_for(lambda: _has_settled(space), MOVE_S)


def _replace(space: Client, name: str, process: psutil.Process) -> None:
    def namesakes() -> list[dict[str, Any]]:
        return [each for each in space.workers() if each["name"] == name]

    def is_empty() -> bool:
        return not any(each["deployments"] for each in namesakes()) and _has_settled(space)

    if len(space.workers()) > 1:
        space.drain(name)
        wait_for(is_empty, MOVE_S)
    with contextlib.suppress(psutil.NoSuchProcess):
        process.terminate()
    if not wait_for(lambda: any(each["pid"] != process.pid for each in namesakes())):
        raise PlatformError(
            f"Worker {name} was not replaced within {LIMIT_S:g} s. The other workers were not "
            "changed. See logs/ in the space's state folder."
        )


def _has_settled(space: Client) -> bool:
    return all(each["state"] not in ("starting", "waiting") for each in space.deployments())


def await_joining(space: Client, port: int) -> str:
    """Wait until remote workers can join a space; return the reason if they cannot."""
    problem = ""

    def is_decided() -> bool:
        nonlocal problem
        sockets = psutil.net_connections("tcp")
        listens = any(s.status == psutil.CONN_LISTEN and s.laddr.port == port for s in sockets)
        cluster = space.cluster()
        problem = cluster["problem"]
        return bool(problem or (cluster["scheduler"] and (listens or not port)))

    return problem if wait_for(is_decided, 2 * MOVE_S) else f"nothing is listening on port {port}"


def rotate_tokens(folder: HubFolder, database: str) -> None:
    """Regenerate the tokens and the cookie secret while the hub is stopped.

    JupyterHub never forgets a token that its configuration has named once, and its API cannot
    revoke those of services. So they are deleted in its database.
    """
    import sqlalchemy

    engine = sqlalchemy.create_engine(database)
    try:
        if sqlalchemy.inspect(engine).has_table("api_tokens"):
            revoke = sqlalchemy.text(
                "DELETE FROM api_tokens WHERE service_id IN "
                "(SELECT id FROM services WHERE name IN (:service, :admin))"
            )
            with engine.begin() as connection:
                connection.execute(revoke, {"service": SERVICE, "admin": ADMIN_SERVICE})
    finally:
        engine.dispose()
    for name in TOKENS:
        folder.renew(name)
