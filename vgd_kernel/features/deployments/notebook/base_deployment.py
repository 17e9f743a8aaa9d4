"""The core of the notebook's `Deployment` object, which inspects and controls a deployed flow.

It covers status, messages, logs, starting and stopping, scaling, devices, rollouts and promotion.
"""

from __future__ import annotations

import logging
import sys
import time
import warnings
from collections.abc import Callable, Mapping
from contextlib import suppress
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Self

from vgd_kernel.cli.options import read_labels
from vgd_kernel.cli.progress import Progress
from vgd_kernel.feature_methods import with_feature_methods
from vgd_kernel.features.deployments.cli.formatting import follow, url_lines
from vgd_kernel.features.deployments.consents import IMPLIED, Confirm, read_consents
from vgd_kernel.features.deployments.notebook.displays import History, Promotion, draw, part_name
from vgd_kernel.features.deployments.planner import WORKERS_START
from vgd_kernel.features.deployments.rollouts import DEFAULT_ROLLOUT
from vgd_kernel.features.deployments.rollouts.job_log import warn_own_run
from vgd_kernel.features.deployments.rollouts.model import Rollout
from vgd_kernel.features.deployments.rollouts.verdicts import is_rejected, last_change, verdict_line
from vgd_kernel.model import FlowDocument, Message
from vgd_kernel.model.errors import FlowError, RolloutError, ServerError
from vgd_kernel.notebook.base_run import BaseRun
from vgd_kernel.notebook.cards import card
from vgd_kernel.notebook.messages import ShownMessages, payload_frame
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.typed_json import read
from vgd_kernel.toolkit.builder.symbols import NodeId, id_or_name
from vgd_kernel.toolkit.python.environment import build_progress
from vgd_kernel.toolkit.telemetry.faults import shown
from vgd_kernel.toolkit.units.times import Duration, to_seconds
from vgd_kernel.toolkit.values.serialize import from_jsonable, to_jsonable

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go

    from vgd_kernel.assembled import ExtendedRun
    from vgd_kernel.services.client import Client
else:
    ExtendedRun = BaseRun

logger = logging.getLogger(__name__)

_TABLE = {"type", "columns", "data", "rows"}
_CUT = {"type", "bytes", "start"}
_NOT_KEPT = ("judging", "rolled back", "aborted", "failed")


