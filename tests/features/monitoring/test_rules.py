"""The built-in evaluator beside Prometheus's own, and rule files as people write them."""

import contextlib
import math
import random
import subprocess

import pytest
import yaml

from vgd_kernel.features.monitoring.alerting.rules import read_rules, render
from vgd_kernel.features.monitoring.alerting.state import AlertState
from vgd_kernel.features.monitoring.promql.evaluation import History, evaluate
from vgd_kernel.features.monitoring.promql.parser import parse
from vgd_kernel.features.monitoring.promql.syntax import PromqlError, selectors
from vgd_kernel.features.monitoring.rule_files import BUILTIN, RuleFiles, read_rule_file
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.telemetry.metrics import metric_of
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot

STEP_S = 13
"""No range ends on a sample: there Prometheus 2 includes the sample, and Prometheus 3 does not."""

STEPS = 130

EXPRESSIONS = [
    "rate(c[1m])", "increase(c[3m])", "irate(c[1m])", "delta(g[2m])", "deriv(g[2m])",
    "predict_linear(g[2m], 600)", "changes(g[1m])", "resets(c[10m])", "avg_over_time(g[1m])",
    "min_over_time(g[1m]) + max_over_time(g[1m])", "sum_over_time(g[1m]) / count_over_time(g[1m])",
    "last_over_time(g[1m])", 'absent(g{node="a"})', 'absent_over_time(g{flow="y", node=~"a"}[1m])',
    "sum by (flow) (g)", "avg(g) without (node)", "min(g) - max(g)", "count(g > 0) BY (node)",
    'g{node!="a", flow=~"x|z"}', 'g{node!~"a.*", other=""}', "g > bool 3", "3 < g", "g >= c / 99",
    "-g ^ 2 % 7 * 2 - 1", "vector(2 ^ 3 ^ 2 - -2 ^ 2)", "g / on (flow) group_left sum(c) by (flow)",
    "g * ignoring (node, name) group_left (name) info", "info < on (flow) group_right g",
    "g and on (node) c > 900", "g > 0 or c", "g unless ignoring (node, name) info",
    "abs(g) + ceil(g) * floor(g) - round(g)", "clamp_min(clamp_max(g, 5), -1)",
    "g * scalar(sum(c)) + time()", "histogram_quantile(0.7, rate(h_bucket[2m]))",
]  # fmt: skip


def snapshots(series):
    for step in range(STEPS):
        samples = [Sample(n, ls, vs[step]) for n, ls, vs in series if vs[step] is not None]
        yield Snapshot(step * STEP_S, samples, STEP_S if step else 0)


def named(name, labels):
    return name + "{" + ",".join(f'{key}="{text}"' for key, text in labels.items()) + "}"


def promtool_agrees(folder, series, **tests):
    def words(values):
        for before, value in zip([None, *values], values, strict=False):
            yield repr(value) if value is not None else ("_" if before is None else "stale")

    inputs = [{"series": named(n, ls), "values": " ".join(words(vs))} for n, ls, vs in series]
    test = {"interval": f"{STEP_S}s", "input_series": inputs, **tests}
    whole = {"rule_files": [str(BUILTIN)], "evaluation_interval": f"{STEP_S}s", "tests": [test]}
    (folder / "test.yaml").write_text(yaml.dump(whole, Dumper=yaml.CSafeDumper))
    done = subprocess.run(
        ["promtool", "test", "rules", "test.yaml"], cwd=folder, capture_output=True, text=True
    )
    assert done.returncode == 0, (done.stdout + done.stderr)[:3000]


def during(bad, good, first=10, last=95):
    return [bad if first <= step < last else good for step in range(STEPS)]


def summed(steps):
    return [sum(steps[:step]) for step in range(STEPS)]


