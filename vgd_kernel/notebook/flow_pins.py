"""Pinning and unpinning the output of nodes from Python."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.model import FlowDocument, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.parts import part_of
from vgd_kernel.model.pins import pins_of, without_pin

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow


class FlowPins:
    """The part of a `Flow` that pins outputs."""

    def pin(
        self,
        node: str,
        msg: Any = UNDEFINED,
        *,
        outputs: Sequence[Any] | None = None,
        timeout_s: float | None = 60.0,
    ) -> None:
        """Pin a node's output: from the next run on, the node sends it instead of running.

        ``flow.pin("read")`` runs the flow up to the node and pins what each of its outputs sends.
        ``flow.pin("read", table)`` pins a value of your choice. Either replaces an earlier pin,
        also one that was made on the canvas.

        The pin holds the whole value with its types and is saved with the flow. The pins of a flow
        are limited to 5 MB compressed. Unattended runs ignore them, and there ``flow.pin("read")``
        does nothing.

        Args:
            node: Id or name.
            msg: The message for the first output; any value but a dict is its payload.
            outputs: Instead of ``msg``, one item per output: a message, a list of them, or None.
            timeout_s: The longest wait for the run up to the node; None waits without a limit.

        Raises:
            UnknownNodeError: No such node.
            MessageError: A value cannot be stored without loss, contains a secret, or is too large.
            FlowError: The node has no such output, or it sent nothing.
        """
        from vgd_kernel.notebook.pinning import is_unattended
        from vgd_kernel.services.pins import write_pin

        flow = cast("Flow", self)
        flow.settle()
        id = str(flow.find(node)["id"])
        if msg is not UNDEFINED and outputs is not None:
            raise FlowError("pin() takes either a message or outputs=, not both.")
        available = len(flow.entry(id).get("wires") or ())
        if (1 if outputs is None else len(outputs)) > available:
            raise FlowError(f'Node "{node}" has {available} outputs, too few for this pin.')
        if outputs is not None:
            messages = [_messages(output) for output in outputs]
        elif msg is not UNDEFINED:
            messages = [[msg if isinstance(msg, dict) else {"payload": msg}]]
        elif is_unattended():
            return
        else:
            messages = output_of_run(flow, id, timeout_s)
        if not any(messages):
            raise FlowError("There is no message to pin. Pass at least one, or call unpin().")
        self._set_pin(id, write_pin(messages, used_bytes=pinned_bytes(flow, other_than=id)))

    def unpin(self, node: str | None = None) -> None:
        """Remove the pin of a node (id or name), or all pins, from the next run on.

        This includes pins that were made on the canvas.

        Raises:
            UnknownNodeError: No such node.
        """
        flow = cast("Flow", self)
        flow.settle()
        for entry in list(flow) if node is None else [flow.find(node)]:
            if pins_of(entry) is not None:
                self._set_pin(entry["id"], None)

    def _set_pin(self, id: str, pin: dict[str, Any] | None) -> None:
        """Set or remove a pin as a change of the code, in place of any canvas change to the pin.

        A canvas change would be merged over the code's, so it is undone first. What else the canvas
        has changed in the same field is put back afterward.
        """
        flow = cast("Flow", self)
        drawn = built = flow.entry(id)
        if flow._drawn is not None and id in flow._drawn.code:
            built = flow._drawn.code.entry(id)
        before, in_code, on_canvas = built.get("vgd"), _with_pin(built, pin), _with_pin(drawn, pin)

        def write(options: dict[str, Any] | None) -> None:
            flow.update(id, {"vgd": options} if options else {}, remove=() if options else ["vgd"])

        with flow.drawing():
            write(before)
        write(in_code)
        with flow.drawing():
            write(on_canvas)
        flow.take_edits()


def _with_pin(entry: Mapping[str, Any], pin: dict[str, Any] | None) -> dict[str, Any]:
    """Return the ``vgd`` field of an entry with another pin, or with none."""
    return {**(without_pin(entry).get("vgd") or {}), **({"pin": pin} if pin else {})}


def _messages(output: Any) -> list[Message]:
    messages = [] if output is None else output if isinstance(output, list) else [output]
    if not all(isinstance(msg, dict) for msg in messages):
        raise FlowError(
            "Each item of outputs must be a message (a dict), a list of messages, or None. "
            'Write {"payload": value}.'
        )
    return messages


def pinned_bytes(document: FlowDocument, *, other_than: str) -> int:
    """Return the stored size of the pins of all nodes but one."""
    pins = (pins_of(entry) for entry in document if entry["id"] != other_than)
    return sum(len(json.dumps(pin)) for pin in pins if pin is not None)


def output_of_run(flow: Flow, node: str, timeout_s: float | None) -> list[list[Message]]:
    """Run a flow up to a node, next to its live run, and return the node's messages by output.

    Raises:
        FlowError: The node sent nothing, or the run did not finish in time.
    """
    from vgd_kernel.notebook.live_run import LiveRun
    from vgd_kernel.notebook.loop import engine_loop
    from vgd_kernel.services.inspection import Inspection

    entries = [without_pin(entry) if entry["id"] == node else entry for entry in flow.entries()]
    inspection = Inspection()
    inspection.peeks.expect(node)
    part = part_of(FlowDocument(entries), node, "to")
    name = flow.entry(node).get("name") or node
    with LiveRun.start(
        part,
        flow.registry,
        name=flow.name,
        inspection=inspection,
        part=("to", node),
        file=flow.anchor_file(),
    ) as run:
        run.press_starts(node)
        if not run.wait(timeout_s):
            raise FlowError(
                f'The run up to node "{name}" did not finish within {timeout_s:g} s, so nothing '
                "was pinned. Run it with the Node panel open, or give flow.pin() a timeout_s."
            )
        outputs = engine_loop().call(inspection.peeks.last_output, node)
    if outputs is None:
        errors = [line.text for line in run.logs() if line.level == "error"]
        raise FlowError(
            f'Node "{name}" sent nothing in a run up to it, so nothing was pinned. '
            + (errors[0] if errors else "Send it a message, or pass a value to flow.pin().")
        )
    return outputs


__all__ = ("FlowPins", "output_of_run", "pinned_bytes")
