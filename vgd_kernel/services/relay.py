"""The client for a hub's relay, which uses the platform's credentials on behalf of a space.

A space runs under a user's account, so it never gets those credentials. It gets one URL per kind of
request, with a token that is valid only for that space and purpose.
"""

from collections.abc import Mapping
from typing import Any

import httpx

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.toolkit.values.well_formed import well_formed

TIMEOUT_S = 600.0
"""The relay limits its own waits; this only ends the wait for one that hangs."""


def ask_relay(address: str, body: Mapping[str, Any], wait_s: float = TIMEOUT_S) -> dict[str, Any]:
    """Post a request to the relay, and return its answer. Blocks.

    Raises:
        PlatformError: The relay refuses or does not respond; the message never holds the token.
    """
    url = httpx.URL(address)
    try:
        response = httpx.post(
            url.copy_with(userinfo=b""), auth=(url.username, url.password),
            json=well_formed(dict(body)), timeout=wait_s, trust_env=False,
        )  # fmt: skip
    except httpx.HTTPError as error:
        raise PlatformError(
            f"The hub's service is not responding at {url.host}:{url.port} "
            f"({error or type(error).__name__}). Try again, or ask the hub's administrator."
        ) from None
    try:
        answer = dict(response.json())
    except ValueError, TypeError:
        answer = {}
    if not response.is_success or not answer:
        fallback = f"The hub's service answered with status {response.status_code}."
        raise PlatformError(str(answer.get("message") or fallback))
    return answer
