"""Rounds of metrics share their labels, however many nodes there are, and keep no old ones."""

import weakref

from vgd_kernel.services.telemetry.readings import run_samples
from vgd_kernel.services.telemetry.snapshot import BUCKET_BOUNDS


def bucket_labels(revision, node_count):
    """Return the samples of one round, and the labels of their buckets."""
    counts = {"received": 1, "sent": 1, "errors": 0, "queued": 0, "totals": {}}
    times = {"buckets": [1] * len(BUCKET_BOUNDS), "sum_s": 0.1}
    node = {"name": "", "type": "change", "label": "change", **counts, **times}
    nodes = {f"n{number}": node for number in range(node_count)}
    reading = {
        "counted_s": 5,
        "inputs": 1,
        "waiting": 0,
        "queued": 0,
        "queue_limit": 9,
        "busy_s": 0.1,
    }
    replica = {"flow": "meter", "copy": "meter", "revision": revision}
    samples = list(run_samples(replica, reading | {"nodes": nodes, "dropped": 0}))
    return samples, [sample.labels for sample in samples if sample.name.endswith("_bucket")]


def test_the_next_round_builds_no_labels_for_thousands_of_nodes():
    _samples, first = bucket_labels("1", 3000)
    _, second = bucket_labels("1", 3000)

    assert len(second) == 3001 * len(BUCKET_BOUNDS)
    assert sum(old is not new for old, new in zip(first, second, strict=True)) == 0


def test_the_labels_of_a_replaced_revision_are_freed_with_its_samples():
    samples, labels = bucket_labels("2", 1)
    last = weakref.ref(labels[-1])
    assert last() == {"flow": "meter", "copy": "meter", "revision": "2", "node": "n0", "le": "+Inf"}

    del samples, labels

    assert last() is None
