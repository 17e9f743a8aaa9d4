"""The entry point of community nodes may name a package that was removed."""

from importlib.metadata import EntryPoint

from vgd_kernel.model import registry


def test_a_removed_package_gives_no_guests_and_no_complaint(monkeypatch):
    point = EntryPoint("gone", "vgd_kernel.features.gone.installed:types", registry.GUESTS_GROUP)
    monkeypatch.setattr(registry, "entry_points", lambda group: [point])
    guests = registry._installed_guests.__wrapped__()
    assert (guests.classes, guests.broken) == ({}, {})
