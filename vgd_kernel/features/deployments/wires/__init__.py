"""Messages between worker processes: encrypted, in order, at least once, acknowledged when handled.

A wire has a *lane* to each receiving replica, with a durable log on the sender's disk. A source is
acknowledged when its message is in the log, and the message leaves the log when the receiver
acknowledges it. A replica that restarts on the same machine continues its logs. The server routes
any other log to the receiver, or to the dead-letter queue (`control.backlogs`). So an acknowledged
message is handled or dead-lettered as long as that disk exists. Where a limit forces a loss, the
loss is counted, logged and alerted. Sparse messages that the receiver acknowledges promptly are
never written, and their source is acknowledged after that.

The receiver acknowledges a message after a checkpoint (`engine.state.acknowledgements`).

- `exchange`: the one port of a process. `run_wires`: joins a run to it.
- `outlet` and `inlet`: the two ends of a wire as pure state machines, driven by `lane` and
  `receiver`.
- `message_log`: the messages on disk. `backlogs`: the logs that outlive their run.
- `link`, `sockets`, `frames`: the ZeroMQ transport. `vgd_kernel.services.message_serialization`
  encodes messages.
- `canary_split`: divides a source's messages between a flow and its canary.
"""

from vgd_kernel.features.deployments.wires.exchange import Exchange
from vgd_kernel.features.deployments.wires.link import Peer
from vgd_kernel.features.deployments.wires.outlet_events import Bounds
from vgd_kernel.features.deployments.wires.run_wires import RunWires
from vgd_kernel.features.deployments.wires.wire import TO_ALL

__all__ = ("TO_ALL", "Bounds", "Exchange", "Peer", "RunWires")
