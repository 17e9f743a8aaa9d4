"""REST routes for the runs, logs and backfills of jobs, for events, and for the calendar."""

from typing import Any

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import MAX_WAIT_S, Body, BodyError, VGDHandler
from vgd_server.people import person_of

from vgd_kernel.features.jobs.routes.jobs import answer
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.toolkit.security.redaction import REDACTED
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

MAX_DAYS = 370
"""Maximum timestamps in one request: a little more than a year of days."""

LAST = 1e11
"""The year 5138."""


class EventBody(Body):
    """A message."""

    topic: str = Field(min_length=1)
    payload: Any = None


class EventsHandler(VGDHandler):
    @allowed("jobs:run")
    async def post(self) -> None:
        """Run the jobs that wait for a message on this topic."""
        body = self.body(EventBody)
        runs = await (await self.platform())[Schedule].trigger_topic(body.topic, body.payload)
        await answer(self, {"runs": [run.model_dump(mode="json") for run in runs]}, 202)


class RunBody(Body):
    """A request to run a job."""

    parameters: dict[str, Any] = Field(default_factory=dict)
    resume: str = ""
    repeat: str = ""
    within: str = ""
    due_time: str = ""
    append_again: bool = False


class HoldBody(Body):
    """The time for which no runs start."""

    seconds: float = Field(ge=0, le=86_400)


class BackfillBody(Body):
    """A past range that is to be run."""

    start: str
    end: str = ""
    rerun: bool = False
    append_again: bool = False
    dry_run: bool = False


class RunsHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str) -> None:
        """Return the runs of a job, newest first."""
        runs = await (await self.platform())[Schedule].runs(id)
        await answer(self, {"runs": [run.model_dump(mode="json") for run in runs]})

    @allowed("jobs:run", share="job")
    async def post(self, id: str) -> None:
        """Run a job once, now."""
        body = self.body(RunBody)
        schedule = (await self.platform())[Schedule]
        cause = f"asked by {self.user}"
        trace = TraceContext.parse(self.request.headers)
        hidden = [name for name, value in body.parameters.items() if REDACTED in str(value)]
        for name in hidden:  # a runner repeats a run
            used = [run.parameters.get(name) for run in await schedule.runs(id)]
            if not used or any(value != used[0] for value in used):
                text = f"The parameter {name} is hidden from you, and earlier runs differ in it."
                raise BodyError(f"{text} Enter its value, or start a new run.", [])
            body.parameters[name] = used[0]
        run = await schedule.run_now(
            id,
            body.parameters,
            cause=cause,
            resumes=body.resume,
            repeats=body.repeat,
            within=body.within,
            due_time=body.due_time,
            append_again=body.append_again,
            traceparent=trace.headers()["traceparent"] if trace and trace.is_sampled else "",
        )
        warnings = await schedule.parameter_warnings(id, body.parameters)
        warnings += await schedule.upcoming_warnings(id, run)
        extra = {"warnings": warnings} if warnings else {}
        await answer(self, {**run.model_dump(mode="json"), **extra}, 202)


class RunHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str, run: str) -> None:
        """Return one run; wait for its end if asked."""
        schedule = (await self.platform())[Schedule]
        await schedule.run(id, run)
        wait_s = self.query_number("wait_s", 0, most=MAX_WAIT_S, unit="s")
        await schedule.wait(run, timeout_s=wait_s)
        await answer(self, (await schedule.run(id, run)).model_dump(mode="json"))


class RetryCheckHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str) -> None:
        """Return the warnings to show before a manual run or retry."""
        run, due_time = (self.get_query_argument(name, "") for name in ("run", "due_time"))
        schedule = (await self.platform())[Schedule]
        if run or due_time:
            self.answer({"warnings": await schedule.retry_warnings(id, run=run, due_time=due_time)})
        else:
            self.answer({"warnings": await schedule.upcoming_warnings(id)})


class HoldHandler(VGDHandler):
    @allowed("jobs:change")
    async def post(self) -> None:
        """Start no runs for a while, before a planned restart."""
        schedule = (await self.platform())[Schedule]
        self.answer({"unrepeatable": await schedule.hold(self.body(HoldBody).seconds)})


