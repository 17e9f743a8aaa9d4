"""The order, size and verdict of waves."""

import pytest

from vgd_kernel.features.deployments.rollouts.waves import DeviceHealth, Waves

HEALTHY, OFFLINE, BROKEN = (
    DeviceHealth("healthy"),
    DeviceHealth("offline"),
    DeviceHealth("failed", "no port"),
)


def roll(before, after, **options):
    """Return the waves after 300 s, stored and read at each step, and the sizes that they had."""
    waves, sizes = Waves(soak_s=20, **options), {}
    for _ in range(30):
        waves.step(before | {name: after.get(name, HEALTHY) for name in waves.released}, 10)
        waves = Waves.model_validate_json(waves.model_dump_json())
        sizes[waves.number] = len(waves.released)
    return waves, list(sizes.values())


@pytest.mark.parametrize(
    ("count", "expected"), [(1, [1]), (5, [1, 3, 5]), (200, [2, 20, 100, 200])]
)
def test_waves_grow_until_all_have_the_change(count, expected):
    waves, sizes = roll(dict.fromkeys(map(str, range(count)), HEALTHY), {})
    assert (waves.verdict, sizes) == ("passed", expected)


@pytest.mark.parametrize(
    ("before", "after", "allowed", "verdict", "released"),
    [
        ({}, {"b": BROKEN}, 0, "failed", "abc"),
        ({}, {"b": BROKEN}, 1, "passed", "abcde"),
        ({}, {"a": OFFLINE}, 0, "failed", "a"),
        ({}, dict.fromkeys("abcde", BROKEN), 9, "failed", "abcde"),
        ({"a": OFFLINE}, {}, 0, "passed", "bcde"),
        ({"a": BROKEN}, {"a": BROKEN}, 0, "passed", "abcde"),
        ({"a": BROKEN}, {"b": BROKEN}, 0, "failed", "b"),
        (dict.fromkeys("abcde", OFFLINE), {}, 0, "running", ""),
    ],
)
def test_the_verdict(before, after, allowed, verdict, released):
    waves, _ = roll(dict.fromkeys("abcde", HEALTHY) | before, after, max_failures=allowed)
    assert (waves.verdict, waves.released) == (verdict, set(released))


def test_devices_that_drop_out_together_are_awaited_for_a_while():
    waves, outage = Waves(), {"a": HEALTHY} | dict.fromkeys("bcde", OFFLINE)
    waves.step(dict.fromkeys("abcde", HEALTHY), 1)
    for expected in ("running", "running", "passed"):
        waves.step(outage, 100)
        assert (waves.verdict, waves.released) == (expected, {"a"})


@pytest.mark.parametrize("every_s", [1, 1.5, 3])
def test_waves_take_exactly_their_soak_time_however_slow_the_looks_are(every_s):
    waves, devices, total_s = Waves(soak_s=10), dict.fromkeys("abcde", HEALTHY), 0
    waves.step(devices, 0)
    while waves.verdict == "running":
        passed_s = every_s + waves.delay_s(every_s)
        waves.step(devices, passed_s)
        total_s += passed_s
    assert (waves.number, total_s) == (3, 30)
