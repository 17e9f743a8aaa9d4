"""Loads the scripts of each Node.js module, and dispatches their calls to Python."""

import base64
import json
from collections.abc import Callable, Mapping
from importlib.resources import files
from typing import Any

from vgd_kernel.services.javascript.libraries import HOST_ERRORS
from vgd_kernel.services.javascript.modules import hashes, key_exchange, keys
from vgd_kernel.services.javascript.modules.ciphers import CIPHERS, CURVES, cipher, returning_errors
from vgd_kernel.services.javascript.modules.compression import Compressions, compression
from vgd_kernel.services.javascript.modules.files import files as file_call
from vgd_kernel.services.javascript.modules.system import SYSTEM_NAMES, system
from vgd_kernel.toolkit.js.kinds import BigInt

Functions = Mapping[str, Callable[..., Any]]

_PARTS = {
    "assert": ("url", "inspect", "modules"),
    "crypto": ("crypto/", "webcrypto/"),
    "events": ("url", "inspect", "modules"),
    "fs": ("url", "url/", "modules", "fs/"),
    "os": ("os/",),
    "path": ("modules",),
    "readline": ("modules", "readline/"),
    "stream": ("modules",),
    "url": ("url", "url/"),
    "zlib": ("modules", "zlib/"),
}


def parts_of(module: str) -> tuple[str, ...]:
    """Return the bundles and, with a slash, the folders that a module needs, in load order."""
    return ("base/", "library/", *_PARTS.get(module.partition("/")[0], ()))


def script(folder: str) -> str:
    """Return the script that adds the modules of a folder to ``__parts.modules``."""
    paths = sorted(files(__package__).joinpath(folder).iterdir(), key=str)
    text = "\n".join(path.read_text("utf-8") for path in paths)
    define = f"(ask => {{ 'use strict';{HOST_ERRORS}\n{text}\n}})(__parts.askPython)"
    return f"Object.assign(__parts.modules, {define}); 0"


def functions(folder: str) -> Functions:
    """Return the only Python functions that a folder's scripts may call."""
    match folder:
        case "crypto":
            return _CRYPTO
        case "fs":
            return {"fs": file_call}
        case "os":
            return {"os": system, "os names": lambda: SYSTEM_NAMES}
        case "zlib":
            return {"zlib": compression, "zlib stream": Compressions().take}
    return {}


def call(available: Functions, question: bytes) -> bytes:
    """Answer ``[kind, arguments]`` with ``{"value": …}`` or ``{"error": …}``."""
    try:
        kind, arguments = json.loads(question, object_hook=_revived)
        return json.dumps({"value": _plain(available[kind](*arguments))}).encode()
    except Exception as error:  # noqa: BLE001 - thrown in the function that asked
        return json.dumps({"error": str(error) or type(error).__name__}).encode()


def _revived(value: dict[str, Any]) -> Any:
    return base64.b64decode(value["$bytes"]) if "$bytes" in value else value


def _plain(value: Any) -> Any:
    match value:
        case bytes():
            return {"$bytes": base64.b64encode(value).decode()}
        case BigInt():
            return {"$bigint": str(int(value))}
        case dict():
            return {key: _plain(item) for key, item in value.items()}
        case list() | tuple():
            return list(map(_plain, value))
    return value


_CRYPTO: Functions = {
    "cipher": returning_errors(cipher),
    "ciphers": lambda: CIPHERS,
    "curves": lambda: sorted(CURVES),
    "digest": hashes.digest,
    "hashes": hashes.names,
    "hkdf": hashes.hkdf,
    "jwk": returning_errors(keys.jwk_of_key),
    "key": returning_errors(keys.converted),
    "key of jwk": returning_errors(keys.key_of_jwk),
    "keys": returning_errors(keys.generate_keys),
    "pbkdf2": hashes.pbkdf2,
    "point": returning_errors(key_exchange.point),
    "point form": returning_errors(key_exchange.converted_point),
    "point secret": returning_errors(key_exchange.agreed_point),
    "power": returning_errors(key_exchange.power),
    "prime": returning_errors(key_exchange.prime),
    "random": hashes.random_bytes,
    "rsa": returning_errors(keys.crypted),
    "scrypt": hashes.scrypt,
    "secret": returning_errors(key_exchange.agreed_keys),
    "sign": returning_errors(keys.signed),
    "verify": returning_errors(keys.verified),
}