@with_feature_methods(BaseRun, "notebook.run_methods")
class BaseDeployment(ExtendedRun):
    """The core methods of `Deployment`."""

    def __init__(self, name: str, space: str = "") -> None:
        """Create a reference to a deployment without contacting the server."""
        self.name = name
        self.space = space

    def _server(self) -> Client:
        return connect(space=self.space) if self.space else connect()

    def status(self) -> dict[str, Any]:
        """Return the deployment as JSON: state, revision, worker, reason and so on.

        ``partitions`` lists its partitions, each with its own state, reason and worker.

        Raises:
            ServerError: The deployment does not exist (status 404), or no server is available.
        """
        return self._server().deployment(self.name)

    @property
    def state(self) -> str:
        """``starting``, ``running``, ``waiting`` (for a worker), ``stopped`` or ``failed``."""
        return str(self.status()["state"])

    @property
    def condition(self) -> dict[str, Any]:
        """The deployment's health: ``state``, ``reason``, and per-node ``faults``.

        Unlike `state`, this is ``degraded`` while a node is skipped or a source is failing,
        ``starting`` until every source has connected or failed, and ``busy`` during a long call.
        """
        status = shown(self.status())
        return {key: status[key] for key in ("state", "reason", "faults")}

    @property
    def urls(self) -> list[dict[str, str]]:
        """The URLs of the deployment's webhooks, WebSockets and pages.

        Each has ``url``, ``method``, ``kind``, and the ``node`` with its ``name``.
        """
        return list(self.status().get("urls", ()))

    def _print_urls(self) -> None:
        status = self.status()
        # leave a script's stdout alone
        stream = sys.stdout if "ipykernel" in sys.modules else sys.stderr
        stream.writelines(
            f"{line}\n" for line in (*url_lines(status), *status.get("url_notes", ()))
        )

    def _require_node(self, id: str) -> None:
        """Raise the fault of a node that could not start."""
        for fault in self.condition["faults"]:
            if fault["node"] == id and fault["kind"] in ("left-out", "not-started"):
                raise FlowError(fault["text"])

    def _log_problems(self, status: Mapping[str, Any]) -> None:
        if status["state"] in ("degraded", "failed"):
            logger.warning('Deployment "%s": %s. %s', self.name, status["state"], status["reason"])
        for problem in status.get("problems", ()):
            if problem.get("code") == "file":  # only the worker can know these
                logger.warning('Deployment "%s": %s', self.name, problem["text"])

    def wait(self, timeout_s: Duration = 30.0) -> Self:
        """Wait until the deployment has a worker and it and its sources have started.

        Returns the deployment. Logs a warning if it failed or is degraded; see `condition`.
        """
        timeout_s = to_seconds(timeout_s)
        deadline = time.monotonic() + timeout_s
        with Progress(self.name, unit="parts") as show:
            while time.monotonic() < deadline:
                # check first: a worker that joins now changes the state
                workers = self._has_workers()
                status = shown(self.status())
                state = status["state"]
                states = [shown(part)["state"] for part in status["partitions"]]
                text = state
                if building := build_progress(status["reason"]):
                    state = "starting"  # a failure would be that of the previous revision
                    text, deadline = building, time.monotonic() + timeout_s
                show(states.count("running"), of=len(states), text=text)
                workers &= WORKERS_START not in status["reason"]
                if state != "starting" and (state != "waiting" or workers):
                    self._log_problems(status)
                    break
                time.sleep(0.05)
            else:
                if (status := self.status())["state"] == "waiting":
                    logger.warning('Deployment "%s" is waiting: %s', self.name, status["reason"])
        return self

    def _has_workers(self) -> bool:
        try:
            return bool(self._server().workers())
        except ServerError as error:
            if error.status != HTTPStatus.FORBIDDEN:
                raise
            return True  # a guest does not see them, and does not wait for them

    def send(self, node: str | NodeId, msg: Message | Any = None, *, device: str = "") -> None:
        """Send a message to a node. A value that is not a dict is sent as the payload.

        The message travels as JSON: dates arrive as ISO 8601 strings, durations as seconds, and
        NumPy values as numbers or lists. In a group, it goes to one ``device``, or to all that are
        connected.
        """
        if msg is not None and not isinstance(msg, dict):
            msg = {"payload": msg}
        self._server().send(self.name, deployed_id(node), dict(msg or {}), device=device)

    def ask(self, node: str | NodeId, question: str, /, **args: Any) -> Any:
        """Query a node and return its response. The node's help lists the available queries."""
        return self._server().ask(self.name, deployed_id(node), question, args)

    def _deployed_flow(self) -> FlowDocument:
        return FlowDocument(self._server().revision(self.name, self.status()["revision"])["flow"])

    def _inquire(self, question: str, **args: Any) -> Any:
        return self._server().ask(self.name, "", question, args)

    def messages(
        self, node: str | NodeId | None = None, *, count: int = 0, timeout_s: Duration = 10.0
    ) -> ShownMessages:
        """Return the most recent messages that reached debug nodes, oldest first.

        Args:
            node: The debug node to filter by.
            count: Wait until there are this many messages, or until the timeout expires.
            timeout_s: The timeout in seconds.
        """
        timeout_s = to_seconds(timeout_s)
        return self._fetch_messages(node, count, timeout_s)

    def values(
        self, node: str | NodeId | None = None, *, count: int = 0, timeout_s: Duration = 10.0
    ) -> list[Any]:
        """Return the payloads of `messages`."""
        timeout_s = to_seconds(timeout_s)
        return [msg.get("payload") for msg in self._fetch_messages(node, count, timeout_s)]

    def frame(
        self, node: str | NodeId | None = None, *, count: int = 0, timeout_s: Duration = 10.0
    ) -> pd.DataFrame:
        """Return the payloads as a DataFrame: one row per dict or value, tables concatenated."""
        timeout_s = to_seconds(timeout_s)
        return payload_frame(
            msg.get("payload") for msg in self._fetch_messages(node, count, timeout_s)
        )

    def _fetch_messages(
        self, node: str | NodeId | None, count: int, timeout_s: float
    ) -> ShownMessages:
        """Fetch the messages, and warn the public method's caller about truncated values."""
        deadline = time.monotonic() + timeout_s
        arrived, cuts, after = ShownMessages(), list[str](), 0
        node, is_checked = deployed_id(node) if node else None, False
        while True:
            left = max(0.0, deadline - time.monotonic()) if is_checked else 0.0
            answer = self._server().messages(
                self.name, node, after=after, wait_s=min(left, 5.0), exact=True, numbers="marked"
            )
            arrived += [restored(message, cuts.append) for message in answer["messages"]]
            after = answer["next"]
            if len(arrived) >= count or time.monotonic() >= deadline:
                break
            if not is_checked:
                is_checked = True
                self._log_problems(self.condition)
        if cuts:
            more = f" (and {len(cuts) - 1} more are truncated)" if len(cuts) > 1 else ""
            warnings.warn(
                f"The server truncates large values, so {cuts[0]}{more}. To get the full value, "
                "write it to a file in the flow, or send it in smaller parts.",
                stacklevel=3,
            )
        return arrived

    def logs(self) -> list[dict[str, Any]]:
        """Return the log lines, oldest first."""
        lines: list[dict[str, Any]] = self._server().logs(self.name)["logs"]
        return lines

    def figure(self, *, span_s: int = 60) -> go.Figure:
        """Return a Plotly figure of the partitions on each worker and their recent messages.

        Args:
            span_s: The time window for counting debug messages, in seconds.
        """
        messages = self._server().messages(self.name, None, after=0, wait_s=0)["messages"]
        times = [message["time"] for message in messages]
        return draw(self.status(), times, until=time.time(), span_s=span_s)

    def stop(self) -> Self:
        """Stop the flow. The deployment and its revisions are kept."""
        self._server().stop(self.name)
        return self

    def start(self) -> Self:
        """Start the latest revision of the flow, with the active versions of its models."""
        self._log_warnings(self._server().start(self.name))
        return self.wait()

    def scale(self, replicas: int, partition: str = "main") -> Self:
        """Set the number of replicas of a partition. The remaining replicas keep running."""
        self._log_warnings(self._server().scale(self.name, replicas, partition))
        return self.wait()

    def devices(self) -> list[dict[str, Any]]:
        """Return each device of the group, with its ``state``, ``reason`` and ``revision``."""
        return self._server().group_devices(self.name)

    def set_device(
        self,
        device: str,
        *,
        environment: Mapping[str, Any] | None = None,
        secrets: Mapping[str, Any] | None = None,
    ) -> Self:
        """Change a device's own variables and secrets, and restart its instance.

        Values that are not named are unchanged; None removes one. During a rollout, the device must
        be online, and both revisions change.
        """
        changes = {device: environment or {}}, {device: secrets or {}}
        self._log_warnings(self._server().set_device_values(self.name, *changes))
        return self.wait()

    def forget_device(self, device: str) -> Self:
        """Remove an offline device that is permanently gone from the group."""
        self._server().forget_group_device(self.name, device)
        return self

    def rollback(self, revision: int, *, confirm: Confirm = ()) -> Self:
        """Roll back to an earlier revision by deploying it as a new revision.

        A revision that has failed or was rolled back needs ``confirm="rejected"``.
        """
        consents = [*IMPLIED, *read_consents(confirm)]
        self._log_warnings(self._server().rollback(self.name, revision, confirm=consents))
        return self.wait()

    def _log_warnings(self, changed: Mapping[str, Any]) -> None:
        for warning in changed.get("warnings", ()):
            logger.warning('Deployment "%s": %s', self.name, warning)

    def rollout(self) -> dict[str, Any] | None:
        """Return the active rollout (``phase``, ``share``, ``text``, ``checks``), or None."""
        rollout: dict[str, Any] | None = self.status()["rollout"]
        return rollout

    def follow(self, timeout_s: Duration | None = None, *, check: bool = False) -> Self:
        """Show the rollout until it ends or needs confirmation. Interrupting does not abort it.

        Returns the deployment, whatever the `verdict` is.

        Args:
            timeout_s: Return after this time, even if the rollout is still in progress.
            check: Raise an error unless the new revision has been kept.

        Raises:
            RolloutError: With ``check``, the revision failed, was rolled back or aborted, or has
                no verdict yet.
        """
        timeout_s = to_seconds(timeout_s)
        rollout = follow(self._server(), self.name, timeout_s)["rollout"]
        self.wait()
        revisions = self._server().history(self.name)["revisions"]
        change = last_change(revisions)
        if is_rejected(revisions, change["revision"]):
            warn_own_run(self.name, change["revision"], verdict_line(change))
        if check and change["verdict"] in _NOT_KEPT:
            text = change["text"] or (rollout or {}).get("text", "A rollout is in progress.")
            raise RolloutError(verdict_line({**change, "text": text}))
        return self

    def verdict(self) -> dict[str, Any]:
        """Return the outcome of the last deploy: ``revision``, ``verdict``, ``text``, ``checks``.

        The ``verdict`` is ``judging`` during the rollout. A revision that stays has ``passed``,
        ``accepted``, ``too little traffic`` or, without a rollout, ``not judged``. Any other has
        ``rolled back``, ``aborted`` or ``failed``.
        """
        return dict(last_change(self._server().history(self.name)["revisions"]))

    def finish(self) -> Self:
        """Complete the rollout now and keep the new revision, approving a paused canary."""
        self._server().end_rollout(self.name, keep=True)
        return self.follow()

    def abort(self) -> Self:
        """Abort the rollout and roll back to the previous revision."""
        self._server().end_rollout(self.name, keep=False)
        return self.follow()

    def health(self) -> dict[str, Any]:
        """Return the health over the last ten minutes: ``state``, ``text`` and ``checks``."""
        return dict(self.status()["health"])

    def revisions(self, *, days: float = 30.0) -> History:
        """Return metrics for each revision, with availability, MTTR and change failure rate."""
        history = self._server().history(self.name, days=days)
        return History(self.name, history["revisions"], history["figures"])

    def promotion(self, to: str = "production") -> Promotion:
        """Preview what `promote` would change, without changing anything."""
        return Promotion(self._server().promotion(self.name, to))

    def promote(
        self,
        to: str = "production",
        *,
        on: str | Mapping[str, str] | None = None,
        each: bool | None = None,
        replicas: int | None = None,
        environment: Mapping[str, Any] | None = None,
        rollout: Rollout = DEFAULT_ROLLOUT,
        confirm: Confirm = (),
    ) -> Self:
        """Print the differences, promote the flow to a stage, and return that deployment.

        Args:
            to: The stage name. Its deployment is named ``NAME.STAGE``.
            on: Labels that the stage's workers must have. If this and ``replicas`` are omitted, the
                stage keeps its placement.
            each: Run on every device that has these labels.
            replicas: The number of replicas in the stage.
            environment: The stage's environment variables, which later promotions reuse.
            rollout: The rollout strategy; see `Flow.deploy`.
            confirm: The harms that you accept; see `Flow.deploy`.

        Raises:
            ServerError: The stage is missing a variable or secret (status 409), or you do not have
                permission to promote.
        """
        fields = {"labels": read_labels(on), "replicas": replicas, "each": each}
        placement = {key: value for key, value in fields.items() if value is not None} or None
        facts = self._server().promotion(self.name, to, placement, environment)
        print(Promotion(facts))  # noqa: T201 - a cell shows it before anything changes
        staged = self._server().promote(
            self.name, to, placement, environment, rollout=rollout, revision=facts["revision"],
            confirm=[*IMPLIED, *read_consents(confirm)],
        )  # fmt: skip
        stage = type(self)(staged["name"], self.space)
        stage._log_warnings(staged)
        return stage.wait()

    def remove(self) -> None:
        """Stop the flow and delete the deployment."""
        self._server().remove(self.name)

    def __repr__(self) -> str:
        try:
            status = shown(self.status())
        except ServerError as error:
            return f'<Deployment "{self.name}": {error}>'
        where = f" on {status['worker']}" if status.get("worker") else ""
        why = status.get("reason") or self._summary(status)
        reason = f" ({why})" if why else ""
        return (
            f'<Deployment "{self.name}" revision {status["revision"]}: '
            f"{status['state']}{where}{reason}>"
        )

    def _summary(self, status: Mapping[str, Any]) -> str:
        """Return the rollout's status, the reason for being unhealthy, or the last verdict."""
        if rollout := status.get("rollout"):
            return f"{rollout['text']} {rollout['note']}".strip()
        if status.get("health", {}).get("state") == "unhealthy":
            return f"Unhealthy: {status['health']['text']}."
        return str(status.get("verdict") or "")

    def _ipython_display_(self) -> None:
        """Show the card, and below it the figure."""
        from IPython.display import display

        display({"text/plain": repr(self), "text/html": self._repr_html_()}, raw=True)
        with suppress(ServerError):
            chart = to_jsonable(self.figure().to_plotly_json())
            display({"application/vnd.plotly.v1+json": chart}, raw=True)

    def _repr_html_(self) -> str:
        try:
            status = shown(self.status())
        except ServerError as error:
            return card(self.name, about=str(error))
        parts = [shown(part) for part in status["partitions"]]
        is_degraded = status["state"] == "degraded"
        return card(
            self.name,
            state=status["state"],
            # a fact would be truncated
            about=status["reason"] if is_degraded else self._summary(status),
            facts={key: status.get(key) for key in ("revision", "worker", "labels")}
            | {"reason": "" if is_degraded else status.get("reason")},
            lines=(*url_lines(status), *status.get("url_notes", ())),
            columns=("part", "state", "worker", ""),
            rows=map(_part_row, parts if len(parts) > 1 else ()),
        )


