"""Decides whether a write has timed out because it was blocked, or because it is slow.

The error is the same in both cases, so a second connection looks at the write while it runs. That
may be inconclusive: a pooler hides which session is ours, and may have no connection left for the
question. The write then gets another attempt, in which PostgreSQL's own lock timeout decides.
"""

import math
import threading
import time
from concurrent.futures import Future

from vgd_kernel.features.sql.drivers.driver import Driver
from vgd_kernel.features.sql.model import NO_RESPONSE, SqlError, Wait, too_slow


class Waits:
    """The observations of a session's running call.

    Attributes:
        is_retry: The last call has timed out while it was, or may have been, blocked.
    """

    def __init__(self, driver: Driver, timeout_s: float) -> None:
        self._driver, self._timeout_s = driver, timeout_s
        self._answer_s = min(1.0, timeout_s / 4)
        self._probe: Future[Wait | None] | None = None
        self._observations: list[Future[Wait | None]] = []
        self._started_s = 0.0
        self._is_held = self.is_retry = False

    def start_call(self) -> None:
        self._observations, self._started_s, self._is_held = [], time.monotonic(), True

    def note_begin(self) -> None:
        """Note that the server has begun the call's transaction, and limit a retry's lock waits."""
        self._is_held = self._elapsed_s > self._timeout_s / 2
        if self.is_retry:
            self._driver.limit_lock_waits(math.ceil(self._timeout_s * 1000 / 2))

    def observe(self) -> Future[Wait | None]:
        """Ask the server what the call waits for; called from another thread."""
        is_ending = abs(self._timeout_s - self._elapsed_s) < self._answer_s
        if is_ending and self._observations:  # the answer might come after the call
            return self._observations[-1]
        self._observations.append(self.probe())
        return self._observations[-1]

    def probe(self) -> Future[Wait | None]:
        """Like `observe`, but the answer has no effect on the call's error."""
        if self._probe is None or self._probe.done():
            self._probe = Future()
            self._probe.set_running_or_notify_cancel()  # it outlasts those who wait for it
            threading.Thread(target=self._ask, args=[self._probe], daemon=True).start()
        return self._probe

    def classified(self, error: SqlError, cause: Exception) -> SqlError:
        """Return the error of a call, as the server's fault if the call was blocked."""
        if error.fault != "row":
            return error
        has_reached_limit = self.is_retry and self._elapsed_s >= self._timeout_s / 2
        wait = None
        if has_reached_limit and self._driver.is_lock_timeout(cause):
            error, wait = too_slow(self._timeout_s), Wait("locked", is_certain=True)
        elif error.code == "sql-time" and self._driver.can_repeat():
            wait = self._decisive_wait()
        self.is_retry = wait is not None
        return error.caused_by(wait.state) if wait else error

    @property
    def _elapsed_s(self) -> float:
        return time.monotonic() - self._started_s

    def _decisive_wait(self) -> Wait | None:
        answers = (each.result() if each.done() else NO_RESPONSE for each in self._observations)
        waits = list(filter(None, answers))
        if self.is_retry and not self._is_held:  # it has had the server for itself
            waits = [wait for wait in waits if wait.is_certain]
        return max(waits, key=lambda wait: wait.is_certain, default=None)

    def _ask(self, probe: Future[Wait | None]) -> None:
        late_s = time.monotonic() + self._answer_s
        try:
            wait = self._driver.observe_wait()
        except Exception:  # noqa: BLE001 - of any library; the call itself reports what is wrong
            wait = NO_RESPONSE
        # a pooler that has held the question has held the call too
        probe.set_result(wait or (NO_RESPONSE if time.monotonic() > late_s else None))
