"""The thread that ends calls which take too long."""

from __future__ import annotations

import threading

from vgd_kernel.services.javascript.watchdog import Watchdog


class Call:
    def __init__(self, on_cancel=lambda: None):
        self.on_cancel = on_cancel
        self.was_cancelled = threading.Event()
        self.was_weighed = threading.Event()

    def cancel(self):
        self.on_cancel()
        self.was_cancelled.set()

    def enforce_memory_limit(self):
        self.was_weighed.set()


def test_a_call_is_not_ended_for_the_deadline_of_the_one_before_it():
    guard, isolate = Watchdog(), Call()

    def begin_calls():
        """At one look the isolate gets a call that is late, in the middle of the next a new one."""
        guard.begin(isolate, 600 if other.was_cancelled.is_set() else 0)

    other = Call(begin_calls)
    guard.begin(other, 0)
    try:
        assert isolate.was_weighed.wait(60)
        assert not isolate.was_cancelled.is_set()
    finally:
        guard.end(other)
        guard.end(isolate)
