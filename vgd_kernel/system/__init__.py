"""One implementation of each mechanism that several parts need.

Code that differs between Linux, macOS and Windows belongs here. These modules import nothing of the
project except `vgd_kernel.model.errors`, `vgd_kernel.model.net.loopback` and each other.
"""