@pytest.mark.needs("promtool")
def test_promtool_fires_and_resolves_the_built_in_alerts_at_the_same_moments(tmp_path):
    plant, blind, down = ({"flow": name} for name in ("plant", "blind", "down"))
    worker = {"worker": "w"}
    series = [
        *(("vgd_flow_wanted", flow, during(1, 1)) for flow in (plant, blind, down)),
        *(("vgd_flow_up", flow, during(int(flow != down), 1)) for flow in (plant, blind, down)),
        ("vgd_copy_counted_seconds", plant, [s % 7 if s < 40 else s for s in range(STEPS)]),
        ("vgd_flow_upgrading", plant, during(1, None, first=1, last=3)),
        ("vgd_copy_counted_seconds", blind, during(None, 1)),
        ("vgd_copy_counted_seconds", down, during(None, 1)),
        ("vgd_flow_inputs_total", plant, summed(during(100, 100))),
        ("vgd_flow_errors_total", plant, summed(during(31, 0))),
        ("vgd_flow_errors_total", {"flow": "gone"}, [0, 50, 100, *[None] * (STEPS - 3)]),
        ("vgd_flow_held_back", plant, during(1, None)),
        ("vgd_flow_write_blocked", {**plant, "obstacle": "a database lock"}, during(1, None)),
        ("vgd_flow_healthy", plant, during(0, 1)),
        ("vgd_flow_rejected_revision", plant, during(2, None)),
        ("vgd_flow_lost_total", {"flow": "lossy"}, summed(during(3, 0, last=20))),
        ("vgd_flow_lost_total", down, [4, 4, *[None] * (STEPS - 2)]),
        ("vgd_backlog_messages", plant, during(12, 0)),
        ("vgd_flow_queued", plant, during(93, 0)),
        ("vgd_flow_queue_limit", plant, during(100, 100)),
        ("vgd_flow_latency_seconds_bucket", {**plant, "le": "10"}, summed(during(70, 100))),
        ("vgd_flow_latency_seconds_bucket", {**plant, "le": "60"}, summed(during(100, 100))),
        ("vgd_flow_latency_seconds_bucket", {**plant, "le": "+Inf"}, summed(during(100, 100))),
        ("vgd_device_up", {"device": "d"}, during(0, 1)),
        ("vgd_device_reconnecting", {"device": "d"}, during(1, None, last=30)),
        ("vgd_device_clones", {"device": "d"}, during(1, None)),
        ("vgd_job_overdue_seconds", {"job_id": "j", "job_name": "daily"}, during(4000, 0)),
        ("vgd_job_success_overdue_seconds", {"job_id": "j", "job_name": "daily"}, during(8000, 0)),
        (
            "vgd_job_parent_overdue_seconds",
            {"job_id": "m", "job_name": "mart", "parent_id": "j", "parent_name": "daily"},
            during(4000, None),
        ),
        ("vgd_worker_up", worker, during(0, 1)),
        ("vgd_worker_cpu_seconds_total", worker, summed(during(12.5, 1))),
        ("vgd_worker_cpu_limit_cores", worker, during(1, 1)),
        *((f"vgd_worker_{what}_bytes", worker, during(97, 10)) for what in ("memory", "disk")),
        *((f"vgd_worker_{w}_limit_bytes", worker, during(100, 100)) for w in ("memory", "disk")),
    ]
    rules, problems = read_rule_file(BUILTIN)
    book, checks = AlertState(), []
    book.use(rules)
    for snapshot in snapshots(series):
        book.observe(snapshot)
        for rule in rules:
            alerts = [
                {
                    "exp_labels": alert.labels,
                    "exp_annotations": {"summary": alert.summary, "runbook": alert.runbook},
                }
                for alert in book.alerts.values()
                if (alert.name, alert.state) == (rule.name, "firing")
            ]
            at = f"{snapshot.time_s}s"
            checks.append({"eval_time": at, "alertname": rule.name, "exp_alerts": alerts})
    assert (problems, book.problems, book.alerts) == ([], [], {})
    assert {alert.name for alert in book.resolved if alert.runbook} == {r.name for r in rules}
    assert "gone" not in {alert.labels.get("flow") for alert in book.resolved}
    assert all(metric_of(each.name) for rule in rules for each in selectors(rule.expression))
    promtool_agrees(tmp_path, series, alert_rule_test=checks)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("per_step", [1, 50])
