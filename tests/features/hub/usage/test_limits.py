"""Which limit holds, what is done about who exceeds it, and what is remembered."""

import pytest

from vgd_kernel.features.hub.space_lists import KNOWN, write_names
from vgd_kernel.features.hub.usage import views
from vgd_kernel.features.hub.usage.hub_usage import HubUsage, SpaceReport
from vgd_kernel.features.hub.usage.ledger import Ledger, new_day, report
from vgd_kernel.features.hub.usage.limits import LimitError, LimitFile, Limits, effective_limits
from vgd_kernel.features.hub.usage.policy import BUSY_S, SETTLING_S, LimitPolicy, Use
from vgd_kernel.features.hub.usage.processes import MAX_PAUSE_S, TICK_S, Budget

GB = 1e9


def test_in_a_hub_the_nearer_name_wins_and_a_space_can_only_ask_for_less():
    hub = {
        "*": Limits(memory="1GB", cpu=1), "@plant": Limits(memory="8GB"),
        "*/*": Limits(workers=2), "@plant/pump": Limits(workers=4),
    }  # fmt: skip
    own = {"*": Limits(memory="16GB", cpu=0.5)}
    assert effective_limits({}, hub, "ada") == Limits(memory="1GB", cpu=1)
    assert effective_limits(own, hub, "@plant") == Limits(memory="8GB", cpu=0.5)
    assert [effective_limits(own, hub, "@plant", flow).workers for flow in ("pump", "fan")] == [
        4,
        2,
    ]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("name", "fields", "text"),
    [
        ("ada", {"memory": "2"}, "with a unit"),
        ("ada", {"disk": -5}, "at least 1MB"),
        ("ada", {"cpu": "nan"}, "number of cores"),
        ("ada", {"workers": 1.5}, "an integer"),
        ("ada", {"gpus": 1}, "Unknown limit 'gpus'"),
        ("ada/", {"cpu": 1}, "Invalid name"),
    ],
)
def test_a_limit_that_cannot_be_is_refused_and_changes_nothing(tmp_path, name, fields, text):
    file = LimitFile(tmp_path / "limits.json")
    file.set("ada", {"memory": "1.5 GiB", "cpu": 2})
    with pytest.raises(LimitError, match=text):
        file.set(name, fields)
    file.set("ada", {"cpu": None})
    assert file.read() == {"ada": Limits(memory=1_610_612_736)}


def test_a_space_over_its_memory_loses_its_largest_flow_and_gets_time_to_recover():
    space = Use("space", "ada", Limits(memory="1GB"), memory=1.5 * GB)
    small = Use("deployment", "pump", memory=0.2 * GB, is_active=True)
    large = Use("job", "train", memory=1.3 * GB, is_active=True)
    judge = LimitPolicy()
    (ruling,) = judge.evaluate(space, [small, large], 0)
    assert ruling.flow is large
    assert "the space ada uses 1.5 GB of memory, and its limit is 1 GB" in ruling.text
    assert "vgd limit set --memory" in ruling.text
    assert judge.evaluate(space, [small], 1) == []
    assert [each.flow for each in judge.evaluate(space, [small], SETTLING_S)] == [small]


def test_a_full_disk_ends_runs_at_once_and_deployments_only_well_over_it():
    flows = [Use("job", "train", is_active=True), Use("deployment", "pump", is_active=True)]
    ended = [
        [ruling.flow.name for ruling in LimitPolicy().evaluate(space, flows, 0)]
        for space in (Use("space", "", Limits(disk="1GB"), disk=n * GB) for n in (1, 1.1, 1.3))
    ]
    assert ended == [[], ["train"], ["train", "pump"]]


def test_a_deployment_that_cannot_be_slowed_is_stopped_only_when_it_stays_too_busy():
    judge = LimitPolicy()

    def look(cpu, now_s):
        pump = Use("deployment", "pump", Limits(cpu=0.5), cpu=cpu, is_active=True)
        return [ruling.resource for ruling in judge.evaluate(Use("space", ""), [pump], now_s)]

    looks = [look(1, 0), look(0.5, 20), look(1, 21), look(1, BUSY_S), look(1, 21 + BUSY_S)]
    assert looks == [[], [], [], [], ["cpu"]]


@pytest.mark.parametrize(("cores", "busy"), [(0.1, 1), (0.5, 1), (1.5, 8), (2, 1)])
def test_a_budget_holds_busy_processes_to_their_cores_by_short_pauses(cores, busy):
    budget, cpu_s, paused_ticks, ticks = Budget(0, 0), 0.0, 0, 3000
    for tick in range(ticks):
        is_paused = budget.is_to_pause(cores, cpu_s, tick * TICK_S)
        cpu_s += 0 if is_paused else busy * TICK_S
        paused_ticks = (paused_ticks + 1) * is_paused
        assert paused_ticks * TICK_S <= MAX_PAUSE_S + TICK_S
    assert cpu_s / (ticks * TICK_S) == pytest.approx(min(cores, busy), rel=0.02)


@pytest.mark.exhaustive
def test_a_month_is_the_sum_and_the_peak_of_its_days(tmp_path):
    ledger = Ledger(tmp_path / "usage.sqlite")
    for day, peak in (("2026-10-31", 9), ("2026-11-01", 3), ("2026-11-01", 1), ("2026-11-30", 2)):
        ledger.add(
            [new_day(day, "", "job", "<b>train") | {"cpu_s": 1800, "memory_peak": peak * GB}]
        )
    span = "2026-11-01", "2026-11-30"
    november = report(span, ledger.between(*span), [])
    (row,) = views.numbers(november)
    assert (row["cpu_hours"], row["memory_peak_mb"]) == (1.5, 3000)
    bars = views.draw(november).data[0]
    assert (bars.name, bars.x, bars.y) == ("&lt;b&gt;train", span, (60, 30))


def test_a_hub_remembers_the_use_of_a_space_that_rests_or_is_gone(tmp_path):
    hub, now = HubUsage(tmp_path), {"memory": GB, "disk": 2 * GB}
    row = {"kind": "space", "name": "ada", "now": now, "limits": {}}
    day = new_day("2026-11-01", "", "space", "ada")
    write_names(tmp_path / KNOWN, ["ada"])
    for cpu_s in (60, 90, 0):
        hub.take({"ada": SpaceReport(rows=[row], days=[day | {"cpu_s": cpu_s}])})
    hub.take({})
    (resting,) = hub.report(0, 4e9)["rows"]
    assert (resting["now"]["memory"], resting["now"]["disk"]) == (0, 2 * GB)
    write_names(tmp_path / KNOWN, [])
    hub.take({})
    (gone,) = hub.report(0, 4e9)["rows"]
    assert (gone["space"], gone["now"]["disk"], gone["used"]["cpu_s"]) == ("ada", 0, 90)
