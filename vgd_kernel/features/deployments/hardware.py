"""Identifies a machine by hardware IDs, which a clone of its disk does not share."""

import hashlib
from pathlib import Path

_SERIALS = ("firmware/devicetree/base/serial-number", "class/dmi/id/product_uuid")


def hardware_id(sysfs: Path = Path("/sys")) -> str:
    """Return the board's serial number, or else its built-in MAC addresses; empty if unknown."""
    for name in _SERIALS:
        if (serial := _read(sysfs / name)).strip("0-"):
            return serial
    built_in = (
        device.parent
        for device in sysfs.glob("class/net/*/device")
        if _read(device.parent / "addr_assign_type") == "0" and "/usb" not in str(device.resolve())
    )
    return ",".join(sorted(_read(interface / "address") for interface in built_in))


def fingerprint_of(folder: Path) -> str:
    """Identify a folder on this hardware: the same after a reboot, and different for a copy."""
    return hashlib.sha256(hardware_id().encode() + bytes(folder.resolve())).hexdigest()[:16]


def _read(path: Path) -> str:
    try:
        return path.read_text("ascii", "ignore").strip("\0\n ")
    except OSError:
        return ""
