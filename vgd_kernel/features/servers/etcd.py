"""A client for etcd's JSON gateway that fails over between members.

A request that timed out may have succeeded. Every write is therefore conditional and is retried
unchanged, so that its response shows what happened.
"""

import json
import threading
import time
from base64 import b64decode, b64encode
from collections.abc import Sequence
from typing import Any, NamedTuple

import requests  # type: ignore[import-untyped,unused-ignore]  # its stubs are a package of their own
from etcd3gw.client import Etcd3Client
from etcd3gw.exceptions import Etcd3Exception

from vgd_kernel.features.servers.errors import EtcdRefusedError, NoMajorityError
from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.membership import CLIENTS, Address

Json = dict[str, Any]

DEPRIORITIZE_S = 5.0
"""How long a member that failed is tried last."""

RETRY_S = 0.05
"""The pause after all members have failed."""

_FINAL = frozenset({3, 5, 6, 8, 9, 11})
"""gRPC's codes that no other member would change: invalid argument, not found, already exists,
resource exhausted, failed precondition, out of range."""


class Item(NamedTuple):
    """A key with its value, and the revisions of its creation and last change."""

    key: str
    value: bytes
    created: int
    revision: int


class Outcome(NamedTuple):
    """A transaction's result: whether its conditions held, and the items of each step."""

    succeeded: bool
    revision: int
    items: list[list[Item]]


class Etcd:
    """A thread-safe etcd client; ``addresses`` lists the servers, starting with this one."""

    def __init__(self, keys: Keys, addresses: Sequence[Address], *, timeout_s: float) -> None:
        """``timeout_s`` applies to one request to one member."""
        self.addresses = tuple(addresses)
        self.timeout_s = timeout_s
        self._keys = keys
        self._failed_s: dict[Address, float] = {}
        self._session = requests.Session()  # urllib3 gives each thread a connection
        self._session.trust_env = False  # REQUESTS_CA_BUNDLE would replace our authority
        self._session.verify = str(keys.authority)
        self._session.cert = (str(keys.certificate), str(keys.key))
        self._closed = threading.Event()

    def call(
        self, path: str, body: Json, *, retry_for_s: float = 0.0, slowness: float = 1.0
    ) -> Json:
        """Send a request, retrying until a member responds.

        Other members are tried only while the local one is down. If it is merely waiting for an
        election, so are they, and one of them may be the machine that just lost power.

        Args:
            path: The path below ``/v3/``.
            retry_for_s: How long to keep retrying.
            slowness: A timeout multiplier for large requests.

        Raises:
            NoMajorityError: No member responded; the request may have succeeded.
            EtcdRefusedError: The request was rejected.
        """
        until_s, reason = time.monotonic() + retry_for_s, "this server is stopping"
        while not self._closed.is_set():
            recent_s = time.monotonic() - DEPRIORITIZE_S
            for address in sorted(
                self.addresses, key=lambda each: max(recent_s, self._failed_s.get(each, recent_s))
            ):
                try:
                    return self.ask(address, path, body, slowness=slowness)
                except NoMajorityError as error:
                    reason = str(error)
                    if address == self.addresses[0] and self._is_own_up():
                        break
                    self._failed_s[address] = time.monotonic()
            if time.monotonic() >= until_s:
                break
            self._closed.wait(RETRY_S)
        raise NoMajorityError(reason)

    def _is_own_up(self) -> bool:
        try:
            status = self.ask(self.addresses[0], "maintenance/status", {}, slowness=0.3)
        except NoMajorityError, EtcdRefusedError:
            return False
        return not status.get("isLearner")

    def ask(self, address: Address, path: str, body: Json, *, slowness: float = 1.0) -> Json:
        """Send a request to the member of one server, once; raises as `call` does."""
        client = Etcd3Client(
            address.host,
            address.port + CLIENTS,
            "https",
            timeout=self.timeout_s * slowness,
            api_path="/v3/",
            session=self._session,
        )
        try:
            answer: Json = client.post(client.get_url(path), json=body)
        except Etcd3Exception as error:
            code, text = _explain(error)
            kind = EtcdRefusedError if code in _FINAL else NoMajorityError
            raise kind(f"etcd at {address.of(CLIENTS)}: {text}") from None
        except OSError as error:  # a truncated response, or missing key files
            raise NoMajorityError(f"etcd at {address.of(CLIENTS)}: {error}") from None
        return answer

    def transact(
        self,
        conditions: Sequence[Json] = (),
        then: Sequence[Json] = (),
        otherwise: Sequence[Json] = (),
        *,
        retry_for_s: float = 0.0,
        slowness: float = 1.0,
    ) -> Outcome:
        """Atomically run ``then`` if all conditions hold, or else ``otherwise``; see `call`."""
        body = {"compare": list(conditions), "success": list(then), "failure": list(otherwise)}
        return outcome_of(self.call("kv/txn", body, retry_for_s=retry_for_s, slowness=slowness))

    def close(self) -> None:
        """Abort pending retries, and close the connections."""
        self._closed.set()
        self._session.close()


def outcome_of(answer: Json) -> Outcome:
    """Parse a transaction response, in which false, zero and empty fields are omitted."""
    items = [
        [
            Item(
                b64decode(pair["key"]).decode(),
                b64decode(pair.get("value", "")),
                int(pair["create_revision"]),
                int(pair["mod_revision"]),
            )
            for pair in step.get("response_range", {}).get("kvs", ())
        ]
        for step in answer.get("responses", ())
    ]
    return Outcome(bool(answer.get("succeeded")), int(answer["header"]["revision"]), items)


def get(key: str, end: str = "", **options: Any) -> Json:
    """Return the step that reads a key, or the keys from it up to another."""
    return {"request_range": {**_range(key, end), **options}}


def get_below(prefix: str, **options: Any) -> Json:
    """Return the step that reads all keys ``prefix/…``."""
    return get(f"{prefix}/", f"{prefix}0", **options)


def put(key: str, value: bytes | str, **options: Any) -> Json:
    return {"request_put": {"key": _text(key), "value": _text(value), **options}}


def delete(key: str, end: str = "") -> Json:
    """Return the step that deletes a key, or the keys from it up to another."""
    return {"request_delete_range": _range(key, end)}


def changed_at(key: str, revision: int) -> Json:
    """Return the condition that a key was last changed at a revision; 0: that it is not there."""
    return {"key": _text(key), "target": "MOD", "mod_revision": revision}


def created_at(key: str, revision: int) -> Json:
    """Return the condition that a key was created at a revision."""
    return {"key": _text(key), "target": "CREATE", "create_revision": revision}


def holds(key: str, value: bytes | str) -> Json:
    """Return the condition that a key is there and has a value."""
    return {"key": _text(key), "target": "VALUE", "value": _text(value)}


def _range(key: str, end: str) -> Json:
    return {"key": _text(key), **({"range_end": _text(end)} if end else {})}


def _text(data: bytes | str) -> str:
    return b64encode(data.encode() if isinstance(data, str) else data).decode("ascii")


def _explain(error: Etcd3Exception) -> tuple[int, str]:
    detail = str(error.detail_text or "")
    try:
        body = json.loads(detail)
        return int(body["code"]), str(body["message"])
    except ValueError, KeyError, TypeError:
        return 0, "its certificate is not accepted" if "SSL" in detail else "no response"
