"""Node-RED conformance tests: replays recorded cases on the engine and compares results.

PYTHONPATH=tests/tools python -m nodered_cases CASES_DIR [--raw RAW_DIR] [--json]
"""

from nodered_cases.case import Case, load_cases, missing
from nodered_cases.judge import judge
from nodered_cases.player import play

__all__ = ("Case", "judge", "load_cases", "missing", "play")
