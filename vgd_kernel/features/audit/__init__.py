"""The audit log: who changed what, when, from where, and with which result."""

from vgd_kernel.features.audit.chain import Entry, first_break, link
from vgd_kernel.features.audit.log import AuditLog

__all__ = ("AuditLog", "Entry", "first_break", "link")
