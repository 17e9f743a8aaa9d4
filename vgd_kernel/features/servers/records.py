"""Represents the shared secrets and certificate authority as individually mergeable records."""

import json
import time
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.certificates import at, make_revocations, to_pem
from vgd_kernel.services.security.identity import AUTHORITY, KEY, REVOKED, Identity
from vgd_kernel.system.files import locked, write_private

Records = dict[str, str]

_LEDGER = "ledger.json"
_FILES = (AUTHORITY, REVOKED, "address", KEY)  # the key is last: it marks a complete authority


class SecretRecords:
    """The secrets of nodes, one record per node. Each machine encrypts with its own key."""

    kind = "secrets"

    def __init__(self, store: SecretStore) -> None:
        self.folder = store.folder
        self._store = store

    def locked(self) -> AbstractContextManager[None]:
        return self._store.locked()

    def read(self) -> Records | None:
        values = self._store.export()
        if values is None:
            return None
        return {node: json.dumps(secrets, sort_keys=True) for node, secrets in values.items()}

    def reconcile(self, local: Records, merged: Records) -> Records:
        return merged

    def write(self, records: Records) -> None:
        self._store.replace({node: json.loads(text) for node, text in records.items()})


class AuthorityRecords:
    """The authority of the workers: a record for each file, and for each item of its ledger."""

    kind = "authority"

    def __init__(self, folder: Path, identity: Path, name: str) -> None:
        """Share the authority in ``folder``; ``identity`` holds the named server's identity."""
        self.folder = folder
        self._identity = identity
        self._name = name

    def locked(self) -> AbstractContextManager[None]:
        return locked(self.folder / "lock")

    def read(self) -> Records | None:
        if not (self.folder / KEY).exists():
            return None
        paths = (self.folder / name for name in _FILES)
        records = {path.name: path.read_text("utf-8") for path in paths if path.exists()}
        for field, value in json.loads((self.folder / _LEDGER).read_bytes()).items():
            items = value if isinstance(value, list) else ()
            records[f"ledger/{field}"] = json.dumps([] if items else value)
            records |= {f"ledger/{field}/{json.dumps(item, sort_keys=True)}": "" for item in items}
        return records

    def reconcile(self, local: Records, merged: Records) -> Records:
        """Rebuild the revocation list from the ledger after concurrent changes."""
        if local.get(AUTHORITY, merged[AUTHORITY]) != merged[AUTHORITY]:
            raise PlatformError(
                f"{self.folder} contains a different certificate authority than the other "
                "servers. Move it away, together with this machine's identity."
            )
        revoked = {
            int(entry["serial"], 16): at(entry["revoked_s"])
            for entry in _ledger(merged)["issued"]
            if entry["revoked_s"] is not None
        }
        listed = x509.load_pem_x509_crl(merged[REVOKED].encode())
        if revoked.keys() <= {entry.serial_number for entry in listed}:
            return merged
        key = load_pem_private_key(merged[KEY].encode(), None)
        assert isinstance(key, EllipticCurvePrivateKey)
        root = x509.load_pem_x509_certificate(merged[AUTHORITY].encode())
        whole = make_revocations(
            revoked, previous=listed, root=root, root_key=key, now=at(time.time())
        )
        return {**merged, REVOKED: to_pem(whole).decode()}

    def write(self, records: Records) -> None:
        write_private(self.folder / _LEDGER, json.dumps(_ledger(records), indent=1).encode())
        for name in _FILES:
            if name in records:
                write_private(self.folder / name, records[name].encode())

    def provide_identity(self) -> None:
        """Give this server a certificate for workers when it has none, or one that has expired."""
        if not (self.folder / KEY).exists():
            return
        authority, name = Authority(self.folder), self._name
        if (self._identity / KEY).exists():
            identity = Identity(self._identity)
            is_ours = identity.authority == authority.certificate and identity.role == "server"
            if not is_ours or identity.is_revoked or not identity.problem:
                return
            name = identity.name
        if name not in authority.barred():
            authority.issue(name, "server", self._identity)


def _ledger(records: Records) -> dict[str, Any]:
    ledger: dict[str, Any] = {}
    for key in sorted(key for key in records if key.startswith("ledger/")):
        field, _, item = key.removeprefix("ledger/").partition("/")
        if item:
            ledger[field].append(json.loads(item))
        else:
            ledger[field] = json.loads(records[key])
    ledger["issued"].sort(key=lambda entry: entry["issued_s"])
    return ledger
