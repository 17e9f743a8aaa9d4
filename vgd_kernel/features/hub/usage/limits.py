"""Stores resource limits by name, and resolves those that apply to a space or a flow.

A server's file names flows (deployments and jobs), and ``*`` for their total. A hub's file names
spaces (``ada``, ``@plant``, ``*`` for each) and their flows (``ada/pump``, ``ada/*``, ``*/*``). In
the hub's file, the more specific name wins. Between the two files, the lower limit wins.
"""

import contextlib
import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, ValidationError

from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.system.files import locked, write_private
from vgd_kernel.toolkit.units.sizes import read_size, size_text

FILE = "limits.json"

ALL = "*"

MAX_NAMES = 5000
MAX_NAME_LENGTH = 200

_EXPECTED = {
    "workers": "an integer from 1 to 1000",
    "memory": "a size of at least 1MB with a unit, such as 500MB or 2GiB",
    "cpu": "a number of cores from 0.1 to 1000",
    "jobs_at_once": "an integer from 1 to 1000",
    "disk": "a size of at least 1MB with a unit, such as 500MB or 2GiB",
}

RESOURCES = tuple(_EXPECTED)

_Size = Annotated[
    int,
    BeforeValidator(lambda value: read_size(value) if isinstance(value, str) else value),
    Field(ge=1_000_000, le=10**18),
]


class LimitError(FlowError):
    """Something is refused because of a limit, or a limit cannot be set."""


class Limits(BaseModel):
    """The resource limits of a space or a flow; None means unlimited.

    Attributes:
        workers: A space's worker processes, or a deployment's replicas.
        memory: Resident bytes of workers and runs, including child processes.
        cpu: Cores.
        jobs_at_once: Concurrent runs.
        disk: Bytes of a space's files and state, a job's runs, or a deployment's stored data.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    workers: int | None = Field(default=None, ge=1, le=1000)
    memory: _Size | None = None
    cpu: float | None = Field(default=None, ge=0.1, le=1000)
    jobs_at_once: int | None = Field(default=None, ge=1, le=1000)
    disk: _Size | None = None

    def to_json(self) -> dict[str, float]:
        """Return the limits that are set."""
        return self.model_dump(exclude_none=True)


Table = Mapping[str, Limits]


def amount_text(resource: str, amount: float) -> str:
    """Format an amount of a resource for display.

    >>> amount_text("memory", 2e9), amount_text("cpu", 0.456), amount_text("workers", 3)
    ('2 GB', '0.46', '3')
    """
    return size_text(amount) if resource in ("memory", "disk") else f"{round(amount, 2):g}"


def effective_limits(own: Table, of_hub: Table, space: str, flow: str | None = None) -> Limits:
    """Return the limits of a flow, or without one those of the whole space."""
    names = [ALL, space]
    if flow is not None:
        names = [f"{ALL}/{ALL}", f"{space}/{ALL}", f"{ALL}/{flow}", f"{space}/{flow}"]
    amounts: dict[str, Any] = {}
    for name in names:
        amounts |= of_hub[name].to_json() if name in of_hub else {}
    for resource, amount in own.get(flow or ALL, Limits()).to_json().items():
        amounts[resource] = min(amount, amounts.get(resource, amount))
    return Limits(**amounts)


class LimitFile:
    """A table of limits. Every method raises `PlatformError` when the file cannot be used."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def read(self) -> dict[str, Limits]:
        try:
            rows = json.loads(self.path.read_bytes())
            return {str(name): Limits.model_validate(fields) for name, fields in rows.items()}
        except FileNotFoundError:
            return {}
        except (OSError, ValueError, AttributeError) as error:
            raise PlatformError(
                f"Cannot read {self.path}: {error}. Correct the file, or remove it and run `vgd "
                "limit set` again."
            ) from None

    def set(self, name: str, fields: Mapping[str, Any]) -> tuple[Limits, Limits]:
        """Change some limits of a name, and return them before and after; None lifts one.

        Raises:
            LimitError: The name or a value cannot be used.
        """
        if not all(name.split("/", 1)) or len(name) > MAX_NAME_LENGTH or not name.isprintable():
            raise LimitError(
                f"Invalid name {name[:80]!r}. Use up to {MAX_NAME_LENGTH} characters, such as "
                "pump, ada, @plant, ada/pump or '*'."
            )
        with self._changing() as table:
            before = table.pop(name, Limits())
            after = _checked({**before.to_json(), **fields})
            if len(table) >= MAX_NAMES:
                raise LimitError(f"Limits can be set for at most {MAX_NAMES} names. Remove some.")
            if after.to_json():
                table[name] = after
        return before, after

    def remove(self, name: str) -> Limits:
        """Lift all limits of a name, and return them.

        Raises:
            LimitError: It has none.
        """
        with self._changing() as table:
            if name not in table:
                names = ", ".join(sorted(table)[:20]) or "none"
                raise LimitError(f"{name[:80]!r} has no limits. Names with limits: {names}.")
            return table.pop(name)

    @contextlib.contextmanager
    def _changing(self) -> Iterator[dict[str, Limits]]:
        try:
            with locked(self.path.with_suffix(".lock")):
                table = self.read()
                yield table
                write_private(self.path, json.dumps(table_json(table), indent=1).encode())
        except OSError as error:
            raise PlatformError(
                f"Cannot write {self.path}: {error.strerror}. Check the disk space, and run this "
                "as the server's account. Nothing was changed."
            ) from None


def table_json(table: Table) -> dict[str, dict[str, float]]:
    """Return a table as its file and the API have it."""
    return {name: table[name].to_json() for name in sorted(table)}


def limit_change(name: str, before: Limits, after: Limits) -> dict[str, Any]:
    """Describe a change of limits for the audit log."""
    was, now = before.to_json(), after.to_json()
    sides = {"before": was.items() - now.items(), "after": now.items() - was.items()}
    texts = {
        side: {k: amount_text(k, v) for k, v in sorted(pairs)} for side, pairs in sides.items()
    }
    return {"name": name, **texts}


def _checked(fields: Mapping[str, Any]) -> Limits:
    try:
        return Limits.model_validate(fields)
    except ValidationError as error:
        resource = str(error.errors()[0]["loc"][0])
        if resource not in _EXPECTED:
            text = f"Unknown limit {resource[:80]!r}. Use one of: {', '.join(RESOURCES)}."
            raise LimitError(text) from None
        raise LimitError(
            f"Invalid {resource} limit {str(fields[resource])[:80]!r}. Use {_EXPECTED[resource]}, "
            "or none to remove the limit."
        ) from None
