"""Records a run's deliveries and context changes through hooks; costs nothing while off."""

import itertools
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.engine.debugging.buffers import BoundedBuffer
from vgd_kernel.engine.debugging.hooks import Hooks
from vgd_kernel.engine.debugging.recording import ContextChange, Delivery, Origin, Recording
from vgd_kernel.engine.delivery.links import LINK_IN
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.scheduling.clock import Clock
from vgd_kernel.engine.state.context_store import NamedStore
from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.model.message import UNDEFINED, Message, as_given, clone, clone_value
from vgd_kernel.toolkit.runtime.context_stores import ScopeId
from vgd_kernel.toolkit.runtime.hooks import ReceiveEvent, SendEvent

MAX_IN_TRANSIT = 100_000
"""Queued messages whose sender is remembered; older ones are recorded without a sender."""

_numbers = itertools.count()

_Place = tuple[str, ScopeId, Any]
"""Store, scope and top-level key."""

Moment = Callable[[], tuple[int, float]]
"""Returns the deliveries so far and the seconds since the start of the recording."""


class Recorder:
    def __init__(
        self,
        hooks: Hooks,
        nodes: Mapping[str, RunningNode],
        contexts: Contexts,
        clock: Clock,
        limit: int,
    ) -> None:
        """Start recording the newest ``limit`` deliveries and context changes (fewer if large)."""
        self._hooks = hooks
        self._nodes = nodes
        self._now = clock.now
        self._began_s = clock.now()
        self._started_s = clock.time()
        self._deliveries: BoundedBuffer[Delivery] = BoundedBuffer(limit)
        self._arrived = 0
        self._sent: dict[int, tuple[Message, str, int]] = {}
        self._contexts = ContextLog(contexts.stores.values(), self._moment, limit)
        self._label = f"recorder-{next(_numbers)}"
        self._running = True
        hooks.add(f"preDeliver.{self._label}", self._note_sender)
        hooks.add(f"onReceive.{self._label}", self._record)

    @property
    def recording(self) -> Recording:
        lost = self._arrived - len(self._deliveries)
        changes = self._contexts.changes(lost)
        return Recording(tuple(self._deliveries), self._started_s, lost, changes)

    def stop(self) -> Recording:
        if self._running:
            self._running = False
            self._hooks.remove(f"*.{self._label}")
            self._contexts.stop()
            self._sent.clear()
        return self.recording

    def _note_sender(self, event: SendEvent) -> None:
        if len(self._sent) >= MAX_IN_TRANSIT:
            del self._sent[next(iter(self._sent))]
        self._sent[id(event.msg)] = (event.msg, event.source.id, event.source.port)

    def _moment(self) -> tuple[int, float]:
        return self._arrived, self._now() - self._began_s

    def _record(self, event: ReceiveEvent) -> None:
        self._contexts.record_mutations()
        node, msg = event.destination.id, event.msg
        _, source, port = self._sent.pop(id(msg), (msg, "", 0))
        time_s = self._now() - self._began_s
        self._arrived += 1
        origin = self._origin(node, source)
        copy = as_given(clone(msg))
        self._deliveries.append(Delivery(time_s, node, origin, source, port, copy), copy)

    def _origin(self, node: str, source: str) -> Origin:
        if source:
            return "source" if is_source(self._nodes.get(source)) else "wire"
        receiver = self._nodes.get(node)
        config = receiver.plan.config if receiver is not None else None
        hears = config is not None and bool(config.spec.hears)
        called = receiver is not None and receiver.type == LINK_IN
        return "inside" if hears or called else "given"


def is_source(node: RunningNode | None) -> bool:
    """Return whether a node brings messages in from outside."""
    config = node.plan.config if node is not None else None
    if node is None or config is None or node.type == LINK_IN:
        return False
    return config.is_source() and not config.spec.hears and not config.spec.config


class ContextLog:
    """Records changes to context stores until `stop`, including in-place modifications.

    As in Node-RED, a node gets a context's list or dict by reference, and may modify it without
    setting it. Each one that was set or read is compared with its last copy at the next delivery.
    All are compared at the end, in case a node held on to one and modified it later.
    """

    def __init__(self, stores: Iterable[NamedStore], moment: Moment, limit: int) -> None:
        """Record the newest ``limit`` changes; ``moment`` timestamps them."""
        self._stores = {store.name: store for store in stores}
        self._moment = moment
        self._changes: deque[ContextChange] = deque(maxlen=limit)
        self._known: dict[_Place, Any] = {}
        self._accessed: dict[_Place, None] = {}
        self._running = True
        self._forgets = [self._listen(store) for store in self._stores.values()]

    def changes(self, lost: int) -> tuple[ContextChange, ...]:
        """Return the changes in order, with steps counted from after the ``lost`` deliveries."""
        if self._running:
            self._compare(self._known)
        changes = tuple(self._changes)
        return tuple(replace(each, step=max(0, each.step - lost)) for each in changes)

    def record_mutations(self) -> None:
        """Record in-place changes to recently accessed values; called before each delivery."""
        if self._accessed:
            lent, self._accessed = self._accessed, {}
            self._compare(lent)

    def _compare(self, places: Iterable[_Place]) -> None:
        for place in tuple(places):
            value = self._value(place)
            if not _equal(self._known.get(place, UNDEFINED), value):
                self._note(place, value)

    def stop(self) -> None:
        if self._running:
            self._compare(self._known)
            self._running = False
            for forget in self._forgets:
                forget()
            self._known.clear()

    def _value(self, place: _Place) -> Any:
        store, scope, key = place
        return self._stores[store].record(scope).get(key, UNDEFINED)

    def _note(self, place: _Place, value: Any) -> None:
        store, scope, key = place
        copy = clone_value(value)
        self._changes.append(ContextChange(*self._moment(), store, scope, str(key), copy))
        if isinstance(value, (dict, list)):
            self._known[place] = copy
            self._accessed[place] = None
        else:
            self._known.pop(place, None)

    def _listen(self, store: NamedStore) -> Callable[[], None]:
        """Subscribe to a store's reads and writes; return an unsubscribe function."""
        set_before, got_before = store.on_set, store.on_got

        def was_set(scope: ScopeId, key: Any) -> None:
            if self._running:
                place = (store.name, scope, key)
                self._note(place, self._value(place))
            if set_before is not None:
                set_before(scope, key)

        def was_got(scope: ScopeId, key: Any) -> None:
            if self._running:
                place = (store.name, scope, key)
                if place in self._known:
                    self._compare((place,))
                else:
                    self._known[place] = clone_value(self._value(place))
                self._accessed[place] = None
            if got_before is not None:
                got_before(scope, key)

        store.on_set, store.on_got = was_set, was_got

        def forget() -> None:
            if store.on_set is was_set:
                store.on_set = set_before
            if store.on_got is was_got:
                store.on_got = got_before

        return forget


def _equal(one: Any, other: Any) -> bool:
    """Compare two values; incomparable ones (an array in a list) count as different."""
    try:
        return bool(one == other)
    except Exception:  # noqa: BLE001 - `==` of foreign types may raise anything
        return False
