"""The heartbeat intervals and timeouts (*paces*) of standard and metered uplinks."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Pace:
    """The timing of one kind of uplink. Both sides rely on it, so it is part of the protocol.

    Attributes:
        beat_s: Time between the heartbeats of an idle device.
        report_s: Least time between its reports of connections, dead letters and empty backlogs;
            on a metered link, also of metrics and message history.
        silent_s: A connection without data for this long is lost.
        lease_s: How long a single-instance flow runs after the last heartbeat.
        retry_s: Longest pause between attempts to connect.
    """

    beat_s: float
    report_s: float
    silent_s: float
    lease_s: float
    retry_s: float

    @property
    def ping_s(self) -> float:
        """The idle time after which a side sends a ping; heartbeats usually come first."""
        return self.beat_s * 1.2


STANDARD, METERED = "standard", "metered"

PACES = {
    STANDARD: Pace(beat_s=3.0, report_s=15.0, silent_s=10.0, lease_s=20.0, retry_s=5.0),
    # nginx and many NAT routers drop a connection that is idle for a minute
    METERED: Pace(beat_s=45.0, report_s=300.0, silent_s=120.0, lease_s=180.0, retry_s=60.0),
}
