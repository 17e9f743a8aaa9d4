"""A real nginx in front of a hub, with the ``location`` block that the guide gives."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import programs
from processes import listens
from waiting import wait_until

GUIDE = Path(__file__).parents[2] / "notebooks/5_administration/3_go_live.ipynb"

CONFIG = """
daemon off;
master_process off;
user root;  # ignored for other users; conda-forge's default group does not exist on Debian
pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path unused;
    uwsgi_temp_path unused;
    scgi_temp_path unused;
    server {{
        listen 127.0.0.1:{port};
        {location}
    }}
}}
"""


@contextmanager
def nginx(
    folder: Path, port: int, own_words: Mapping[str, str], location: str = ""
) -> Iterator[None]:
    """Run it on a port of loopback, with one's own addresses in place of the guide's."""
    programs.require("nginx")
    text = "".join("".join(cell["source"]) for cell in json.loads(GUIDE.read_bytes())["cells"])
    (location,) = [location] if location else re.findall(r"^```nginx\n(.*?)^```", text, re.M | re.S)
    for theirs, own in own_words.items():
        location = location.replace(theirs, own)
    folder.mkdir()
    (folder / "nginx.conf").write_text(CONFIG.format(port=port, location=location))
    with subprocess.Popen(["nginx", "-p", folder, "-c", "nginx.conf", "-e", "stderr"]) as process:
        try:
            wait_until(lambda: process.poll() is not None or listens(port), "nginx to listen")
            assert process.poll() is None, "nginx did not start"
            yield
        finally:
            process.terminate()


__all__ = ("nginx",)
