"""Which routes compete for a request."""

import pytest

from vgd_kernel.services.network.requests import without_jupyter_cookies
from vgd_kernel.services.network.route_matching import Claim


def claim(text):
    kind, path = text.split(" ")
    return Claim(kind, "", path) if kind.islower() else Claim("http", kind, path)


@pytest.mark.parametrize(
    ("first", "second", "overlap"),
    [
        ("GET /a", "GET /A/", True),
        ("GET /a/:id", "GET /a/:x", True),
        ("GET /a/:id", "GET /a/list", True),
        ("GET /a/:id/c", "GET /:x/b/c", True),
        ("GET /a/:id?", "GET /a", True),
        ("GET /*", "GET /a/b/c", True),
        ("GET /a/*", "GET /:x/b/c", True),
        ("GET /:name.json", "GET /list.json", True),
        (r"GET /a/:id(\d+)", "GET /a/:x", True),
        ("GET /:kind(cat|dog)", "GET /:x", True),
        ("GET /", "GET /:x?", True),
        ("app /chat", "app /chat", True),
        ("app /chat", "POST /chat/ask", True),
        ("app /chat", "GET /:page", True),
        ("app /chat", "websocket /chat/live", True),
        ("websocket /live", "websocket /live", True),
        ("GET /a", "POST /a", False),
        ("GET /a", "GET /ab", False),
        ("GET /a/:id", "GET /b/:id", False),
        ("GET /a/:id", "GET /a/:id/b", False),
        ("GET /a/:id", "GET /a", False),
        (r"GET /a/:id(\d+)", "GET /a/list", False),
        ("GET /a", "websocket /a", False),
        ("app /chat", "GET /chatter", False),
        ("app /chat", "app /chat/sales", False),
        ("app ", "GET /orders", False),
        ("GET /a(", "GET /a", False),
    ],
)
def test_routes_overlap_when_a_request_fits_both(first, second, overlap):
    assert claim(first).overlaps(claim(second)) == overlap
    assert claim(second).overlaps(claim(first)) == overlap


def test_a_route_covers_another_only_when_it_leaves_nothing_of_it():
    assert claim("GET /flow/:id").covers(claim("GET /Flow/7/"))
    assert not claim("GET /flows").covers(claim("GET /:page"))


def test_only_the_cookies_of_jupyter_are_removed():
    cookies = b'_xsrf=2|a|b|1; username-hint=ada; jupyterhub-session-id=x; username-h-8888="2|1:0"'
    headers = [(b"cookie", cookies), (b"cookie", b"_xsrf=2|c"), (b"host", b"h")]
    assert without_jupyter_cookies(headers) == [(b"cookie", b"username-hint=ada"), (b"host", b"h")]