def test_the_error_alert_has_the_true_rate_and_outlasts_a_failover_and_a_redeploy(per_step):
    counts = summed(during(per_step, per_step))
    old = [*counts[:40], None, None, *counts[:18], *[None] * (STEPS - 60)]
    series = [
        (name, {"flow": "plant", "revision": revision}, values)
        for name in ("vgd_flow_errors_total", "vgd_flow_inputs_total")
        for revision, values in (("1", old), ("2", [None] * 60 + counts))
    ]
    book = AlertState()
    book.use(read_rule_file(BUILTIN)[0])
    (alert,) = [alert for snapshot in snapshots(series) for alert in book.observe(snapshot)]
    assert (alert.state, alert.summary) == ("firing", "plant has an error rate of 100%.")


@pytest.mark.needs("promtool")
def test_promtool_gets_the_same_value_for_every_function_and_operator(tmp_path):
    rng = random.Random(1)
    series = [("info", {"flow": "x", "name": "first"}, during(1, 1))]
    for flow, node in ("xa", "xb", "ya"):
        labels, counts = (
            {"flow": flow, "node": node},
            summed([rng.randrange(40) for _ in range(130)]),
        )
        series.append(("c", labels, [*counts[:70], *(n - counts[70] for n in counts[70:])]))
        levels = [round(rng.uniform(-9, 9), 3) for _ in range(STEPS)]
        series.append(("g", labels, [*levels[:100], *[None] * 30] if node == "a" else levels))
    series += [("h_bucket", {"le": le}, summed(during(n, n + 3))) for le, n in BUCKETS]
    history, checks = History(), []
    texts = [
        f"round(({text}) + 0.00003, 0.001)" for text in EXPRESSIONS
    ]  # sums differ in last bits
    history.serve(each for text in texts for each in selectors(parse(text)))
    for step, snapshot in enumerate(snapshots(series)):
        history.advance(snapshot.time_s, snapshot.time_s, snapshot.samples)
        for text in texts if step in (2, 30, 73, 102, 125) else ():
            values = evaluate(parse(text), history).items()
            samples = [{"labels": named("", dict(labels)), "value": v} for labels, v in values]
            checks.append(
                {"expr": text, "eval_time": f"{snapshot.time_s}s", "exp_samples": samples}
            )
    assert {check["expr"] for check in checks if check["exp_samples"]} == set(texts)
    promtool_agrees(tmp_path, series, promql_expr_test=checks)


BUCKETS = (("0.1", 2), ("1", 9), ("+Inf", 10))


@pytest.mark.exhaustive
def test_mangled_expressions_are_evaluated_or_refused_and_nothing_else():
    rng = random.Random(2)
    pieces = [
        *"(){}[],\"'\\`#@:^%/-.\n\0é٣",
        " or ",
        " bool ",
        "by",
        "1e999",
        "0",
        "nan",
        "[0s]",
        "=~",
    ]
    history, evaluated = History(), 0
    history.serve(each for text in EXPRESSIONS for each in selectors(parse(text)))
    for step, value in enumerate((0, 1e308, -1e308, math.inf, math.nan, 0)):
        nodes = ({"flow": "x", "node": node, "le": le} for node, le in ("a0", "bx"))
        samples = [Sample(name, ls, value) for ls in nodes for name in ("c", "g", "h_bucket")]
        history.advance(step, step, samples)
        for _ in range(1000):
            text, other = rng.choice(EXPRESSIONS), rng.choice(EXPRESSIONS)
            cut = rng.randrange(len(text) + 1)
            insert = rng.choice(["", rng.choice(pieces), other, f" {rng.choice('+^%/>')} {other}"])
            with contextlib.suppress(PromqlError):
                evaluate(parse(text[:cut] + insert + text[cut + rng.randrange(3) :]), history)
                evaluated += 1
    assert evaluated > 500


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("text", "refusal"),
    [
        ("topk(3, up)", "the function topk is not supported"),
        ("stddev by (a) (up)", "the function stddev is not supported"),
        ("up offset 5m", "the modifier offset is not supported"),
        ("max_over_time(rate(up[1m])[1h:])", "a subquery is not supported"),
        ('{job="a"}', "a selector without a metric name is not supported"),
        ('up{a=~"(?=b)"}', r"\(\?= in a regular expression is not supported"),
        ("rate(up[2d])", "a range of 172800 s is not supported"),
        ("rate(up)", r"rate got an instant vector; expected a range such as x\[5m\]"),
        ("up > > 1", "unexpected '>' at character 6; expected a metric"),
        ("(" * 5000 + "1", "limit of 100 terms"),
        ("1+" * 6000, "12,000 characters"),
    ],
)
def test_what_cannot_be_evaluated_is_refused_by_name(text, refusal):
    with pytest.raises(PromqlError, match=refusal):
        parse(text)