def _part_row(part: dict[str, Any]) -> tuple[str, ...]:
    about = part["reason"] or f"{part['rate']:,.0f} messages/s"
    return part_name(part), part["state"], part["worker"] or "", about


def restored(record: Mapping[str, Any], on_cut: Callable[[str], None]) -> Message:
    """Rebuild the message of a debug record; ``on_cut`` gets a note for each truncated value."""
    node = record.get("name") or record["node"]

    def cut_table(rows: int, of: int) -> None:
        on_cut(f'a table at "{node}" has {rows:,} of its {of:,} rows')

    msg: Message = from_jsonable(record["msg"])
    exact = record.get("exact", {})
    for key in msg.keys() - exact.keys():
        value = msg[key]
        if not isinstance(value, dict):
            continue
        if value.keys() == _CUT and value["type"] == "cut":
            on_cut(f'a message of {value["bytes"]:,} bytes at "{node}" is not available')
        elif value.keys() == _TABLE and value["type"] == "DataFrame":
            msg[key] = _table(value, cut_table)
    for key, data in exact.items():
        try:
            msg[key] = read(data, cut_table)
        except ImportError:  # only the worker has the library; keep the JSON form
            continue
    return msg


def _table(value: Mapping[str, Any], on_cut: Callable[[int, int], None]) -> Any:
    """Rebuild a DataFrame from its JSON form."""
    import pandas as pd

    if len(value["data"]) < value["rows"]:
        on_cut(len(value["data"]), value["rows"])
    return pd.DataFrame(value["data"], columns=value["columns"])


def deployed_id(node: str | NodeId) -> str:
    """Return the ID that a node has in a deployment, which differs if it was drawn or renamed."""
    program, id = getattr(getattr(node, "flow", None), "_program", None), id_or_name(node)
    return id if program is None else str(program.fresh_ids().get(id, id))
