"""Makes `ast.parse` reliable in threads before Python 3.11.8.

There, all calls share one depth counter. If a garbage collection lets another call run meanwhile,
the first raises SystemError (python/cpython#106905). Table steps parse code for each message.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import sys
from typing import Any

_RETRIES = 20


@functools.cache
def retry_interrupted_parsing() -> None:
    """Make `ast.parse` start again after that error, on the affected versions."""
    if sys.hexversion >= 0x030B0800:
        return
    parse = ast.parse

    @functools.wraps(parse)
    def retrying(*arguments: Any, **options: Any) -> Any:
        for _ in range(_RETRIES):
            with contextlib.suppress(SystemError):
                return parse(*arguments, **options)
        return parse(*arguments, **options)

    ast.parse = retrying
