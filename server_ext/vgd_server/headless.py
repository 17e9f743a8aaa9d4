"""The entry point of the headless server process: ``python -m vgd_server.headless``.

Reads its settings (`vgd_kernel.services.headless.HeadlessConfig`) from the first line of standard
input, writes ``{"url"}`` to standard output when it listens, and ends when standard input does.
"""

import contextlib
import gc
import json
import sys
import tempfile

from vgd_kernel.services.headless import HeadlessConfig
from vgd_kernel.system.host import use_utf8_streams
from vgd_kernel.system.patches import defer_iri_grammar


def main() -> None:
    """Run the server until the parent process exits."""
    use_utf8_streams()
    gc.disable()  # until it listens: imports create little garbage, and collecting costs 10%
    defer_iri_grammar()
    from vgd_server.headless_app import HeadlessApp, configure

    if not (line := sys.stdin.buffer.readline()):
        return
    order = HeadlessConfig(**json.loads(line))
    with contextlib.ExitStack() as until_the_end:
        state = order.state
        if state is None:
            folder = tempfile.TemporaryDirectory(prefix="vgd-state-", ignore_cleanup_errors=True)
            state = until_the_end.enter_context(folder)
            HeadlessApp.private = True
        HeadlessApp.launch_instance(argv=[], config=configure(order, state))


if __name__ == "__main__":
    main()
