"""REST routes for rollouts, revision history, and promotions to stages."""

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.deployments.consents import IMPLIED, Consent
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.rollouts.outcomes import MAX_DAYS
from vgd_kernel.features.deployments.rollouts.stages import PromotionPlan, prepare, promote
from vgd_kernel.features.deployments.routes.deployments import guard_stage
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.toolkit.distribution.placement import Placement

DAYS = 30.0
"""The default period for metrics."""


class StageBody(Body):
    """A target stage and its settings."""

    to: str
    placement: Placement | None = None
    environment: dict[str, str] = Field(default_factory=dict)


class PromotionBody(StageBody):
    """A request to execute a promotion."""

    rollout: RolloutPlan | None = None
    revision: int | None = None
    confirm: tuple[Consent, ...] = IMPLIED


class FinishHandler(VGDHandler):
    @allowed("deployments:change", share="deployment")
    async def post(self, name: str) -> None:
        """End a rollout, and keep the new revision."""
        platform = await self.platform()
        await guard_stage(self, platform, name)
        self.answer(await platform[Deployments].end_rollout(name, keep=True, owner=self.user))


class AbortHandler(VGDHandler):
    @allowed("deployments:change", share="deployment")
    async def post(self, name: str) -> None:
        """Abort a rollout, and roll back to the previous revision."""
        platform = await self.platform()
        self.answer(await platform[Deployments].end_rollout(name, keep=False, owner=self.user))


class HistoryHandler(VGDHandler):
    @allowed("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Return the outcome of each revision, and the recent metrics."""
        platform = await self.platform()
        await platform[Deployments].rollouts.update_counts(name)
        self.answer(platform[Deployments].rollouts.history(name, _days(self)))


class OverviewHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self) -> None:
        """Return the recent revisions and metrics of all deployments."""
        platform = await self.platform()
        self.answer(platform[Deployments].rollouts.overview(_days(self)))


class PreviewHandler(VGDHandler):
    @allowed("deployments:promote")
    async def post(self, name: str) -> None:
        """Return what a promotion would change, and anything that blocks it."""
        self.answer((await _prepare(self, name, self.body(StageBody))).to_json())


class PromotionHandler(VGDHandler):
    @allowed("deployments:promote")
    async def post(self, name: str) -> None:
        """Promote the newest revision to a stage."""
        body, platform = self.body(PromotionBody), await self.platform()
        promotion = await _prepare(self, name, body)
        self.answer(
            await promote(
                platform[Deployments],
                promotion,
                plan=body.rollout,
                owner=self.user,
                revision=body.revision,
                confirm=body.confirm,
            )
        )


async def _prepare(handler: VGDHandler, name: str, body: StageBody) -> PromotionPlan:
    platform = await handler.platform()
    return await prepare(
        platform[Deployments],
        platform.secrets,
        name,
        body.to,
        placement=body.placement,
        environment=body.environment,
    )


def _days(handler: VGDHandler) -> float:
    return handler.query_number("days", DAYS, most=MAX_DAYS, unit="d") or DAYS


ROUTES = [
    ("/history", OverviewHandler),
    ("/deployments/{name}/history", HistoryHandler),
    ("/deployments/{name}/rollout/finish", FinishHandler),
    ("/deployments/{name}/rollout/abort", AbortHandler),
    ("/deployments/{name}/promotion", PromotionHandler),
    ("/deployments/{name}/promotion/preview", PreviewHandler),
]
