"""Calls between flows and other services or agents, by MCP, A2A, HTTP and MQTT.

Every outgoing call passes one router, which adds credentials, tracing, a timeout, retries, a
circuit breaker and dead letters. A protocol is a plug-in of the router, and a package adds one by
an entry point. Incoming calls reach an *offer* on the flows' HTTP port, or through the server,
which finds the worker. An offer serves any ``Toolbox`` (`vgd_kernel.toolkit.llm.tools`) alike.

- `router`, `calls`, `addresses`, `offers`: the interfaces that nodes see.
- `routing`: the router. `routing.link` makes the attempts and applies the **timeout of an outgoing
  call**; `routing.retries` and `vgd_kernel.toolkit.runtime.circuits` decide whether there is
  another.
- `calling`: one client for each protocol.
- `offering`: the servers. `offering.access_control` checks tokens, origins and rates for all
  protocols, and `offering.calls` holds the open calls and their **timeout**.
- `routes`: the server's proxy to the offers of deployments.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("deployments",),
    routes=("/offers",),
    questions=("calls.",),
)
