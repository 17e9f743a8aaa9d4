"""The state in a user's home directory, where it is unless a setting names another folder."""

from contextlib import closing
from pathlib import Path

from stored_formats import NOW, since

from vgd_kernel import ModelRegistry
from vgd_kernel.app import open_revisions, secret_store
from vgd_kernel.features.community.palette.installer import Installer
from vgd_kernel.features.community.settings import PaletteSettings
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.model import installed
from vgd_kernel.services.store import Store
from vgd_kernel.settings import palette_folder, state_folder, tables_file


@since(1)
def test_a_folder_finds_its_state_secrets_and_revisions(default_settings):
    with closing(Store(state_folder(default_settings, Path("/srv/plant")))) as store:
        assert [(each.job.name, each.due) for each in store[JobTable].all()] == [
            ("at home", NOW + 60)
        ]
    assert secret_store(installed()).export() == {"fetch": {"password": "made-up-5"}}
    with closing(open_revisions()) as revisions:
        (revision,) = revisions.all("/srv/plant/plant.flow.json")
    assert (revision.message, revision.author) == ("at home", "ada")


@since(2)
def test_a_user_finds_their_models(default_settings):
    assert ModelRegistry().versions("at-home")["version"].tolist() == [1]


@since(2)
def test_the_palette_has_its_package_with_the_skipped_scripts(default_settings):
    installer = Installer(palette_folder(default_settings), None, PaletteSettings())
    (package,) = installer.installed()
    assert (package["name"], package["version"]) == ("node-red-contrib-gauge", "1.2.0")
    assert (package["hasNodes"], package["skippedScripts"]) == (
        True,
        ["node-red-contrib-gauge: make"],
    )
    installer.remove(package["name"])
    assert installer.installed() == []


@since(2)
def test_a_replicated_table_has_its_conflict_and_its_cursor(stored, default_settings):
    with closing(TableFile(stored.apart / "mill.sqlite")) as mill, mill.replica() as replica:
        peer = replica.id
    with closing(TableFile(tables_file(default_settings))) as tables:
        schema = tables.schemas()["stock"]
        assert tables.read(schema, {}) == [{"part": "seal", "count": 9}]
        tables.write(schema, [{"part": "seal", "count": 8}])
        (conflict,) = tables.conflicts()
        with tables.replica() as replica:
            assert replica.cursor("mill", "stock") == (peer, 1)
    assert (conflict["key"], conflict["column"]) == ({"part": "seal"}, "count")
    assert conflict["kind"] == "overwritten"
    assert conflict["winner"] == {"value": 9, "by": "mill", "at": NOW + 1}
    assert conflict["loser"] == {"value": 4, "by": "press", "at": NOW}
