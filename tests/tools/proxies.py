"""Real proxies between a device and its server: tinyproxy, and nginx as the reference has it."""

from __future__ import annotations

import re
import subprocess
from contextlib import AbstractContextManager
from pathlib import Path

import programs
from nginx import nginx

REFERENCE = Path(__file__).parents[2] / "notebooks/reference/device-networks.md"


def tinyproxy_command(folder: Path, host: str, port: int, allowed_port: int) -> tuple[str, ...]:
    """Return the command of a proxy that asks for ``mia:secret`` and connects to one port."""
    programs.require("tinyproxy")
    config = folder / "tinyproxy.conf"
    config.write_text(
        f"Listen {host}\nPort {port}\nConnectPort {allowed_port}\nBasicAuth mia secret\n"
    )
    return "tinyproxy", "-d", "-c", str(config)


def https_nginx(
    folder: Path, port: int, https_port: int, join_address: str
) -> tuple[AbstractContextManager[None], Path]:
    """Return an nginx on loopback that forwards /devices, and its self-signed certificate."""
    programs.require("openssl")
    key, certificate = folder / "nginx.key", folder / "nginx.pem"
    subprocess.run(
        ("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=nginx",
         "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate),
        check=True, capture_output=True,
    )  # fmt: skip
    (location,) = re.findall(r"^```nginx\n(.*?)^```", REFERENCE.read_text(), re.M | re.S)
    location += f"listen 127.0.0.1:{https_port} ssl; ssl_protocols TLSv1.3;"
    location += f"ssl_certificate {certificate}; ssl_certificate_key {key};"
    return nginx(folder / "nginx", port, {"127.0.0.1:8790": join_address}, location), certificate
