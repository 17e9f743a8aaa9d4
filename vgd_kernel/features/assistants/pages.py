"""The timeout for open canvas pages, shared by the server and its clients."""

PAGE_TIMEOUT_S = 90.0
"""How long a page has to answer; it may have to start a kernel first."""
