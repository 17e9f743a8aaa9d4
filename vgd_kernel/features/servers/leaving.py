"""How a server stops being one of several."""

from __future__ import annotations

import shutil
import time
from pathlib import Path

from vgd_kernel.features.servers import etcd as steps
from vgd_kernel.features.servers.campaign import server_key
from vgd_kernel.features.servers.errors import EtcdRefusedError, GroupError, NoMajorityError
from vgd_kernel.features.servers.etcd import Etcd
from vgd_kernel.features.servers.etcd_process import member_at
from vgd_kernel.features.servers.roster import Status
from vgd_kernel.features.servers.seat import Address, own_folder
from vgd_kernel.services.store.store import SEAT
from vgd_kernel.system.files import sync_folder
from vgd_kernel.system.sqlite import opened

PATIENCE_S = 12.0
"""etcd changes its membership only after the remaining members have been connected for 5 s."""


def remove(etcd: Etcd, server: Status) -> None:
    """Remove another server; raise `GroupError` if the rest would have no majority."""
    until_s, address = time.monotonic() + PATIENCE_S, Address.parse(server.address)
    staying = [each for each in etcd.addresses if each != address]
    while True:
        try:
            members = etcd.ask(staying[0], "cluster/member/list", {})["members"]
            if (member := member_at(members, address)) is None:
                break
            etcd.ask(staying[0], "cluster/member/remove", {"ID": member["ID"]}, slowness=3)
        except (NoMajorityError, EtcdRefusedError) as error:
            if time.monotonic() > until_s:
                raise GroupError(
                    f"Cannot remove {server.name} ({error}). The remaining servers must have a "
                    "majority. Remove unreachable servers first."
                ) from None
            staying.append(staying.pop(0))
            time.sleep(0.2)
    etcd.transact(then=[steps.delete(server_key(server.name))], patience_s=PATIENCE_S)


def forget_seat(state: Path) -> None:
    """Delete a state folder's group files, leaving its SQLite file unchanged."""
    folder = own_folder(state)
    if folder.exists():
        (state / SEAT).unlink(missing_ok=True)
        sync_folder(folder)
        shutil.rmtree(folder)


def set_aside(state: Path, why: str) -> Path:
    """Rename the SQLite file, so that nothing in it is run here; return its new path."""
    path, aside = state / "vgd.sqlite", state / f"vgd.{why}.sqlite"
    if path.exists():
        with opened(path) as connection:
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        path.replace(aside)
        sync_folder(state)
    return aside
