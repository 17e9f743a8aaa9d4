"""``vgd grafana``: print a Grafana dashboard for the platform's metrics."""

import argparse
import json

NAME = "grafana"
HELP = "print a Grafana dashboard of all metrics: vgd grafana > dashboard.json"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare no arguments."""


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.monitoring.grafana import dashboard

    print(json.dumps(dashboard(), indent=None if arguments.json else 2))
    return 0
