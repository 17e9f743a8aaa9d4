"""A duration is written the same way in commands, settings, Python arguments and REST fields."""

from datetime import datetime, timedelta
from types import SimpleNamespace

import pytest

from vgd_kernel import Flow
from vgd_kernel.cli.main import main, make_parser
from vgd_kernel.features.audit.periods import period
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.jobs.model import JobPlan
from vgd_kernel.features.jobs.notebook.job import trigger_of
from vgd_kernel.features.mesh.formatting import seconds_of
from vgd_kernel.features.monitoring.cli import top
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.settings import Settings, read_settings
from vgd_kernel.toolkit.units.times import parse_duration

NOW = datetime.fromisoformat("2026-03-10 12:00")


def option(name, *words):
    return getattr(make_parser(words[0]).parse_args(words), name)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("text", ["1h30m", "1.5h", "90min", "90 minutes", "1H 30m", "5400000ms"])
def test_every_surface_accepts_every_spelling(text, tmp_path, monkeypatch):
    monkeypatch.setattr(top, "time", SimpleNamespace(time=lambda: 10_000))
    plan = JobPlan(target="a", timeout_s=text, trigger={"kind": "interval", "every_s": text})
    found = [
        option("every", "job", "add", "a.ipynb", "--every", text),
        option("duration", "alerts", "silence", "a=b", "--for", text),
        option("timeout", "run", "a.json", "--timeout", text),
        option("hours", "servers", "token", "--hours", text) * 3600,
        read_settings(tmp_path, {"VGD_ALERT_REPEAT_S": text}).telemetry.alert_repeat_s,
        read_settings(tmp_path, {"VGD_SERIES_SAMPLE_DAYS": text}).series.series_sample_days * 86400,
        plan.timeout_s,
        plan.trigger.every_s,
        RolloutPlan(strategy="judged", duration_s=text).duration_s,
        trigger_of(text, "")["every_s"],
        10_000 - seconds_of(text, 10_000),
        10_000 - option("at", "top", "--at", text),
        Flow().cache(ttl_s=text).entry["ttl_s"],
        Flow().sql("select 1").configure(timeout_s=text).entry["timeout_s"],
    ]
    assert found == [5400] * len(found)
    assert period(text, NOW) == (NOW - timedelta(minutes=90), NOW)


def test_every_duration_setting_accepts_a_unit(tmp_path):
    for table in Settings.model_fields.values():
        for name, field in table.annotation.model_fields.items():
            if name.endswith(("_s", "_days")):
                value, unit = field.default or 1, name.rpartition("_")[2]
                settings = read_settings(tmp_path, {f"VGD_{name.upper()}": f"{value}{unit}"})
                assert settings.value(name) == value


def test_a_bare_number_is_in_the_unit_of_its_option():
    assert option("hours", "servers", "token", "--hours", "2") == 2
    assert option("timeout", "run", "a.json", "--timeout", "1e3") == 1000


@pytest.mark.parametrize("text", ["", "h", "1h30", "-1h", "1 month", "1mo", "1,5h", "1h soon"])
def test_other_text_is_refused(text):
    with pytest.raises(ValueError, match="is not a valid duration"):
        parse_duration(text)


def test_a_capital_m_is_a_minute_except_among_calendar_words():
    assert parse_duration("3M") == 180
    with pytest.raises(FlowError, match="Use a phrase"):
        period("3M", NOW)


def test_limits_apply_to_the_parsed_value(tmp_path):
    with pytest.raises(PlatformError, match="less than or equal to 3600"):
        read_settings(tmp_path, {"VGD_ALERT_WAIT_S": "2h"})


@pytest.mark.parametrize("text", ["0 6 * * mon", "@daily", "5"])
def test_cron_text_is_not_taken_for_a_duration(text):
    assert trigger_of(text, "UTC")["cron"] == text


def test_a_timeout_in_python_may_be_a_duration():
    flow = Flow("waiting")
    flow.add("debug")
    with flow.run() as run:
        assert run.wait("1min")
        assert run.wait(timedelta(minutes=1))
        with pytest.raises(ValueError, match="is not a valid duration"):
            run.wait("soon")


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("text", ["nan", "inf", "-5"])
@pytest.mark.parametrize(
    "command", ["job add f --every", "job add f --timeout", "alerts silence flow=f --for"]
)
def test_a_duration_that_a_server_cannot_store_is_refused(command, text, capsys):
    with pytest.raises(SystemExit, match="2"):
        main([*command.split(), text])
    assert "is not a valid duration" in capsys.readouterr().err
