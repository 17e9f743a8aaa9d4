"""The parts that hold the protocols against the kits and SDKs of others."""

from __future__ import annotations

from figures import Measure

from conformance.javascript_servers import javascript_rows
from conformance.mcp_suite import client_rows
from conformance.offered_overhead import offer_overhead_rows
from conformance.offered_suites import a2a_rows, javascript_client_rows, mcp_server_rows
from conformance.overhead import overhead_rows

PARTS: dict[str, Measure] = {
    "conformance-mcp-client": client_rows,
    "conformance-javascript-servers": javascript_rows,
    "conformance-call-overhead": overhead_rows,
    "conformance-mcp-server": mcp_server_rows,
    "conformance-a2a-agent": a2a_rows,
    "conformance-javascript-clients": javascript_client_rows,
    "conformance-offer-overhead": offer_overhead_rows,
}
"""Part to what measures it."""
