"""What the server and its clients both know about the pages with open canvases."""

PAGE_TIMEOUT_S = 90.0
"""How long a page has to answer; it may have to start a kernel first."""
