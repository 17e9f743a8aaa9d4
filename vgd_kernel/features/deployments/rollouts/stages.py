"""Promotes a deployment to a stage, which has its own variables, secrets and placement.

Any deployment is a test stage. Promoting ``plant`` to *production* gives its flow to the deployment
``plant.production``, which keeps its environment and placement from revision to revision as every
deployment does. No credential travels with the flow: a node's credentials in a stage are those kept
under ``NODE@plant.production``, and a promotion is refused while one is missing. A password inside
a URL belongs to that address, and goes with it.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.consents import CONSENTS, Consent
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import marked
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.security.secret_stripping import secrets_of

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments

STAGE_RULE = re.compile(r"[a-z][a-z0-9-]{0,19}")

TEST = "test"
"""The stage of a deployment that was not promoted; ``plant.test`` becomes ``plant.production``."""


@dataclass(frozen=True, slots=True)
class PromotionPlan:
    """A revision as it would run in a stage.

    Attributes:
        source: The revision to promote.
        target: The name of the stage's deployment.
        present: That deployment's newest revision; None before the first promotion.
        flow: The flow to deploy there.
        placement: Its placement there.
        environment: Its variables there.
        obstacles: Why it cannot be promoted, each as a sentence.
        verdict: The verdict on the source revision.
    """

    source: Revision
    stage: str
    target: str
    present: Revision | None
    flow: list[Entry]
    placement: Placement
    environment: Mapping[str, str]
    obstacles: tuple[str, ...]
    verdict: str

    def to_json(self) -> dict[str, Any]:
        """Return the differences as in ``openapi.yaml``, with variable names but no values."""
        before = for_stage(self.present.flow, self.target) if self.present else []
        changes = [change for change in differences(before, self.flow) if change.kind != "moved"]
        tested = self.source.environment
        return {
            "source": self.source.deployment,
            "revision": self.source.number,
            "verdict": self.verdict,
            "stage": self.stage,
            "target": self.target,
            "target_revision": self.present.number if self.present else None,
            "changes": [str(change) for change in changes],
            "values": {
                name: _compare_values(tested.get(name), self.environment.get(name))
                for name in sorted({*tested, *self.environment})
            },
            "secrets": {
                entry["vgd"]["secretsOf"]: names for entry in self.flow if (names := marked(entry))
            },
            "placement": {
                "source": self.source.placement.model_dump(exclude_defaults=True),
                "target": self.placement.model_dump(exclude_defaults=True),
            },
            "obstacles": list(self.obstacles),
        }


def _compare_values(tested: str | None, staged: str | None) -> str:
    if tested is None or staged is None:
        return "missing" if staged is None else "only here"
    return "same" if tested == staged else "differs"


def for_stage(entries: Iterable[Entry], target: str) -> list[Entry]:
    """Return a flow with its secrets replaced by references to the stage's own secrets."""
    staged = []
    for entry in entries:
        names = sorted({*marked(entry), *secrets_of(entry)})
        if not names:
            staged.append(entry)
            continue
        plain = {key: value for key, value in entry.items() if key != "credentials"}
        plain["vgd"] = {
            **entry.get("vgd", {}),
            "secrets": names,
            "secretsOf": f"{entry['id']}@{target}",
        }
        if isinstance(rows := entry.get("env"), list):
            plain["env"] = [
                {**row, "value": ""}
                if isinstance(row, Mapping) and row.get("type") == "cred"
                else row
                for row in rows
            ]
        staged.append(plain)
    return staged


async def prepare(
    deployments: Deployments,
    secrets: SecretStore,
    name: str,
    stage: str,
    *,
    placement: Placement | None = None,
    environment: Mapping[str, str] | None = None,
) -> PromotionPlan:
    """Prepare the promotion of a deployment's newest revision, without changing anything.

    Args:
        secrets: The store with the stage's secrets.
        placement: The stage's new placement; unchanged if None.
        environment: Variables to set in the stage; its others are unchanged.

    Raises:
        FlowError: The stage's name is invalid, or the deployment does not exist.
    """
    source = await deployments.revision(name, deployments.describe(name)["revision"])
    outcome = deployments.rollouts.outcome(name)
    assert outcome is not None, f"{name}: every revision has an outcome"
    target = f"{name.removesuffix(f'.{outcome.stage or TEST}')}.{stage}"
    if not STAGE_RULE.fullmatch(stage) or target == name:
        raise FlowError(
            f'Cannot promote "{name}" to {stage[:40]!r}. Choose a different stage, with a name of '
            "up to 20 lowercase letters, digits or hyphens, such as production."
        )
    staged = deployments.rollouts.outcome(target)
    present = await deployments.revision(target, staged.revision) if staged else None
    values = {**(present.environment if present else {}), **(environment or {})}
    flow = await asyncio.to_thread(for_stage, source.flow, target)
    text = json.dumps(flow)
    needed = {*source.environment, *source.devices.variables} - values.keys()
    needed -= present.devices.variables if present else set()
    obstacles = [
        *(f'"{each}" has a rollout in progress. Finish or abort it first.'
          for each in (name, target) if deployments.rollouts.in_progress(each)),
        *([f"{outcome.text} Deploy a working revision."] if outcome.has_failed else ()),
        *(f"The flow uses the value {key}, which is not set in {stage}. Pass it with the promotion."
          for key in sorted(needed) if key in text),
        *(f'The node "{problem.label or problem.name or problem.node}" has {problem.seen}. '
          f"Set it with `vgd secret set {problem.node}@{target} NAME`."
          for problem in await asyncio.to_thread(secrets.missing, flow)),
    ]  # fmt: skip
    placement = placement or (present.placement if present else Placement())
    return PromotionPlan(
        source, stage, target, present, flow, placement, values, tuple(obstacles), outcome.verdict
    )


async def promote(
    deployments: Deployments,
    promotion: PromotionPlan,
    *,
    plan: RolloutPlan | None,
    owner: str,
    revision: int | None,
    confirm: Collection[Consent] = CONSENTS,
) -> dict[str, Any]:
    """Execute a promotion, and return the stage's deployment.

    Args:
        promotion: See `prepare`.
        plan: The rollout plan in the stage.
        revision: The revision that the user reviewed; None to skip that check.
        confirm: The harms that the user accepts.

    Raises:
        DeploymentStateError: The promotion is blocked, or there is a newer revision.
    """
    source = promotion.source
    if revision not in (None, source.number):
        raise DeploymentStateError(
            f'"{source.deployment}" is now at revision {source.number}, but you reviewed revision '
            f"{revision}. Review the differences again."
        )
    if promotion.obstacles:
        raise DeploymentStateError(
            f'"{source.deployment}" was not promoted to {promotion.stage}. '
            + " ".join(promotion.obstacles)
        )
    # a new stage starts with the sandbox that was tested; afterward it has its own grants
    tested = await deployments.sandbox_choice(source.deployment, None, None)
    is_new = all(each["name"] != promotion.target for each in deployments.all())
    return await deployments.put(
        promotion.target,
        promotion.flow,
        placement=promotion.placement,
        environment=promotion.environment,
        owner=owner,
        strict=source.strict,
        public=source.origin.is_public or None,
        origin=source.origin if source.origin.folder or source.origin.bundle else None,
        is_guest=None if source.origin.folder else source.origin.by_guest,
        sandbox=tested.enabled or None,
        grants=tested.grants if is_new and not source.origin.by_guest else None,
        rollout=plan,
        models=source.models,
        confirm=confirm,
        facts={"stage": promotion.stage, "promoted_from": f"{source.deployment}@{source.number}"},
    )