@pytest.mark.parametrize(
    ("template", "value", "text"),
    [
        ("{{ $value }} on {{.Labels.a}}{{ $labels.missing }}", 3.0, "3 on {{ $value }}"),
        ("{{ $value | humanize1024 }}B {{ humanize $value }}", 1536000, "1.465MiB 1.536M"),
        ("{{ $value | humanizeDuration }}", 3725, "1h 2m 5s"),
        ('{{ printf "%.1f" $value }} {{ $value | humanizeDuration }}', 0.26, "0.3 260ms"),
    ],
)
def test_templates_are_filled_once(template, value, text):
    assert render(template, {"a": "{{ $value }}"}, value) == text


OWN = """
groups:
  - name: mine
    rules:
      - {alert: VgdFlowDown, expr: vgd_flow_up < 1, labels: {severity: no}}
      - {alert: Ranked, expr: 'topk(1, up)'}
      - {alert: Queried, expr: up, annotations: {summary: '{{ query "up" }}'}}
      - {alert: Misspelt, expr: up, four: 5m}
"""


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_of_ones_own_replaces_rules_and_loses_only_the_bad_ones(tmp_path, encoding):
    own = tmp_path / "own.yaml"
    own.write_text(OWN, encoding)
    files = RuleFiles([BUILTIN, own])
    assert files.refresh()
    assert not files.refresh()
    (down,) = (rule for rule in files.rules if rule.name == "VgdFlowDown")
    assert (down.file, down.labels) == ("own.yaml", {"severity": "no"})
    names = ("Ranked: the function topk", "Queried: the template {{ query", "the key `four`")
    assert all(name in problem for name, problem in zip(names, files.problems, strict=True))
    own.write_text("groups: [")
    files.refresh()
    assert down in files.rules, "a file that breaks keeps its rules"
    assert "own.yaml is not valid YAML" in files.problems[0]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("data", "refusal"),
    [
        (b"", "has no `groups` list"),
        (b"groups: [3]", "a group without a `rules` list"),
        (b"\xe4: 1", "is not valid YAML"),
        (b"[" * 1000, "is not valid YAML"),
        (b"#" * 1_000_001, "limit of 1,000,000 bytes"),
        (b"groups: [&g {rules: [" + b"1," * 100 + b"]}" + b",*g" * 100 + b"]", "1000 rules"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_what_is_no_rule_file_is_refused(data, refusal):
    with pytest.raises(FlowError, match=refusal):
        read_rules(data, "own.yaml")


@pytest.mark.exhaustive
def test_the_restarts_of_an_upgrade_fire_no_alert():
    ages = [*range(100, 111), 3, 2, *range(STEPS)]
    series = [
        ("vgd_copy_counted_seconds", {"flow": "crashing"}, ages),
        ("vgd_copy_counted_seconds", {"flow": "upgraded"}, ages),
        ("vgd_flow_upgrading", {"flow": "upgraded"}, during(1, None, last=13)),
    ]
    book = AlertState()
    book.use(read_rule_file(BUILTIN)[0])
    alerts = [alert for snapshot in snapshots(series) for alert in book.observe(snapshot)]
    assert {alert.labels["flow"] for alert in alerts} == {"crashing"}
