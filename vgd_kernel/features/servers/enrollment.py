"""Group membership changes: creating a group, joining it with a one-time token, and leaving.

A token holds a secret and the fingerprint of the servers' authority. The new server sends the
secret only after the other side has presented a certificate from that authority. etcd stores the
secret's digest under a lease, and lets only one server redeem it.
"""

import base64
import contextlib
import hashlib
import logging
import secrets
import shutil
import ssl
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.hashes import SHA256

from vgd_kernel.features.servers import etcd as steps
from vgd_kernel.features.servers.campaign import SERVERS, server_key
from vgd_kernel.features.servers.errors import EtcdRefusedError, GroupError, NoMajorityError
from vgd_kernel.features.servers.etcd import Etcd
from vgd_kernel.features.servers.etcd_process import member_at
from vgd_kernel.features.servers.gate import connect_to_gate, receive, send
from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.membership import Address, Membership, choose_place, own_folder
from vgd_kernel.features.servers.roster import Status
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.security.identity import AUTHORITY
from vgd_kernel.services.security.names import check_name
from vgd_kernel.services.store import StoreSettings
from vgd_kernel.services.store.store import MEMBERSHIP_FILE, is_replica
from vgd_kernel.system.files import sync_folder
from vgd_kernel.system.sqlite import lock, opened
from vgd_kernel.toolkit.net.loopback import is_loopback

SECRET_BYTES = 16
FINGERPRINT_BYTES = 32

MAX_SERVERS = 7
"""Every write waits for a majority; etcd advises against more."""

TIMEOUT_S = 10.0

_UNUSED = "unused"

logger = logging.getLogger(__name__)


def create_group(state: Path, settings: StoreSettings, listen: str) -> None:
    """Create a new group's keys and membership file; the server's `Member` does the rest.

    Raises:
        GroupError: A prerequisite is missing.
    """
    name, address = choose_place(settings, listen)
    delete_membership(state)  # left by an earlier attempt
    Keys.create(own_folder(state), name, address.host)
    Membership(secrets.token_hex(8), name, str(address)).write(state)


def invite(etcd: Etcd, keys: Keys, *, lifetime_s: float) -> str:
    """Return ``TOKEN@HOST:PORT``, with which one server can join."""
    secret = secrets.token_bytes(SECRET_BYTES)
    lease = etcd.call("lease/grant", {"TTL": max(1, int(lifetime_s))}, retry_for_s=TIMEOUT_S)["ID"]
    key = _token_key(secret)
    etcd.transact(
        [steps.changed_at(key, 0)], [steps.put(key, _UNUSED, lease=lease)], retry_for_s=TIMEOUT_S
    )
    return f"{(secret + keys.fingerprint).hex()}@{etcd.addresses[0]}"


def admit(
    etcd: Etcd, keys: Keys, membership: Membership, request: dict[str, Any], authority: Path | None
) -> dict[str, Any]:
    """Handle a request from `join`. The token is consumed only on success.

    ``authority`` is the folder of the workers' certificate authority.

    Raises:
        GroupError: The request is rejected.
    """
    try:
        key = _token_key(base64.b64decode(request["secret"]))
        new = Status(check_name(request["name"]), str(Address.parse(request["address"])))
    except KeyError, ValueError, TypeError, AttributeError:
        raise GroupError("Invalid join request. It needs secret, name and address.") from None
    look = [steps.get(key), steps.get_below(SERVERS)]
    token, servers = etcd.transact(then=look, retry_for_s=TIMEOUT_S).items
    _require_unused(token)
    others = [Status.from_text(item.value) for item in servers]
    _require_room(new, others)
    own_authority = _workers_authority(authority)
    if own_authority and request.get("authority") not in ("", own_authority):
        raise GroupError(
            "This machine already has its own certificate authority or identity (`vgd ca`). Set "
            "VGD_STATE_DIR to an empty folder, and join again."
        )
    mark = secrets.token_hex(8)
    token, servers = etcd.transact(
        [steps.holds(key, _UNUSED), steps.changed_at(server_key(new.name), 0)],
        [steps.put(key, mark, ignore_lease=True), steps.put(server_key(new.name), new.to_text()),
         *look],
        look,
        retry_for_s=TIMEOUT_S,
    ).items[-2:]  # fmt: skip
    if not token or token[0].value != mark.encode():  # lost a race
        _require_unused(token)
        _require_room(new, [new])
    logger.info("Server %s at %s is joining", new.name, new.address)
    return {
        "group": membership.group,
        "ticket": next(item.created for item in servers if item.key == server_key(new.name)),
        "others": [other.address for other in others],
        "key": keys.authority_key.read_text("ascii"),
    }


async def join(
    invitation: str, state: Path, settings: StoreSettings, listen: str, *, trusted: list[Path]
) -> Membership:
    """Join a state folder to a group, unless it is already a member.

    Args:
        invitation: The result of `invite`.
        state: The state folder, which must hold no deployments or jobs.
        settings: This server's name, port and etcd program.
        listen: This server's address.
        trusted: The folders of this machine's identity and authority for workers.

    Raises:
        GroupError: This server cannot join.
        PeerError: The other server is unreachable, does not match the token, or refuses.
    """
    secret, fingerprint, gate = _read_invitation(invitation)
    if is_replica(state):
        if Keys(own_folder(state)).fingerprint != fingerprint:
            raise GroupError(
                f"{state} already belongs to another group of servers. Remove it from that group "
                "first (`vgd servers remove`), or set VGD_STATE_DIR."
            )
        return Membership.read(state)
    name, address = choose_place(settings, listen)
    request = {
        "op": "join",
        "secret": base64.b64encode(secret).decode(),
        "name": name,
        "address": str(address),
        "authority": next(filter(None, map(_workers_authority, trusted)), ""),
    }
    with _lock_empty_folder(state):
        root, answer = await _request_join(gate, fingerprint, request)
        move_database_aside(state, "before-join")
        delete_membership(state)
        Keys.create(own_folder(state), name, address.host, (root, answer["key"].encode()))
        membership = Membership(
            answer["group"], name, str(address), tuple(answer["others"]), answer["ticket"]
        )
        membership.write(state)
    return membership


