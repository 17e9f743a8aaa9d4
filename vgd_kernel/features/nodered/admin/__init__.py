"""Node-RED's admin HTTP API for a runtime.

Responses match Node-RED's, with these differences: errors give a reason, entries without an ID or
type are rejected, secrets inside subflows are hidden, and ``admin_cors`` applies only to this API,
including login.
"""

from vgd_kernel.features.nodered.admin.server_lifecycle import ServedRuntime

__all__ = ("ServedRuntime",)
