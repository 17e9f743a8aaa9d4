"""Names datasets as OpenLineage does, without credentials, query strings or values of secrets."""

import os
import re
from typing import NamedTuple

from vgd_kernel.toolkit.runtime.datasets import Dataset, Kind
from vgd_kernel.toolkit.security.recognition import TOKEN
from vgd_kernel.toolkit.security.redaction import REDACTED, WHOLE_REFERENCE, as_typed, redact_code

_SCHEME = r"(?P<scheme>[A-Za-z][\w+.-]*)://"
_PLACE = r"(?P<host>[^/?#;]*)/?(?P<path>[^?#;]*)"
_URL = re.compile(rf"{_SCHEME}(?:[^/?#]*@)?{_PLACE}")
_DATABASE_URL = re.compile(rf"{_SCHEME}(?:[^:/]*:[^@]*@(?:[^/?]*@)?|[^/?]*@)?{_PLACE}")
"""As in SQLAlchemy, a password may have slashes and question marks."""

_SCHEMES = {"postgresql": "postgres", "mariadb": "mysql", "s3a": "s3"}
_PORTS = {"postgres": 5432, "mysql": 3306, "mssql": 1433, "oracle": 1521}
_KINDS: dict[str, Kind] = {"s3": "object", "http": "api", "https": "api"}


class Server(NamedTuple):
    """The namespace of a database server, and the database that its URL names, if any."""

    namespace: str
    database: str

    @property
    def is_secret(self) -> bool:
        """Whether the whole URL is a secret, which then stands for its database too."""
        return "://" not in self.namespace


def dataset_at(location: str) -> Dataset:
    """Return the dataset at a path or URL. A relative path is in the working directory.

    >>> str(dataset_at("https://ann:pw@Shop.example/v1/orders?key=1#top"))
    'https://shop.example/v1/orders'
    >>> dataset_at("s3://lake/sales/{date}.csv")
    Dataset(kind='object', namespace='s3://lake', name='sales/{date}.csv')
    """
    typed = as_typed(location).strip()
    if typed.startswith("${secret:"):
        return secret_dataset(typed, location.partition("://")[0] if "://" in location else "")
    url = _URL.match(typed)
    if url is None or url["scheme"] == "file":
        return Dataset("file", "file", absolute_path(typed.removeprefix("file://")))
    scheme = _SCHEMES.get(scheme := url["scheme"].lower(), scheme)
    # a secret may be in the path, as a webhook's is, or be the whole URL
    safe = _URL.match(TOKEN.sub(REDACTED, redact_code(typed)))
    path = safe["path"].rstrip("/") if safe and safe["host"] == url["host"] else ""
    return Dataset(_KINDS.get(scheme, "other"), f"{scheme}://{_lowercase(url['host'])}", path)


def secret_dataset(typed: str, scheme: str) -> Dataset:
    """Return the dataset of a location that begins with a reference, as ``${secret:API}/a``."""
    reference, _, path = re.split("[?#]", typed)[0].partition("/")
    return Dataset(_KINDS.get(scheme.lower(), "other"), reference, path)


def absolute_path(path: str) -> str:
    """Resolve the links among a path's folders, but not a file such as ``latest.csv``."""
    folder, name = os.path.split(os.path.abspath(os.path.expanduser(path)))  # noqa: PTH100, PTH111 - they never raise
    return os.path.join(os.path.realpath(folder), name)  # noqa: PTH118 - it is text


def server_at(url: str) -> Server:
    """Return the server of an SQLAlchemy URL.

    >>> server_at("postgresql+psycopg://ann:p/w?@DB/shop?sslmode=require")
    Server(namespace='postgres://db:5432', database='shop')
    """
    typed = as_typed(url).strip()
    if WHOLE_REFERENCE.fullmatch(typed):
        return Server(typed, "")
    parts = _DATABASE_URL.match(typed) or _DATABASE_URL.match(url)
    if parts is None:
        return Server("database://", "")
    scheme = parts["scheme"].lower().partition("+")[0]
    scheme, host = _SCHEMES.get(scheme, scheme), _lowercase(parts["host"]) or "localhost"
    if scheme in _PORTS and not re.search(r":(\d+|\$\{.*\})$", host):
        host += f":{_PORTS[scheme]}"
    return Server(f"{scheme}://{host}", parts["path"])


def embedded_table(engine: str, file: str, table: str) -> Dataset:
    """Return a table of an SQLite or DuckDB file. Both ignore the case of names.

    >>> str(embedded_table("duckdb", "/data/shop.duckdb", "main.Orders"))
    'duckdb:///data/shop.duckdb/main.orders'
    """
    return Dataset("table", f"{engine}://{absolute_path(file)}", table.lower())


def _lowercase(host: str) -> str:
    return host if "${" in host else host.lower()
