"""Node-RED's admin HTTP API over a runtime.

Answers are Node-RED's. What differs: refusals say why; entries without an id or a type and ids that
stand twice are refused; nothing is installed; secrets inside subflows are not shown; ``admin_cors``
counts for this API alone, log-in included.
"""

from __future__ import annotations

from vgd_kernel.features.nodered.admin.served import ServedRuntime

__all__ = ("ServedRuntime",)
