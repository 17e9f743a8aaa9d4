"""The topic trigger: starts jobs on messages from the REST API or an MQTT broker.

The broker holds messages while no server runs, and a message is acknowledged once its runs are
stored. If the server stops in between, the store recognizes the redelivered message.
"""

import asyncio
import hashlib
import json
import logging
import ssl
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any
from urllib.parse import unquote, urlsplit

from pydantic import SecretStr

from vgd_kernel.features.jobs.execution import ClosingError, Execution
from vgd_kernel.features.jobs.model import JobRun, TopicTrigger
from vgd_kernel.features.jobs.store.jobs import JobMessageTable, JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.net.mqtt import (
    MqttClient,
    MqttConnector,
    MqttMessage,
    MqttOptions,
    MqttSubscription,
    matcher,
)
from vgd_kernel.toolkit.net.tls import relax_x509_checks

logger = logging.getLogger(__name__)


class Topics:
    def __init__(
        self,
        store: Store,
        execution: Execution,
        connector: MqttConnector,
        broker: SecretStr | None,
        relay: SecretStr | None = None,
    ) -> None:
        """Store the arguments; `refresh` connects.

        ``broker`` is a URL such as ``mqtt://USER:PASSWORD@HOST:1883``. On a hub, ``relay`` is the
        URL at which the hub's service connects to the broker instead.
        """
        self._store = store
        self._execution = execution
        self._connector = connector.acknowledging(self._handle)
        self._broker, self._relay = broker, relay
        self._client: MqttClient | None = None
        self._filters: frozenset[str] = frozenset()
        self._working: set[asyncio.Task[list[JobRun]]] = set()
        self._current: asyncio.Task[list[JobRun]] | None = None

    async def refresh(self) -> None:
        """Subscribe to what the jobs wait for now; connect when one does."""
        if self._broker is None and self._relay is None:
            return
        jobs = await asyncio.to_thread(self._store[JobTable].of_kind, "topic")
        topics = frozenset(
            job.trigger.topic for job in jobs if isinstance(job.trigger, TopicTrigger)
        )
        before, self._filters = self._filters, topics
        if self._client is None:
            if topics:
                self._client = self._connector.connect(self._options(), self)
            return
        for topic in before - topics:
            self._client.unsubscribe(topic)
        for topic in topics - before:
            self._client.subscribe(MqttSubscription(topic, qos=1))

    async def close(self) -> None:
        """Disconnect; the broker holds later messages."""
        if self._client is not None:
            await self._client.close()
        await asyncio.gather(*self._working, return_exceptions=True)

    async def trigger_topic(
        self, topic: str, value: Any, message: MqttMessage | None = None
    ) -> list[JobRun]:
        """Run the jobs whose filter matches a topic, and return the runs.

        ``value`` is the payload. ``message`` identifies a broker's message; a duplicate starts
        nothing.
        """
        jobs = await asyncio.to_thread(self._store[JobTable].of_kind, "topic")
        starting = [
            job
            for job in jobs
            if isinstance(job.trigger, TopicTrigger)
            and not job.paused
            and matcher(job.trigger.topic)(topic)
        ]
        runs = self._execution.new_runs(starting, f"message on {topic}", value)
        if runs:
            new = [run for _, run in runs]
            if message is None:
                await self._execution.write(partial(self._store[RunTable].add_all, new))
            elif not await self._execution.write(
                partial(self._store[JobMessageTable].take, message, new)
            ):
                return []
        for job, run in runs:
            self._execution.add(job, [run])
        return [run for _, run in runs]

    def _options(self) -> MqttOptions:
        if self._relay is not None:  # the service logs in, and chooses the client ID
            url = self._relay.get_secret_value().replace("http", "ws", 1)
            return MqttOptions(url=url, client_id="vgd-jobs", clean=False)
        assert self._broker is not None
        return broker_options(self._broker, str(self._store.folder))

    # -- MQTT client callbacks -----------------------------------------------------------------

    def _handle(self, take: Callable[[], None], acknowledge: Callable[[], None]) -> None:
        self._current = None
        take()
        if self._current is None:
            acknowledge()
        else:
            self._current.add_done_callback(lambda task: task.exception() or acknowledge())

    def received(self, message: MqttMessage) -> None:
        """Start storing the runs that a message triggers."""
        if message.retain:
            return  # the broker resends a retained message on every connection
        task = asyncio.get_running_loop().create_task(
            self.trigger_topic(message.topic, read_payload(message.payload), message)
        )
        self._current = task
        self._working.add(task)
        task.add_done_callback(self._done)

    def _done(self, task: asyncio.Task[list[JobRun]]) -> None:
        self._working.discard(task)
        error = task.exception()
        if error is not None and not isinstance(error, ClosingError):
            logger.error("Could not start jobs for an MQTT message", exc_info=error)

    def connecting(self) -> None:
        """Do nothing; `disconnected` or `failed` has logged the reason."""

    def connected(self, properties: Mapping[str, Any]) -> None:
        """Subscribe to the topics of all jobs."""
        assert self._client is not None, "a client that tells is there"
        for topic in self._filters:
            self._client.subscribe(MqttSubscription(topic, qos=1))

    def disconnected(self, reason: str) -> None:
        logger.warning("Lost the connection to the jobs' MQTT broker: %s. Retrying.", reason)

    def failed(self, reason: str) -> None:
        logger.warning(
            "Cannot reach the jobs' MQTT broker: %s. Start it, or correct VGD_JOB_BROKER. "
            "Retrying.",
            reason,
        )


def broker_options(broker: SecretStr, identity: str) -> MqttOptions:
    """Return how to connect to a broker; the same identity gets the same session again."""
    url = urlsplit(broker.get_secret_value())
    secure = url.scheme == "mqtts"
    return MqttOptions(
        host=url.hostname or "localhost",
        port=url.port or (8883 if secure else 1883),
        client_id=f"vgd-jobs-{hashlib.sha256(identity.encode()).hexdigest()[:12]}",
        user=unquote(url.username or ""),
        password=unquote(url.password or ""),
        clean=False,
        tls=relax_x509_checks(ssl.create_default_context()) if secure else None,
    )


def read_payload(payload: bytes) -> Any:
    """Parse a payload as JSON, or else decode it as text."""
    try:
        return json.loads(payload)
    except ValueError:
        return payload.decode(errors="replace")
