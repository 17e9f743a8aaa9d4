"""What is kept of something that never ends."""

from vgd_kernel.engine.debugging.buffers import BoundedBuffer


def test_the_newest_items_are_kept():
    kept = BoundedBuffer(3)
    for number in range(10):
        kept.append(number)
    assert list(kept) == [7, 8, 9]
    assert len(kept) == 3


def test_large_messages_are_kept_as_far_as_there_is_room():
    kept = BoundedBuffer(1000, max_bytes=10_000_000)
    for number in range(100):
        kept.append(number, {"payload": b"x" * 1_000_000})
    assert list(kept) == list(range(91, 100))
    kept.append(100, {"payload": b"x" * 50_000_000})
    assert list(kept) == [100]
    kept.append(101, {})
    assert list(kept) == [101]
