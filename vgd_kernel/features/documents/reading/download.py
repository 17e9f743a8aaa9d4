"""Downloads a document from a URL, within size and time limits."""

import time
from typing import NamedTuple

import httpx

from vgd_kernel.system.http import httpx_tls, limited
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard

TIMEOUT_S = 60.0


class Download(NamedTuple):
    """A body with the media type and the encoding that its server names."""

    data: bytes
    media_type: str
    encoding: str


def download(url: str, max_bytes: int, guard: Guard = NO_GUARD) -> Download:
    """Fetch a URL, following redirects.

    Raises:
        ValueError: No answer, an error status, too much, or too slowly.
    """
    deadline_s, data = time.monotonic() + TIMEOUT_S, bytearray()
    try:
        with (
            httpx.Client(
                verify=httpx_tls(), event_hooks={"request": [guard.check_request]}
            ) as http,
            http.stream("GET", url, follow_redirects=True, timeout=TIMEOUT_S / 2) as response,
        ):
            if not response.is_success:
                raise ValueError(
                    f"the server returned {response.status_code} {response.reason_phrase}"
                )
            too_large = ValueError(f"it is larger than {max_bytes >> 20} MB")
            for part in limited(response.iter_bytes(), max_bytes, too_large):
                data += part
                if time.monotonic() > deadline_s:
                    raise ValueError(f"the download timed out after {TIMEOUT_S:g} s")
    except (httpx.HTTPError, httpx.InvalidURL) as error:
        raise ValueError(f"no response ({error or type(error).__name__}). Check the URL") from None
    media_type = response.headers.get("content-type", "").partition(";")[0].strip().lower()
    return Download(bytes(data), media_type, response.charset_encoding or "")