async def _request_join(
    gate: Address, fingerprint: bytes, request: dict[str, Any]
) -> tuple[bytes, dict[str, Any]]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE  # the certificate is checked against the token, below
    try:
        async with connect_to_gate(gate, context) as (reader, writer, greeting):
            root = str(greeting.get("authority")).encode()
            shown = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
            if not _is_trusted(shown, root, fingerprint):
                raise PeerError(
                    f"{gate} is not one of the servers that issued the token, so nothing was sent "
                    "to it. Check the address."
                )
            send(writer, request)
            return root, await receive(reader)
    except OSError as error:
        raise PeerError(
            f"No server is responding at {gate}: {str(error) or 'timeout'}. Check that the server "
            "that issued the token is running and that the port is reachable."
        ) from None


def _is_trusted(certificate: bytes, root: bytes, fingerprint: bytes) -> bool:
    try:
        authority = x509.load_pem_x509_certificate(root)
        x509.load_der_x509_certificate(certificate).verify_directly_issued_by(authority)
    except ValueError, TypeError, InvalidSignature:
        return False
    return authority.fingerprint(SHA256()) == fingerprint


def _read_invitation(invitation: str) -> tuple[bytes, bytes, Address]:
    token, _, address = invitation.strip().partition("@")
    with contextlib.suppress(ValueError):
        data = bytes.fromhex(token)
        if len(data) == SECRET_BYTES + FINGERPRINT_BYTES:
            return data[:SECRET_BYTES], data[SECRET_BYTES:], Address.parse(address)
    raise GroupError(
        "--join requires a server token, TOKEN@HOST:PORT, as printed by `vgd servers token`. A "
        "token from `vgd ca token` is for `vgd worker --join`."
    )


@contextlib.contextmanager
def _lock_empty_folder(state: Path) -> Iterator[None]:
    """Lock a state folder, and check that it has no deployments or jobs."""
    state.mkdir(parents=True, exist_ok=True, mode=0o700)
    held = lock(state / "lock.sqlite")
    if held is None:
        raise GroupError(f"A server is already running with {state}. Stop it, and join again.")
    with contextlib.closing(held):
        if _has_work(state / "vgd.sqlite"):
            raise GroupError(
                f"{state} contains deployments or jobs, which joining would replace. Join from "
                "another folder, or create the token here and have the others join."
            )
        yield


def _has_work(database: Path) -> bool:
    if not database.exists():
        return False
    with opened(database) as connection:
        tables = {name for (name,) in connection.execute("SELECT name FROM sqlite_master")}
        return any(
            connection.execute(f"SELECT 1 FROM {table} LIMIT 1").fetchall()  # noqa: S608 - constants
            for table in tables & {"deployment", "job", "scheduled_job"}
        )


def _require_unused(token: list[steps.Item]) -> None:
    if not token or token[0].value != _UNUSED.encode():
        raise GroupError(
            f"The token {'was already used' if token else 'is unknown or expired'}. Create a new "
            "one for each server with `vgd servers token`."
        )


def _require_room(new: Status, others: list[Status]) -> None:
    address = Address.parse(new.address)
    for other in others:
        if new.name == other.name or new.address == other.address:
            raise GroupError(
                f"Server {other.name} already exists at {other.address}. Use another name and "
                "address (VGD_SERVER_NAME, VGD_SERVER_PORT). If this server replaces it, run `vgd "
                f"servers remove {other.name}` first."
            )
        if is_loopback(address.host) != is_loopback(Address.parse(other.address).host):
            raise GroupError(
                f"{address} and {other.address} cannot reach each other. Set VGD_LISTEN to an "
                "address at which the other servers can reach this machine."
            )
    if len(others) >= MAX_SERVERS:
        raise GroupError(
            f"There are already {len(others)} servers, and the limit is {MAX_SERVERS}."
        )


def _workers_authority(folder: Path | None) -> str:
    path = None if folder is None else folder / AUTHORITY
    return path.read_text("ascii") if path is not None and path.exists() else ""


def _token_key(secret: bytes) -> str:
    return f"token/{hashlib.sha256(secret).hexdigest()}"


REMOVE_TIMEOUT_S = 12.0
"""etcd changes its membership only after the remaining members have been connected for 5 s."""


def remove_member(etcd: Etcd, server: Status) -> None:
    """Remove another server; raise `GroupError` if the rest would have no majority."""
    until_s, address = time.monotonic() + REMOVE_TIMEOUT_S, Address.parse(server.address)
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
    etcd.transact(then=[steps.delete(server_key(server.name))], retry_for_s=REMOVE_TIMEOUT_S)


def delete_membership(state: Path) -> None:
    """Delete a state folder's group files, leaving its SQLite file unchanged."""
    folder = own_folder(state)
    if folder.exists():
        (state / MEMBERSHIP_FILE).unlink(missing_ok=True)
        sync_folder(folder)
        shutil.rmtree(folder)


def move_database_aside(state: Path, why: str) -> Path:
    """Rename the SQLite file, so that nothing in it is run here; return its new path."""
    path, aside = state / "vgd.sqlite", state / f"vgd.{why}.sqlite"
    if path.exists():
        with opened(path) as connection:
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        path.replace(aside)
        sync_folder(state)
    return aside
