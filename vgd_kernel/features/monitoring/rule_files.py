"""Loads alerting rule files, and reloads them when they change."""

from collections.abc import Sequence
from pathlib import Path

from vgd_kernel.features.monitoring.alerting.rules import MAX_BYTES, Rule, read_rules
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.files import file_stamp

BUILTIN = Path(__file__).with_name("alerting") / "rules.yaml"


def read_rule_file(path: Path) -> tuple[list[Rule], list[str]]:
    """Return the valid rules of a file, and the reason for each one that was skipped.

    Raises:
        FlowError: It cannot be read, or is no rule file.
    """
    try:
        if path.exists() and not path.is_file():  # a pipe would never end
            raise OSError(0, "it is not a file")
        with path.open("rb") as file:
            data = file.read(MAX_BYTES + 1)
    except OSError as error:
        raise FlowError(f"Cannot read the Prometheus rule file {path}: {error.strerror}.") from None
    return read_rules(data, "built-in" if path == BUILTIN else path.name)


class RuleFiles:
    """The rules of several files. A file that breaks keeps the rules that it had.

    Attributes:
        rules: Of all files; those of a later file take the place of built-in ones of their name.
    """

    def __init__(self, paths: Sequence[Path]) -> None:
        self.rules: list[Rule] = []
        self.problems: list[str] = []
        self._paths = paths
        self._stamps: list[tuple[int, int, int] | None] | None = None
        self._rules: dict[Path, list[Rule]] = {}

    def refresh(self) -> bool:
        """Reload the files if one has changed, and return whether one has. Blocks."""
        stamps = [file_stamp(path) for path in self._paths]
        if stamps == self._stamps:
            return False
        self._stamps, problems = stamps, []
        for path in self._paths:
            try:
                self._rules[path], left_out = read_rule_file(path)
            except FlowError as error:
                left_out = [str(error)]
            problems += left_out
        own = [
            rule for path in self._paths if path != BUILTIN for rule in self._rules.get(path, ())
        ]
        names = {rule.name for rule in own}
        self.rules = [rule for rule in self._rules.get(BUILTIN, ()) if rule.name not in names] + own
        self.problems = problems
        return True
