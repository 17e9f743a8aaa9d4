"""Computes a flow's sandbox access from the settings, owner grants and its own limits.

It also describes that access, and the resources that a flow uses, as defined in ``openapi.yaml``.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard, SandboxSite, guard_for
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError, NodeConfigError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import entry_name, installed
from vgd_kernel.services.confinement.config import Place, SandboxSettings
from vgd_kernel.services.confinement.entries import asked_by, confined
from vgd_kernel.services.confinement.grants import Grants, SandboxChoice
from vgd_kernel.toolkit.runtime.folders import FlowFolder
from vgd_kernel.toolkit.security.confinement import FOLDER, TRUSTED, Policy
from vgd_kernel.toolkit.security.confinement_rules import (
    address_of,
    allowed_as,
    allows_class,
    is_declared,
    kinds_of,
    refusals,
    refused_reach,
    violation_of,
)
from vgd_kernel.toolkit.security.guard import Guard, Reach

Json = dict[str, Any]


class GrantError(FlowError):
    """The user is not allowed to make this change to a sandbox."""

    http_status = 403


@dataclass(frozen=True, slots=True)
class Subject:
    """A flow whose sandbox access is being computed.

    Attributes:
        place: The kind of run, such as a deployment or a job.
        name: The name of its output folder in a home directory.
        folder: Its folder, absolute or relative to the server's root.
        choice: The owner's sandbox options.
        by_guest: Whether a guest deployed this document.
    """

    place: Place
    name: str
    folder: str
    entries: Sequence[Entry]
    choice: SandboxChoice
    by_guest: bool = False


class Access:
    """Computes sandbox access for one server's flows. Methods that take a `Subject` block.

    Attributes:
        homes: Folders that count as home directories; ``.`` is the server's root folder.
    """

    def __init__(
        self, settings: SandboxSettings, root: Path, site: SandboxSite, *, is_space: bool = False
    ) -> None:
        """With ``is_space``, the root folder counts as a home directory."""
        self._settings, self._root, self._site = settings, root, site
        self.homes = tuple(site.homes)
        if is_space:
            self.homes += (".",)

    def is_required(self, place: Place) -> bool:
        """Return whether the settings require a sandbox for this kind of run."""
        return self._settings.policy(place).confined

    def _may_grant(self, place: Place) -> bool:
        return self._settings.sandbox_owner_grants or not self.is_required(place)

    def changed(
        self,
        place: Place,
        choice: SandboxChoice,
        enabled: bool | None = None,
        grants: Grants | None = None,
        *,
        is_guest: bool = False,
    ) -> SandboxChoice:
        """Return the choice with a requested change applied; None leaves a field unchanged.

        Raises:
            FlowError: The change is not allowed, or would have no effect.
        """
        is_required = self.is_required(place)
        if enabled is False and is_required:
            raise GrantError(
                f"The administrator requires the sandbox for {place} (the confine setting), so it "
                "cannot be disabled. Grant the paths and hosts that the flow needs."
            )
        is_on = choice.enabled if enabled is None else enabled
        if grants is None:
            grants = choice.grants if is_on or is_required else Grants()
        if is_guest and (grants != choice.grants or (choice.enabled and not is_on)):
            raise GrantError("A guest cannot grant access or disable the sandbox. Ask the owner.")
        if grants and not (is_on or is_required):
            raise FlowError("Grants have no effect without a sandbox. Enable the sandbox too.")
        if grants and grants != choice.grants and not self._may_grant(place):
            raise GrantError(
                "Only the administrator can grant access on this server. Ask them to add it to "
                "the [sandbox] settings, or to set sandbox_owner_grants = true."
            )
        return SandboxChoice(enabled=is_on, grants=grants)

    def policy(self, subject: Subject) -> Policy:
        """Return the policy that the platform gives a flow, before its own sandbox nodes."""
        policy = self._settings.policy(subject.place)
        if not policy.confined:
            if not subject.choice.enabled:
                return TRUSTED
            policy = self._settings.voluntary_policy()
        if subject.by_guest:
            policy = replace(policy, nodes=_for_guests(policy, subject.entries))
        grants = subject.choice.grants if self._may_grant(subject.place) else Grants()
        return replace(
            policy,
            read=_joined(policy.read, grants.read),
            write=_joined(policy.write, grants.write),
            network=_joined(policy.network, grants.hosts),
            nodes=_joined(policy.nodes, grants.nodes),
        )

    def guard(self, subject: Subject) -> PolicyGuard:
        """Return the guard that the flow has on the server's own workers."""
        return guard_for(self._services(subject))

    def _services(self, subject: Subject) -> dict[type, Any]:
        folder = self._root / subject.folder
        if self.is_required(subject.place) and not folder.is_relative_to(self._root):
            folder = self._root  # as a confining worker has it
        homes = tuple(str(self._root / Path(home).expanduser()) for home in self.homes)
        policy = self.policy(subject)
        with suppress(NodeConfigError):  # the flow's check reports it
            policy = asked_by(subject.entries, policy)
        services: dict[type, Any] = {
            Policy: policy,
            FlowFolder: RunFolder(folder),
            SandboxSite: replace(self._site, homes=homes, name=subject.name),
        }
        services[Guard] = guard_for(services)
        return services

    def describe(self, subject: Subject) -> Json:
        guard = self.guard(subject)
        policy, notes = guard.policy, []
        classes = _classes(subject.entries) if policy.confined else ()
        unlimited = [
            allowed_as(cls) for cls in classes if kinds_of(cls) and allows_class(policy, cls)
        ]
        if unlimited:
            notes.append(
                "These node types are allowed by name, so they have the account's full access "
                f"regardless of the listed paths and hosts: {', '.join(unlimited)}."
            )
        steps = [cls for cls in classes if "runs notebook" in cls.spec.roles]
        if policy.network and not all(allows_class(policy, cls) for cls in steps):
            notes.append("Notebooks cannot connect to these hosts; they need `--node notebook`.")
        if guard.output_folder and guard.is_in_home:
            notes.append(
                "The flow is directly in a home directory, so it can read only what is granted. "
                "Move it to its own folder to let it read that folder."
            )
        return {
            "enabled": policy.confined,
            "required": self.is_required(subject.place),
            "may_grant": self._may_grant(subject.place),
            "grants": subject.choice.grants.model_dump(mode="json"),
            "read": list(map(self._shown, guard.granted())),
            "write": list(map(self._shown, guard.granted(write=True))),
            "output": self._shown(Path(guard.output_folder)) if guard.output_folder else None,
            "hosts": list(policy.network),
            "nodes": unlimited,
            "notes": notes,
        }

    def _shown(self, path: Path) -> str:
        root = self._root.resolve()
        return (path.relative_to(root) if path.is_relative_to(root) else path).as_posix()

    def preview(self, subject: Subject) -> Json:
        """Return `reach`, and as ``sandbox_node`` the entry that applies the policy to the flow."""
        added = confined(subject.entries, self.policy(subject), subject.place)[
            len(subject.entries) :
        ]
        return {**self.reach(subject), "sandbox_node": added[0] if added else None}

    def reach(self, subject: Subject) -> Json:
        """Return the paths, hosts and processes that a flow uses, and which would be denied."""
        services = self._services(subject)
        policy, service = services[Policy], services.__getitem__
        lists: dict[str, list[str]] = {
            key: [] for key in ("read", "write", "hosts", "processes", "undeclared")
        }
        rows, refused = [], []
        for entry, node in _nodes(subject.entries):
            about = {"node": entry["id"], "type": entry["type"], "name": node.name}
            about["label"] = entry_name(entry)
            cls, reach = type(node), node.reach()
            is_code = is_declared(cls) and not kinds_of(cls)  # its paths are guesses from its text
            kinds = kinds_of(cls) if violation_of(node, Policy(True, read=(FOLDER,))) else ()
            hosts = [address_of(*host) for host in reach.hosts]
            starts = "processes" in kinds and not hosts  # or it asks a server instead
            row = {
                "read": list(reach.read),
                "write": list(reach.write),
                "hosts": hosts,
                "processes": [entry["type"]] if starts and is_declared(cls) else [],
                "undeclared": [] if is_declared(cls) else [entry["type"]],
            }
            for key, values in row.items():
                lists[key] += values
            if kinds or any(row.values()):
                named = {key: row[key] for key in ("read", "write", "hosts")}
                rows.append({**about, "kinds": list(kinds), **named})
            if not policy.confined:
                continue
            guessed = refused_reach(Reach(reach.read, reach.write), service) if is_code else ()
            for kind, value, error in (*refusals(node, policy, service), *guessed):
                cause = {"kind": kind, "value": value, "message": str(error)}
                refused.append({**about, **cause, "certain": not is_code})
        summary = {key: list(dict.fromkeys(values)) for key, values in lists.items()}
        return {**summary, "nodes": rows, "refused": refused, "sandbox": self.describe(subject)}


def _joined(rules: Sequence[str], more: Sequence[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys((*rules, *more)))


def _classes(entries: Iterable[Mapping[str, Any]]) -> list[type[Node]]:
    names = dict.fromkeys(entry["type"] for entry in entries)
    return list(filter(None, map(installed().get, names)))


def _nodes(entries: Sequence[Entry]) -> Iterable[tuple[Entry, Node]]:
    """Yield the enabled nodes whose type is installed and whose fields are valid."""
    off = {entry["id"] for entry in entries if entry["type"] == "tab" and entry.get("disabled")}
    for entry in entries:
        cls = installed().get(entry["type"])
        if cls is not None and not entry.get("d") and entry.get("z") not in off:
            with suppress(NodeConfigError):
                yield entry, cls.parse(entry)


def _for_guests(policy: Policy, entries: Sequence[Entry]) -> tuple[str, ...]:
    """Return the allowed types of a flow without the built-in ones that open the owner's files."""
    classes = (c for c in _classes(entries) if not builtin_type(c) or kinds_of(c) == ("network",))
    return tuple(allowed_as(cls) for cls in classes if allows_class(policy, cls))
