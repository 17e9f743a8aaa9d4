"""Turns off the usage reports that libraries send to their makers by default."""

import os


def disable_onnx_reports() -> None:
    """Keep ONNX Runtime from reporting to Microsoft. Call it before the first import of that.

    It reads the variable once, as it initializes; its API would come too late for the first event.
    """
    os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")