class CancelHandler(VGDHandler):
    @allowed("jobs:run", share="job")
    async def post(self, id: str, run: str) -> None:
        """Cancel a run and return it; a finished run is unaffected."""
        schedule = (await self.platform())[Schedule]
        await schedule.run(id, run)
        await schedule.cancel(run, reason=f"cancelled by {self.user}")
        await answer(self, (await schedule.run(id, run)).model_dump(mode="json"))


class RunLogHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str, run: str) -> None:
        """Return what a run printed after a number of bytes."""
        after = int(self.query_number("after", 0))
        self.answer(await (await self.platform())[Schedule].log(id, run, after=after))


class BackfillsHandler(VGDHandler):
    @allowed("jobs:read", share="job")
    async def get(self, id: str) -> None:
        """Return the backfills of a job with their progress, newest first."""
        schedule = (await self.platform())[Schedule]
        backfills = await schedule.backfills.of(await schedule.get(id))
        self.answer({"backfills": [self._visible(each) for each in backfills]})

    @allowed("jobs:run", share="job")
    async def post(self, id: str) -> None:
        """Run a job for each due time of a past range, or show what would run."""
        body = self.body(BackfillBody)
        schedule = (await self.platform())[Schedule]
        answer = await schedule.backfills.start(
            await schedule.get(id), **body.model_dump(), cause=f"backfill by {self.user}"
        )
        self.answer(self._visible(answer), 200 if answer["backfill"] is None else 202)

    def _visible(self, backfill: dict[str, Any]) -> dict[str, Any]:
        """Leave out the following jobs for a guest, who was given only this job."""
        if person_of(self).is_guest:
            backfill.pop("missed", None)
        return backfill


class CancelBackfillHandler(VGDHandler):
    @allowed("jobs:run", share="job")
    async def post(self, id: str, backfill: str) -> None:
        """Cancel the queued and running runs of a backfill."""
        schedule = (await self.platform())[Schedule]
        job = await schedule.get(id)
        self.answer(await schedule.backfills.cancel(job, backfill, f"cancelled by {self.user}"))


class CalendarHandler(VGDHandler):
    @allowed("jobs:read")
    async def get(self) -> None:
        """Return the runs of all jobs in a span of time."""
        begin = self.query_number("from", 0)
        end = self.query_number("to", LAST)
        runs = await (await self.platform())[Schedule].calendar.runs(begin, end)
        await answer(self, {"runs": [run.model_dump(mode="json") for run in runs]})


class DaysHandler(VGDHandler):
    @allowed("jobs:read")
    async def get(self) -> None:
        """Return how many runs there are on each day of a calendar."""
        text = self.get_query_argument("at", "")
        try:
            bounds = sorted(float(moment) for moment in text.split(","))
        except ValueError:
            bounds = []
        if not 2 <= len(bounds) <= MAX_DAYS or not 0 <= bounds[0] <= bounds[-1] <= LAST:
            raise BodyError(
                f"Invalid query parameter at={text[:80]!r}. Pass 2 to {MAX_DAYS} comma-separated "
                "Unix timestamps in seconds.",
                [{"field": "at", "text": "not a list of timestamps"}],
            )
        self.answer({"days": await (await self.platform())[Schedule].calendar.days(bounds)})


class ComingHandler(VGDHandler):
    @allowed("jobs:read")
    async def get(self) -> None:
        """Return the scheduled runs in a time range."""
        begin = self.query_number("from", 0)
        end = self.query_number("to", 0)
        runs = await (await self.platform())[Schedule].calendar.scheduled_runs(begin, end)
        self.answer({"coming": [{"job": job, "due": due} for job, due in runs]})


ROUTES = [
    ("/events", EventsHandler),
    ("/jobs/{id}/backfills", BackfillsHandler),
    ("/jobs/{id}/backfills/{backfill}/cancel", CancelBackfillHandler),
    ("/jobs/{id}/retry-check", RetryCheckHandler),
    ("/jobs/{id}/runs", RunsHandler),
    ("/jobs/{id}/runs/{run}", RunHandler),
    ("/jobs/{id}/runs/{run}/cancel", CancelHandler),
    ("/jobs/{id}/runs/{run}/log", RunLogHandler),
    ("/runs", CalendarHandler),
    ("/runs/hold", HoldHandler),
    ("/runs/days", DaysHandler),
    ("/runs/coming", ComingHandler),
]
