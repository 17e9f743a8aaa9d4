"""The request and response that a server and a Dask worker exchange for a job run."""

from dataclasses import dataclass, field
from typing import Any

BUNDLE_PATH = "bundle path"
"""Among the variables for a worker's runner: the environment that the worker has built."""


@dataclass(frozen=True, slots=True)
class Order:
    """A request to a worker to run a job.

    Attributes:
        target: Path of the notebook or the flow on the server.
        text: Its content; a flow includes its secrets.
        folder: Folder of the run on the server.
        resume: Id of the run to resume, if the worker sees that run's folder.
        kernel: Name of the kernel that runs a notebook; empty for the notebook's own.
        environment: Variables of the run that a worker cannot know: the server, the due time.
        traceparent: The trace that it belongs to, if any.
        runs_text: Run ``text`` even if the worker sees the target.
        retry_files: The watermarks and the files for a retry from a node, by relative path.
        bundle: The hash of the flow's Python environment, if any.
        blobs: Files of that environment.
        appends: The run's log of appends.
    """

    run: str
    target: str
    text: bytes = field(repr=False)
    folder: str
    parameters: dict[str, Any] = field(repr=False)
    resume: str | None = None
    kernel: str = ""
    environment: dict[str, str] = field(default_factory=dict, repr=False)
    traceparent: str = ""
    runs_text: bool = False
    retry_files: dict[str, bytes] = field(default_factory=dict, repr=False)
    bundle: str = ""
    blobs: tuple[bytes, ...] = field(default=(), repr=False)
    appends: bytes = field(default=b"", repr=False)


@dataclass(frozen=True, slots=True)
class Delivery:
    """A worker's response to an `Order`.

    Attributes:
        results: What was recorded.
        error: Why it failed, empty when it did not.
        files: What it left in its folder, by path in it; empty where the server sees that folder.
        missing: Hashes of the files that the worker needs before it can run the order.
    """

    results: dict[str, Any] = field(default_factory=dict)
    error: str = ""
    files: dict[str, bytes] = field(default_factory=dict)
    missing: list[str] = field(default_factory=list)


def topic_of(order: Order) -> str:
    """Return the topic of Dask's events on which a worker logs ``started`` and ``ended``."""
    return f"vgd-run-{order.run}"
