"""The audit log: who changed what, when, from where, and with which result."""

from vgd_kernel.feature import Feature

FEATURE = Feature()
