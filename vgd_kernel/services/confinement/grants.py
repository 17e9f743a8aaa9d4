"""The owner's sandbox grants for a deployment or job, and their database table."""

import re
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, field_validator

from vgd_kernel.services.confinement.config import check_path_rule
from vgd_kernel.system.sqlite import Database

_HOST = re.compile(r"(\[[0-9A-Fa-f:.]+\]|[\w.*-]+)(:(\d{1,5}|\*))?", re.ASCII)


class Grants(BaseModel):
    """Access beyond the platform's policy."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    read: tuple[str, ...] = Field(default=(), max_length=200)
    """Files and folders to read: absolute, or starting at ``~`` or at the flow's folder."""
    write: tuple[str, ...] = Field(default=(), max_length=200)
    """Files and folders to read and change."""
    hosts: tuple[str, ...] = Field(default=(), max_length=200)
    """Hosts to connect to: ``host``, ``host:port``, ``*.example.org``."""
    nodes: tuple[str, ...] = Field(default=(), max_length=200)
    """Node types that run without limits on their paths and hosts."""

    @field_validator("read", "write")
    @classmethod
    def _check_paths(cls, rules: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(dict.fromkeys(map(check_path_rule, rules)))

    @field_validator("hosts")
    @classmethod
    def _check_hosts(cls, rules: tuple[str, ...]) -> tuple[str, ...]:
        if not all(map(_HOST.fullmatch, rules)):
            raise ValueError("hosts such as example.org, example.org:443 or *.example.org")
        return tuple(dict.fromkeys(rules))

    @field_validator("nodes")
    @classmethod
    def _check_nodes(cls, rules: tuple[str, ...]) -> tuple[str, ...]:
        if not all(rule.strip() and rule.isprintable() and "," not in rule for rule in rules):
            raise ValueError("node type names, one per item")
        return tuple(dict.fromkeys(rules))

    def __bool__(self) -> bool:
        return bool(self.read or self.write or self.hosts or self.nodes)


class SandboxChoice(BaseModel):
    """The owner's decisions. They outlast revisions, so a rollback restores no revoked grant."""

    model_config = ConfigDict(frozen=True, defer_build=True)

    enabled: bool = False
    """The owner has switched on a sandbox that the platform does not require."""
    grants: Grants = Field(default_factory=Grants)

    def facts(self) -> dict[str, Any]:
        """Return the non-default fields, for the audit log."""
        chosen = self.model_dump(mode="json", exclude_defaults=True)
        return {"sandbox": chosen} if chosen else {}


class SandboxTable:
    """Stores sandbox choices by subject: ``deployment:NAME`` or ``job:ID``."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def get(self, subject: str) -> SandboxChoice:
        """Return a choice; the default if none is stored."""
        rows = self._database.read("SELECT body FROM sandbox WHERE subject = ?", (subject,))
        return SandboxChoice.model_validate_json(rows[0][0]) if rows else SandboxChoice()

    def put(self, subject: str, choice: SandboxChoice) -> bool:
        """Store a choice, and return whether that changed anything."""
        if choice == self.get(subject):
            return False
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM sandbox WHERE subject = ?", (subject,))
            if choice != SandboxChoice():
                row = subject, choice.model_dump_json()
                connection.execute("INSERT INTO sandbox (subject, body) VALUES (?, ?)", row)
        return True
