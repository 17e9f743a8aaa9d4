"""Per-device environment variables and secrets of a deployment to a device group. No I/O.

They are part of a revision, so they roll out and roll back with it. A stored revision has only
references into the secret store, and the order for a device resolves only that device's own.
"""

import json
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, lru_cache
from typing import Any

from vgd_kernel.engine.planning.address_variables import DEVICE_NAME
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry

"""The variable in which every instance finds the name of its device."""

ByDevice = Mapping[str, Mapping[str, str]]

Changes = Mapping[str, Mapping[str, str | None] | None]
"""Values to set, by device and variable. None removes a variable, or all of a device."""

ValuesByDevice = Mapping[str, Mapping[str, Any] | None]
"""`Changes` as a caller passes them, before values are converted to strings."""


@dataclass(frozen=True)
class DeviceValues:
    """Variables by device name; a worker keeps the ``secrets`` out of logs and debug output."""

    environment: ByDevice = field(default_factory=dict)
    secrets: ByDevice = field(default_factory=dict, repr=False)

    @cached_property
    def variables(self) -> frozenset[str]:
        """The names that any device has a value for."""
        return frozenset().union(*self.environment.values(), *self.secrets.values())

    def of(self, device: str) -> dict[str, str]:
        own = {**self.environment.get(device, {}), **self.secrets.get(device, {})}
        return {**own, DEVICE_NAME: device}

    def changed(self, environment: Changes | None, secrets: Changes | None) -> DeviceValues:
        """Return these values with some changes.

        Raises:
            FlowError: A name is empty or reserved, or is both a variable and a secret.
        """
        after = DeviceValues(_merged(self.environment, environment), _merged(self.secrets, secrets))
        for device, own in after.secrets.items():
            if both := own.keys() & after.environment.get(device, {}).keys():
                raise FlowError(
                    f'{min(both)} is both a variable and a secret of device "{device}". Remove '
                    "one of them."
                )
        return after

    def mapped(self, change: Callable[[Mapping[str, str]], Mapping[str, str]]) -> DeviceValues:
        kinds = self.environment, self.secrets
        return DeviceValues(*({name: change(own) for name, own in kind.items()} for kind in kinds))

    def require(self, device: str, environment: Mapping[str, str], flow: list[Entry]) -> None:
        """Check that a device has each variable that other devices have and its flow uses.

        Raises:
            FlowError: A variable is missing.
        """
        missing = sorted(self.variables - environment.keys())
        text = json.dumps(flow, ensure_ascii=False) if missing else ""
        if used := [
            name for name in missing if re.search(rf"(?<!\w){re.escape(name)}(?!\w)", text)
        ]:
            raise FlowError(
                f"The device has no value for {', '.join(used)}. Set it with `vgd group set "
                f"DEPLOYMENT {device}`, or give the deployment a default with --env."
            )

    def to_text(self) -> str:
        return json.dumps({"environment": self.environment, "secrets": self.secrets})


@lru_cache(maxsize=16)
def parse_device_values(text: str) -> DeviceValues:
    """Read `DeviceValues.to_text`; cached, because each device's order reads the revision."""
    return DeviceValues(**json.loads(text))


def _merged(before: ByDevice, changes: Changes | None) -> ByDevice:
    after = dict(before)
    for device, own in (changes or {}).items():
        if not all(name.strip() for name in (device, *(own or ()))):
            raise FlowError("A device or variable name is empty. Enter a name for each value.")
        if own and own.get(DEVICE_NAME) is not None:
            raise FlowError(
                f"{DEVICE_NAME} is always the name of the device, so it cannot be set for "
                f'"{device}". Use another variable.'
            )
        values = {} if own is None else {**after.get(device, {}), **own}
        after[device] = {name: value for name, value in values.items() if value is not None}
    return {device: own for device, own in after.items() if own}
