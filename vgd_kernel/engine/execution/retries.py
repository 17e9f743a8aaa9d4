"""Retries a step's failed messages according to its settings (`step_settings`).

Each message is cloned before the node handles it. All errors of a node pass through
`Reports.error`, however they were raised or reported, so that is where a failure is intercepted and
traced back to its clone. The delay is a timer of the node: it keeps the run and later steps
waiting, and a stop cancels it.
"""

from collections import OrderedDict
from collections.abc import Sequence

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.execution.upstream import is_working
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.scheduling.ports import Inbox, Target
from vgd_kernel.model.message import SENDER, Message, clone
from vgd_kernel.toolkit.telemetry.events import StatusChanged

MAX_ATTEMPTS = 100_000
"""The maximum number of unfinished messages to remember, as in a flow's queue by default."""

MAX_IDLE_ATTEMPTS = 100
"""The same for an idle node that may still fail on a message, because it holds messages itself."""


@dataclass(slots=True, eq=False)
class _Attempt:
    """One delivery of a message to the node.

    Attributes:
        msg: The object that the node has got, and may have changed.
        original: The message as it arrived.
        failures: The number of earlier attempts.
        is_due: It is a retry that the node has yet to receive.
        is_replaced: It has failed, and another attempt follows.
    """

    msg: Message
    original: Message
    failures: int = 0
    is_due: bool = False
    is_replaced: bool = False


class Retries:
    """The attempts of one node; implements `Retrier`."""

    def __init__(self, components: RunComponents, node: RunningNode, resumed: Inbox) -> None:
        """``resumed`` leads to the target that `receiving` returns."""
        self._components, self._node, self._resumed = components, node, resumed
        self._ctx = NodeContext(components, node)
        self._settings, config = node.plan.settings, node.plan.config
        self._combines = config is not None and config.combines_inputs()
        self._may_fail_later = self._combines or node.plan.traits.defers_done
        self._reads_at_start = config is not None and config.fires_on() == "start"
        self._attempts: OrderedDict[int, _Attempt] = OrderedDict()  # by the identity of `msg`
        self._has_replaced = False
        self._status: StatusChanged | None = None
        self._ctx.on_close(lambda: components.activity.watchers.pop(self._forget_when_idle, None))

    def receiving(self, target: Target) -> Target:
        def receive(msg: Message) -> None:
            attempt = self._attempts.get(id(msg))
            if attempt is not None and attempt.is_due:
                attempt.is_due = False
            else:
                self._remember(_Attempt(msg, clone(msg)))
            target(msg)

        return receive

    def take_failure(self, error: str | BaseException, msg: Message | None) -> bool:
        attempt = self._attempt_of(msg)
        if attempt is None and msg is not None and self._reads_at_start:
            attempt = _Attempt(msg, clone(msg))  # the node has made this message itself
        if attempt is None:
            return False
        if attempt.is_replaced:
            return True
        inputs = self._inputs_of(attempt)
        failures = max(each.failures for each in inputs) + 1
        if failures > self._settings.retries:
            self._forget(inputs)
            self._clear_status()
            return False
        delay_s, attempts = self._settings.retry_delay_s, self._settings.retries + 1
        text = f"Attempt {failures} of {attempts} failed. The next one starts in {delay_s:g} s."
        self._ctx.log(f"{text} {error_text(error)}", level="warn", msg=attempt.original)
        self._show(f"retry {failures} of {self._settings.retries} in {delay_s:g} s")
        self._has_replaced = True
        custody, keys = self._components.custody, []
        for each in inputs:
            each.is_replaced = True
            if custody.is_on:
                keys.append(custody.take(self._node.id, each.original))
        self._ctx.after(delay_s, self._repeat, inputs, failures, keys)
        return True

    def admit(self, msg: Message) -> bool:
        attempt = self._attempt_of(msg) if self._has_replaced or self._combines else None
        if attempt is None:
            return True
        if self._combines and not attempt.is_replaced:
            self._forget(self._inputs_of(attempt))
        return not attempt.is_replaced

    def complete(self, msg: Message) -> bool:
        attempt = self._attempts.get(id(msg))
        if attempt is None:
            return True
        # other handlers may return before their work has ended
        is_finished = self._node.measured().waits or self._may_fail_later
        if is_finished and not (self._combines or attempt.is_replaced):
            self._forget([attempt])
        return not attempt.is_replaced

    def _repeat(self, inputs: Sequence[_Attempt], failures: int, keys: Sequence[int]) -> None:
        self._show(f"retry {failures} of {self._settings.retries}")
        for each in inputs:
            attempt = _Attempt(clone(each.original), each.original, failures, is_due=True)
            self._remember(attempt)
            if self._node.on_alias is not None:
                self._node.on_alias(each.msg, attempt.msg)
            self._resumed.deliver(attempt.msg)
        for key in keys:
            self._components.custody.drop(key)

    def _attempt_of(self, msg: Message | None) -> _Attempt | None:
        """Return the attempt that a message belongs to, although the node may have copied it."""
        if id(msg) in self._attempts:
            return self._attempts[id(msg)]
        msgid = (msg or {}).get("_msgid")
        current = self._attempts.get(id(self._components.reports.handled()))
        if msgid is None or (current is not None and current.original.get("_msgid") == msgid):
            return current
        same = [each for each in self._attempts.values() if each.original.get("_msgid") == msgid]
        unfinished = [each for each in same if not each.is_replaced]
        return next(iter(unfinished or same), current)

    def _inputs_of(self, attempt: _Attempt) -> list[_Attempt]:
        """Return what a retry delivers: for a node that combines its inputs, all of them."""
        if not self._combines:
            return [attempt]
        msgid = attempt.original.get("_msgid")
        pending = [each for each in self._attempts.values() if not each.is_replaced]
        inputs = {each for each in pending if each.original.get("_msgid") == msgid}
        senders = {each.original.get(SENDER) for each in inputs}
        for each in pending:
            if each.original.get(SENDER) not in senders:
                senders.add(each.original.get(SENDER))
                inputs.add(each)
        return [each for each in pending if each in inputs]

    def _remember(self, attempt: _Attempt) -> None:
        self._attempts[id(attempt.msg)] = attempt
        self._components.activity.watchers[self._forget_when_idle] = None
        if len(self._attempts) > MAX_ATTEMPTS:
            self._attempts.popitem(last=False)

    def _forget(self, attempts: Sequence[_Attempt]) -> None:
        for attempt in attempts:
            self._attempts.pop(id(attempt.msg), None)

    def _forget_when_idle(self) -> None:
        if is_working(self._components, (self._node.id,)):
            return
        del self._components.activity.watchers[self._forget_when_idle]
        self._forget([each for each in self._attempts.values() if each.is_replaced])
        self._has_replaced = False
        while len(self._attempts) > (MAX_IDLE_ATTEMPTS if self._may_fail_later else 0):
            self._attempts.popitem(last=False)
        self._clear_status()

    def _show(self, text: str) -> None:
        self._ctx.status("yellow", "ring", text)
        self._status = self._components.reports.statuses[self._node.id]

    def _clear_status(self) -> None:
        """Clear the status, unless the node has set its own since."""
        status, self._status = self._status, None
        if status is not None and status is self._components.reports.statuses.get(self._node.id):
            self._ctx.status()
