"""Parts with known results, for the tests of the runner."""

import os

from figures import beside, fault_count


def faster(repetitions, /, *, quick):
    """A win.

    VGD takes half the time.
    """
    yield beside("in a burst", "s", [1.0] * repetitions, "Node-RED", [2.0] * repetitions)


def losing(repetitions, /, *, quick):
    """A failed check.

    Three messages do not arrive.
    """
    yield fault_count("lost", "messages", 3)


def crashing(repetitions, /, *, quick):
    """A crash.

    The process ends after its first row.
    """
    yield fault_count("lost", "messages", 0)
    os._exit(1)
