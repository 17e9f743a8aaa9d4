"""Sandbox settings: which runs are sandboxed, and their access and resource limits."""

from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import Literal, get_args

from pydantic import BaseModel, ConfigDict, Field, field_validator

from vgd_kernel.toolkit.security.confinement import FOLDER, OUTPUT, TRUSTED, Policy, listed
from vgd_kernel.toolkit.units.times import Seconds

Place = Literal["deployments", "jobs", "spaces", "imported"]

PLACES: tuple[Place, ...] = get_args(Place)

_NOTHING = ","
"""Encodes an empty list, because an empty variable would not override the settings file."""


def check_path_rule(rule: str) -> str:
    """Validate a path rule and return it without surrounding whitespace.

    Raises:
        ValueError: It is empty, or has wildcards, commas or unknown placeholders.
    """
    if rule not in (FOLDER, OUTPUT) and (not rule.strip() or set(rule) & set("{}*,\n\0")):
        raise ValueError(f"{FOLDER}, {OUTPUT}, or a file or folder without wildcards and commas")
    return rule.strip()


class SandboxSettings(BaseModel):
    """Settings for sandboxing; see the help of the *sandbox* node."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    confine: str = ""
    """Where code is sandboxed: a comma-separated list of `deployments`, `jobs`, `spaces` and
    `imported`, or `all`. `deployments` includes `vgd serve FILE`; `spaces` means deployments and
    jobs in a hub; `imported` means `vgd run`, `Flow.load` and `Flow.from_snippet`. If empty, only
    flows that request it are sandboxed."""
    sandbox_read: str = ""
    """Files and folders that sandboxed flows can read, except hidden files in them. `{folder}` is
    the flow's folder unless that is a home directory. Other paths are absolute, or relative to `~`
    or the flow's folder."""
    sandbox_write: str = ""
    """Files and folders that they can read and write; `{output}` is the flow's output folder."""
    sandbox_owner_grants: bool = False
    """Whether owners can grant their sandboxed deployments and jobs more access with `vgd sandbox
    grant`."""
    sandbox_homes: str = ""
    """Folders that count as home directories, besides the account's and the root of a space."""
    sandbox_network: str = ""
    """Hosts that sandboxed flows can connect to: `example.org:443, *.example.org`."""
    sandbox_nodes: str = ""
    """Node types that run in sandboxed flows without limits on their paths and hosts; `npm:PACKAGE`
    means all community nodes in a package."""
    sandbox_variables: str = ""
    """Environment variables that sandboxed flows can read: `TZ, PLANT_*`."""
    sandbox_time_s: Seconds = Field(default=TRUSTED.time_s, gt=0, le=1e6)
    """Wall time limit per message for sandboxed code."""
    sandbox_cpu_s: Seconds = Field(default=TRUSTED.cpu_s, gt=0, le=1e6)
    """CPU time limit per message."""
    sandbox_memory_mib: int = Field(default=TRUSTED.memory_mib, ge=16, le=1 << 20)
    """Memory limit per sandboxed node."""
    sandbox_output_mib: int = Field(default=TRUSTED.output_mib, ge=1, le=2047)
    """Limit on what it sends, logs and stores per message."""
    sandbox_scratch_mib: int = Field(default=TRUSTED.scratch_mib, ge=1, le=1 << 20)
    """Size limit of its scratch folder."""
    sandbox_least_level: Literal["process", "kernel", "namespaces"] = "process"
    """Minimum sandbox level; sandboxed code does not start on a machine below it. See `vgd sandbox
    status`."""
    sandbox_bubblewrap: bool = True
    """Whether workers run inside bubblewrap where it is installed and allowed."""

    @field_validator(
        "confine", "sandbox_network", "sandbox_nodes", "sandbox_variables", "sandbox_read",
        "sandbox_write", "sandbox_homes", mode="before",
    )  # fmt: skip
    @classmethod
    def _join(cls, value: object) -> object:
        return ", ".join(map(str, value)) if isinstance(value, list) else value

    @field_validator("confine")
    @classmethod
    def _check_places(cls, value: str) -> str:
        if set(listed(value.lower())) - {*PLACES, "all"}:
            raise ValueError(f"any of {', '.join(PLACES)}, or all")
        return value.lower()

    @field_validator("sandbox_read", "sandbox_write")
    @classmethod
    def _check_paths(cls, value: str) -> str:
        for rule in listed(value):
            check_path_rule(rule)
        return value

    def policy(self, place: Place) -> Policy:
        return self._policy() if {place, "all"} & set(listed(self.confine)) else TRUSTED

    def voluntary_policy(self) -> Policy:
        """Return the policy of a flow whose owner switches on a sandbox that is not required."""
        policy = self._policy()
        has_paths = policy.read or policy.write
        return policy if has_paths else replace(policy, read=(FOLDER,), write=(OUTPUT,))

    def _policy(self) -> Policy:
        return Policy(
            confined=True,
            read=listed(self.sandbox_read),
            write=listed(self.sandbox_write),
            network=listed(self.sandbox_network),
            nodes=listed(self.sandbox_nodes),
            variables=listed(self.sandbox_variables),
            time_s=self.sandbox_time_s,
            cpu_s=self.sandbox_cpu_s,
            memory_mib=self.sandbox_memory_mib,
            output_mib=self.sandbox_output_mib,
            scratch_mib=self.sandbox_scratch_mib,
            least_level=self.sandbox_least_level,
        )

    def for_jobs(self) -> dict[str, str]:
        """Return variables that enforce these settings in a job, overriding its settings file."""
        return self._variables(self.confine) if self.policy("jobs").confined else self._level()

    def for_spaces(self) -> dict[str, str]:
        """Return variables that enforce these settings in a space, overriding its settings file."""
        more = ",deployments,jobs" if self.policy("spaces").confined else ""
        return self._variables(self.confine + more) if listed(self.confine) else self._level()

    def _level(self) -> dict[str, str]:
        """Return the variable for the minimum level, which also applies to optional sandboxes."""
        if self.sandbox_least_level == TRUSTED.least_level:
            return {}
        return {"VGD_SANDBOX_LEAST_LEVEL": self.sandbox_least_level}

    def _variables(self, confine: str) -> dict[str, str]:
        values = self.model_dump() | {"confine": confine}
        return {f"VGD_{name.upper()}": str(value) or _NOTHING for name, value in values.items()}


def variables_of(policy: Policy, place: Place, homes: Sequence[str]) -> dict[str, str]:
    """Return the environment variables that give another process this policy for a place."""
    values = asdict(policy) | {"homes": tuple(homes)}
    del values["confined"], values["within"]
    texts = {k: ",".join(v) if isinstance(v, tuple) else str(v) for k, v in values.items()}
    variables = {f"VGD_SANDBOX_{name.upper()}": text or _NOTHING for name, text in texts.items()}
    return {"VGD_CONFINE": place, **variables}
