"""``vgd alerts``: list, acknowledge and silence alerts; check and export their rules."""

from __future__ import annotations

import argparse
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli import durations
from vgd_kernel.cli.options import read_pairs
from vgd_kernel.cli.remote import print_rows, server, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

NAME = "alerts"
HELP = "list, acknowledge and silence alerts; list, check and export their rules"
PERMISSION = {
    **dict.fromkeys(("list", "show", "rules"), "deployments:read"),
    **dict.fromkeys(("ack", "silence", "unsilence"), "deployments:change"),
    **dict.fromkeys(("check", "export"), ""),
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", metavar="VERB")
    parser.set_defaults(verb="list", resolved=False)
    listing = verbs.add_parser("list", help="list alerts and silences (default)")
    listing.add_argument("--resolved", action="store_true", help="list resolved alerts instead")
    show = verbs.add_parser("show", help="print an alert with its runbook")
    acknowledge = verbs.add_parser("ack", help="acknowledge an alert and stop its reminders")
    for verb in (show, acknowledge):
        verb.add_argument("id", metavar="ID", help="alert ID")
    silence = verbs.add_parser("silence", help="mute notifications for matching alerts for a while")
    silence.add_argument(
        "labels",
        nargs="+",
        metavar="LABEL=VALUE",
        help="such as flow=plant or alertname=VgdFlowDown",
    )
    silence.add_argument(
        "--for",
        dest="duration",
        type=durations.finite_seconds,
        default="1h",
        metavar="DURATION",
        help="duration, such as 30m (default: 1h)",
    )
    silence.add_argument("--comment", default="", help="why")
    end = verbs.add_parser("unsilence", help="expire a silence")
    end.add_argument("id", metavar="ID", help="silence ID")
    verbs.add_parser("rules", help="list the rules that the server evaluates")
    check = verbs.add_parser("check", help="check a rule file without a server")
    check.add_argument("file", type=Path, metavar="FILE", help="Prometheus rules in YAML")
    verbs.add_parser(
        "export", help="print the built-in rules, to load into Prometheus or customize"
    )
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    """Run a subcommand; return 1 if a checked file has problems."""
    from vgd_kernel.features.monitoring.rule_files import BUILTIN, read_rule_file

    if arguments.verb == "export":
        print(BUILTIN.read_text("utf-8"), end="")
        return 0
    if arguments.verb == "check":
        rules, problems = read_rule_file(arguments.file)
        _print_rules([rule.to_json() for rule in rules], arguments)
        _warn(problems)
        return int(bool(problems))
    with server() as client:
        _ask(client, arguments)
    return 0


def _ask(client: Client, arguments: argparse.Namespace) -> None:
    match arguments.verb:
        case "rules":
            _print_rules(client.alert_rules(), arguments)
        case "show":
            _show(client.alerts(), arguments)
        case "ack":
            _print_alerts([client.acknowledge(arguments.id)], arguments)
        case "silence":
            labels, duration_s = read_pairs(arguments.labels), arguments.duration
            _print_silences([client.silence(labels, duration_s, arguments.comment)], arguments)
        case "unsilence":
            client.unsilence(arguments.id)
        case _:
            overview = client.alerts()
            _print_alerts(overview["resolved" if arguments.resolved else "alerts"], arguments)
            if overview["silences"] and not arguments.json:
                print()
                _print_silences(overview["silences"], arguments)
            _warn(overview["problems"])


def _show(overview: dict[str, Any], arguments: argparse.Namespace) -> None:
    alerts = (*overview["alerts"], *overview["resolved"])
    alert = next((alert for alert in alerts if alert["id"] == arguments.id), None)
    if alert is None:
        raise FlowError(f'Alert "{arguments.id}" was not found. See `vgd alerts`.')
    _print_alerts([alert], arguments)
    if arguments.json:
        return
    for text in filter(None, (alert["description"], alert["runbook"])):
        print()
        say(text)


def _print_alerts(alerts: list[dict[str, Any]], arguments: argparse.Namespace) -> None:
    if not arguments.json:
        alerts = [{**each, "state": _state(each), "since": _when(each["since"])} for each in alerts]
    columns = ("id", "name", "severity", "state", "since", "summary")
    print_rows(alerts, columns, as_json=arguments.json)


def _state(alert: dict[str, Any]) -> str:
    return ", ".join([alert["state"], *(key for key in ("acknowledged", "silenced") if alert[key])])


def _print_silences(silences: list[dict[str, Any]], arguments: argparse.Namespace) -> None:
    if not arguments.json:
        silences = [{**s, "silence": s["id"], "until": _when(s["until"])} for s in silences]
    print_rows(silences, ("silence", "matchers", "until", "by", "comment"), as_json=arguments.json)


def _print_rules(rules: list[dict[str, Any]], arguments: argparse.Namespace) -> None:
    print_rows(rules, ("name", "severity", "for_s", "file", "expr"), as_json=arguments.json)


def _warn(problems: list[str]) -> None:
    for problem in problems:
        say(f"vgd: {problem}", error=True)


def _when(time_s: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M", time.localtime(time_s))
