"""``vgd backup`` and ``vgd restore`` bring everything back, or refuse and change nothing."""

import contextlib
import gzip
import io
import json
import os
import random
import shutil
import sqlite3
import tarfile
import time
from dataclasses import replace
from pathlib import Path

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.features.backup import encryption
from vgd_kernel.features.backup import restore as restoring
from vgd_kernel.features.backup.cli.archives import places_of
from vgd_kernel.features.backup.contents import of_folder
from vgd_kernel.features.backup.manifest import MANIFEST, BackupError
from vgd_kernel.features.backup.plans import read_plan
from vgd_kernel.features.backup.reader import open_archive
from vgd_kernel.features.backup.restore import restore
from vgd_kernel.features.backup.targets import targets_of
from vgd_kernel.features.backup.writer import write_backup
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.trust import Trust
from vgd_kernel.features.hub.space_lists import KNOWN, write_names
from vgd_kernel.features.hub.spaces.home import find_account
from vgd_kernel.features.hub.spaces.hub_note import HubNote, read_note, write_note
from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.model.errors import PeerError
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.states.origin import read_origin
from vgd_kernel.services.states.relocation import settle
from vgd_kernel.services.store import Store
from vgd_kernel.settings import Settings
from vgd_kernel.system.host import is_root
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = pytest.mark.integration


def serve(folder, state=None):
    """Open a folder's store as a server does."""
    places = places_of(folder, Settings(), state)
    settle(places.state, folder, places.account / "revisions.sqlite")
    return contextlib.closing(Store(places.state))


def secrets_of(folder, state=None):
    return SecretStore(places_of(folder, Settings(), state).account / "secrets", Registry())


def furnish(folder, state=None):
    (folder / "runs/r1").mkdir(parents=True)
    (folder / "runs/r1/log.txt").write_text("done")
    (folder / "report.ipynb").write_bytes(random.Random(1).randbytes(200_000))
    with serve(folder, state) as store:
        store[JobTable].put(Job(id="j", name="nightly", target="report.ipynb", created=0), due=None)
        store[RunTable].add(
            JobRun(id="r", job="j", scheduled=0, output=str(folder / "runs/r1/a.ipynb"))
        )
    secrets_of(folder, state).set("broker", {"password": "tulip-time"})


def tree(folder):
    return {str(p): p.is_file() and p.read_bytes() for p in folder.rglob("*")}


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Return what goes to a machine of a name; the test begins on the first one."""

    def go_to(name):
        monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / name))

    for name in ("VGD_STATE_DIR", "VGD_HUB_SERVICE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(encryption, "WORK", 4)
    monkeypatch.chdir(tmp_path)
    go_to("first")
    return go_to


@pytest.fixture
def work(machine, tmp_path):
    furnish(tmp_path / "work")
    return tmp_path / "work"


@pytest.fixture
def vgd(capsys):
    """Run a command; return what it prints, or its error."""

    def run(*arguments, code=0):
        ended = main([*map(str, arguments), "--json"])
        printed = capsys.readouterr()
        assert ended == code, printed
        return json.loads(printed.err)["error"] if code == 2 else json.loads(printed.out)

    return run


@pytest.fixture
def archive(work, vgd):
    return Path(vgd("backup", work, "--to", "safe")["archive"])


def rewritten(archive, change):
    """Return an archive whose members, pairs of header and content, a function has changed."""
    with tarfile.open(archive) as tar:
        members = [(m, tar.extractfile(m).read() if m.isreg() else b"") for m in tar]
    change(members)
    with tarfile.open(archive, "w:gz") as tar:
        for member, data in members:
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return archive


def with_manifest(archive, **fields):
    def change(members):
        members[0] = members[0][0], json.dumps(json.loads(members[0][1]) | fields).encode()

    return rewritten(archive, change)


def test_a_running_folder_comes_back_at_another_path_of_an_empty_machine(work, machine, vgd):
    (work / "latest").symlink_to("runs/r1")
    (work / "run.sh").touch(0o750)
    (work / "report.ipynb").write_bytes(random.Random(2).randbytes(2_500_000))  # several blocks
    with serve(work) as store:  # what it wrote last is in the write-ahead log alone
        store[JobTable].put(Job(id="k", name="weekly", target="report.ipynb", created=1), due=None)
        archive = Path(vgd("backup", work)["archive"])
    assert (archive.parent, archive.stat().st_mode & 0o777) == (work / "backups", 0o600)
    machine("second")
    other = work.parent / "new/place"
    assert vgd("restore", archive, other)["warnings"] == []
    with serve(other) as store:
        assert [each.job.name for each in store[JobTable].all()] == ["nightly", "weekly"]
        assert store[RunTable].get("r").output == str(other / "runs/r1/a.ipynb")
    assert secrets_of(other).export() == {"broker": {"password": "tulip-time"}}
    assert (secrets_of(other).folder / "secrets.key").stat().st_mode & 0o777 == 0o600
    assert (other / "latest/log.txt").read_text() == "done"
    assert (other / "run.sh").stat().st_mode & 0o777 == 0o750
    assert (other / "report.ipynb").read_bytes() == (work / "report.ipynb").read_bytes()


def test_a_database_that_is_written_meanwhile_is_copied_between_two_transactions(
    work, machine, vgd
):
    with contextlib.closing(sqlite3.connect(work / "bank.db", isolation_level=None)) as bank:
        bank.executescript("PRAGMA journal_mode=WAL; CREATE TABLE t (n); INSERT INTO t VALUES (1)")
        bank.executescript("BEGIN; INSERT INTO t VALUES (2)")
        archive = vgd("backup", work)["archive"]
    machine("second")
    vgd("restore", archive, "other")
    assert [file.name for file in Path("other").glob("bank*")] == ["bank.db"]
    with contextlib.closing(sqlite3.connect("other/bank.db")) as bank:
        assert bank.execute("SELECT n FROM t").fetchall() == [(1,)]


def test_caches_environments_backups_pipes_and_named_files_are_left_out(work, vgd):
    for name in ("env/pyvenv.cfg", "__pycache__/a.pyc", "a.tmp", "data/raw/a.csv", "data/b.csv"):
        (work / name).parent.mkdir(exist_ok=True, parents=True)
        (work / name).touch()
    os.mkfifo(work / "pipe")
    (work / ".jupyter_ystore.db").write_text("a password as it was typed")
    vgd("backup", work)
    with serve(work):
        archive = vgd("backup", work, "--exclude", "*.tmp", "--exclude", "data/raw/")["archive"]
    with tarfile.open(archive) as tar:
        names = {member.name for member in tar if not member.isdir()}
    files = {name.removeprefix("files/") for name in names if name.startswith("files/")}
    assert files == {"data/b.csv", "report.ipynb", "runs/r1/log.txt"}
    assert {name for name in names if name.startswith("state/")} == {
        "state/folder.json", "state/vgd.sqlite",
    }  # fmt: skip


def test_only_the_newest_archives_of_the_same_folder_stay(work, vgd):
    Path("other").mkdir()
    foreign = vgd("backup", "other", "--to", "safe")["archive"]
    made = [vgd("backup", work, "--to", "safe", "--keep", 2)["archive"] for _ in range(4)]
    assert set(map(str, Path("safe").resolve().glob("*.gz"))) == {foreign, *made[2:]}


def test_a_passphrase_is_needed_for_what_it_has_encrypted(work, machine, vgd):
    for name, text in {
        "right": "\ufeffopen sesame\r\n",
        "wrong": "open barley",
        "short": "a",
    }.items():
        Path(name).write_text(text)
    assert "at least 8" in vgd("backup", work, "--passphrase-file", "short", code=2)
    archive = Path(vgd("backup", work, "--passphrase-file", "right")["archive"])
    machine("second")
    assert "--passphrase-file" in vgd("restore", archive, "other", code=2)
    assert "Incorrect passphrase" in vgd(
        "restore", archive, "other", "--passphrase-file=wrong", code=2
    )
    Path("right").write_text("open sesame")
    vgd("restore", archive, "other", "--passphrase-file", "right")
    assert Path("other/report.ipynb").read_bytes() == (work / "report.ipynb").read_bytes()
    archive.write_bytes(archive.read_bytes()[:-1])
    assert "is corrupt" in vgd("restore", archive, "--check", "--passphrase-file=right", code=2)


@pytest.mark.parametrize(
    ("spoil", "text"),
    [
        (lambda data: data[: len(data) // 2], "truncated"),
        (lambda data: data[:-3], "truncated"),
        (lambda data: data[:100_000] + b"!!!!" + data[100_004:], "is corrupt"),
        (lambda data: b"", "not a VisualGridDev backup"),
        (lambda data: b"PK\x03\x04" + data, "not a VisualGridDev backup"),
        (lambda data: gzip.compress(b"a,b\n" * 500), "not a VisualGridDev backup"),
        (
            lambda data: gzip.compress(tarfile.TarInfo("a").tobuf() + bytes(1024)),
            "not a VisualGridDev backup",
        ),
    ],
)
def test_a_spoilt_archive_is_refused_and_leaves_nothing(archive, machine, vgd, spoil, text):
    archive.write_bytes(spoil(archive.read_bytes()))
    machine("second")
    before = tree(Path.cwd())
    assert text in vgd("restore", archive, "new/place", code=2)
    assert text in vgd("restore", archive, "--check", code=2)
    assert tree(Path.cwd()) == before


@pytest.mark.parametrize("field", ["format", "store_version"])
def test_the_archive_of_a_newer_release_is_refused(archive, vgd, field):
    with_manifest(archive, release="9.0", **{field: 999})
    assert "newer VisualGridDev (9.0" in vgd("restore", archive, "other", code=2)


@pytest.mark.parametrize("name", ["files/../../../escaped", "../escaped", "{here}/escaped"])
def test_a_path_that_leads_outside_is_refused(archive, machine, vgd, name):
    member = tarfile.TarInfo(name.format(here=Path.cwd()))
    rewritten(archive, lambda members: members.insert(-1, (member, b"")))
    machine("second")
    before = tree(Path.cwd())
    assert "points outside" in vgd("restore", archive, "other", code=2)
    assert tree(Path.cwd()) == before


def test_nothing_is_written_through_a_link(archive, work, machine, vgd):
    link = tarfile.TarInfo("files/door")
    link.type, link.linkname = tarfile.SYMTYPE, str(work)

    def change(members):
        next(m for m, _ in members if m.name.endswith("log.txt")).name = "files/door/escaped"
        members.insert(1, (link, b""))

    machine("second")
    assert "was skipped" in vgd("restore", rewritten(archive, change), "other")["warnings"][0]
    assert not (work / "escaped").exists()


def test_a_target_in_use_or_not_empty_is_refused_and_replacing_deletes_nothing(archive, work, vgd):
    with serve(work):
        assert "in use by a server" in vgd("restore", archive, work, "--replace", code=2)
    (work / "newer.txt").touch()
    assert "is not empty" in vgd("restore", archive, work, code=2)
    vgd("restore", archive, work, "--replace")
    assert not (work / "newer.txt").exists()
    assert len(list(work.parent.glob("work.before-*/newer.txt"))) == 1
    with serve(work) as store:
        assert len(store[JobTable].all()) == 1


def test_an_account_keeps_its_own_secrets_and_gets_those_that_it_lacks(work, machine, vgd):
    secrets_of(work).set("mail", {"key": "of before"})
    archive = vgd("backup", work)["archive"]
    machine("second")
    secrets_of(work).set("mail", {"key": "of today"})
    (warning,) = vgd("restore", archive, "other")["warnings"]
    assert "different secrets for the nodes mail" in warning
    assert secrets_of(work).export() == {
        "broker": {"password": "tulip-time"}, "mail": {"key": "of today"},
    }  # fmt: skip


def test_cancelling_leaves_no_archive_and_no_restored_file(archive, work, machine):
    def cancel(done, of):
        if done > 150_000:
            raise KeyboardInterrupt

    before = tree(work.parent)
    with pytest.raises(KeyboardInterrupt):
        write_backup(
            of_folder(places_of(work, Settings())), archive.parent, keep=1, on_progress=cancel
        )
    machine("second")
    places = places_of(work.with_name("other"), Settings())
    with open_archive(archive, str, cancel) as opened, pytest.raises(KeyboardInterrupt):
        restore(opened, targets_of(opened.manifest, places, moves={}))
    assert tree(work.parent) == before


def test_a_failure_while_putting_in_place_brings_back_what_was_there(archive, work, monkeypatch):
    rename, before = Path.rename, tree(work.parent)

    def failing(path, target):
        if "new" in path.parts and path.name == "vgd.sqlite":
            raise OSError("the disk went away")
        return rename(path, target)

    monkeypatch.setattr(Path, "rename", failing)
    with open_archive(archive, str) as opened:
        targets = targets_of(opened.manifest, places_of(work, Settings()), moves={})
        with pytest.raises(BackupError, match="the disk went away"):
            restore(opened, targets, replace=True)
    assert tree(work.parent) == before


def test_a_damaged_store_is_no_backup(work, vgd):
    store = places_of(work, Settings()).state / "vgd.sqlite"
    store.write_bytes(store.read_bytes()[:16] + bytes(5000))
    assert "vgd.sqlite: file is not a database" in vgd("backup", work, "--to", "safe", code=2)
    assert list(Path("safe").glob("*.gz")) == []


@pytest.fixture
def hub(machine, tmp_path):
    """A hub whose people have their files outside of its folder."""
    folder = tmp_path / "hub"
    for name in ("ada@plant.example", "@plant"):
        furnish(tmp_path / "homes" / name, folder / "spaces" / name / "state")
    (folder / "spaces/audit.jsonl").write_text("{}\n")
    write_note(HubNote(folder, folder / "spaces", str(tmp_path / "homes/{name}"), "root"))
    return folder


def test_a_hub_moves_with_all_spaces_when_told_where_the_homes_go(hub, tmp_path, machine, vgd):
    archive = vgd("backup", hub, "--hub")["archive"]
    machine("second")
    assert "--move OLD=NEW" in vgd("restore", archive, "new", code=2)
    assert "not empty" in vgd("restore", archive, "new", "--same-paths", code=2)
    vgd("restore", archive, "new", "--move", f"{tmp_path}/homes=people")
    state, files = tmp_path / "new/spaces/@plant/state", tmp_path / "people/@plant"
    assert read_origin(state).path == str(files)
    with serve(files, state) as store:
        assert store[RunTable].get("r").output == str(files / "runs/r1/a.ipynb")
    assert secrets_of(files, state).names() == {"broker": ["password"]}
    assert Path("new/spaces/audit.jsonl").read_text() == "{}\n"
    assert read_note(tmp_path / "new").files == str(tmp_path / "people/{name}")


@pytest.mark.integration
@pytest.mark.skipif(not is_root() or not find_account("nobody"), reason="needs root and nobody")
def test_the_home_of_an_account_comes_back_as_its_own(hub, tmp_path, vgd, monkeypatch):
    account = replace(find_account("nobody"), home=tmp_path / "home/nobody")
    monkeypatch.setattr("vgd_kernel.features.backup.contents.find_account", {"nobody": account}.get)
    monkeypatch.setenv("XDG_STATE_HOME", str(account.home / ".local/state"))
    furnish(account.home)
    (account.home / ".ssh").mkdir()
    for path in (account.home, *account.home.rglob("*")):
        os.chown(path, account.user, account.group)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "of-root"))
    write_names(hub / "spaces" / KNOWN, ["in-a-pod"])  # nobody has used no space yet
    write_note(replace(read_note(hub), files=""))
    with contextlib.closing(sqlite3.connect(hub / "jupyterhub.sqlite")) as people:
        people.execute("CREATE TABLE users AS SELECT 'nobody' AS name")
    account.home.chmod(0o700)
    summary = vgd("backup", hub, code=1)
    assert "the space in-a-pod was skipped" in summary["warnings"][0]
    home = tmp_path / "new/home/nobody"
    home.mkdir(parents=True)
    home.chmod(0o755)  # as useradd makes it
    restored = vgd("restore", summary["archive"], "new/hub", "--move", f"{tmp_path}=new")
    assert f"usermod --home {home} nobody" in restored["warnings"][-1]
    assert home.stat().st_mode & 0o777 == 0o700
    assert {path.stat().st_uid for path in home.rglob("*")} == {account.user}
    assert not (home / ".ssh").exists()
    monkeypatch.setenv("XDG_STATE_HOME", str(home / ".local/state"))
    assert read_origin(places_of(home, Settings()).state).path == str(home)
    assert secrets_of(home).names() == {"broker": ["password"]}


def test_a_space_comes_back_under_another_name_or_as_a_folder(hub, tmp_path, vgd):
    assert "Available spaces: @plant, ada" in vgd("backup", hub, "--space", "ben", code=2)
    archive = vgd("backup", hub, "--space", "@plant")["archive"]
    shutil.rmtree(tmp_path / "homes/@plant")
    vgd("restore", archive, hub, "--space", "@works")
    vgd("restore", archive, "alone")
    places = {tmp_path / "homes/@works": hub / "spaces/@works/state", tmp_path / "alone": None}
    for files, state in places.items():
        with serve(files, state) as store:
            assert store[RunTable].get("r").output == str(files / "runs/r1/a.ipynb")
        assert secrets_of(files, state).names() == {"broker": ["password"]}


def test_the_plan_of_a_hub_moves_with_it_and_can_be_ended(hub, vgd, monkeypatch):
    monkeypatch.setattr("vgd_kernel.services.local_zone.local_zone", lambda: "UTC")
    assert "cron expression" in vgd("backup", hub, "--schedule", "at night", code=2)
    vgd("backup", hub, "--schedule", "0 2 * * *", "--keep", 7, "--to", hub / "safe")
    assert read_plan(hub / "spaces").order.arguments() == ["--to=safe", "--keep=7"]
    vgd("backup", hub, "--schedule", "off")
    assert read_plan(hub / "spaces") is None


def test_the_manifest_comes_first_so_that_tar_shows_what_it_is(archive):
    with tarfile.open(archive) as tar:
        assert tar.next().name == MANIFEST


def deploy(folder, name, *, now):
    with serve(folder) as store:
        table = store[DeploymentTable]
        table.put(name, flow=[], placement=Placement(), environment={}, owner="", now=now)


def test_a_restore_first_names_the_deployments_that_it_sets_back_or_removes(
    work, vgd, machine, capsys, monkeypatch
):
    for name in ("changed", "same"):
        deploy(work, name, now=1.0)
    archive = vgd("backup", work, "--to", "safe")["archive"]
    for name in ("changed", "new"):
        deploy(work, name, now=2.0)

    before = set(tree(work.parent))
    changed, new, same = vgd("restore", archive, work, "--dry-run")["warnings"]
    assert '"changed" is reverted from revision 2 to the backup\'s 1' in changed
    assert '"new" is removed' in new
    assert '"same" keeps revision 1, and its saved state is reverted' in same
    assert set(tree(work.parent)) == before

    printed = []
    monkeypatch.setattr(restoring, "_put_in_place", lambda *_: printed.append(capsys.readouterr()))
    assert main(["restore", archive, str(work), "--replace"]) == 0
    assert new in printed[0].err
    capsys.readouterr()

    machine("second")
    (note,) = vgd("restore", archive, "elsewhere", "--dry-run")["warnings"]
    assert 'runs "changed" (revision 1), "same" (revision 1)' in note
    assert set(tree(work.parent)) == before


@pytest.mark.parametrize("state", ["", "state", "work/.state"])
def test_what_was_revoked_after_the_backup_stays_revoked(
    machine, vgd, tmp_path, monkeypatch, state
):
    work, state = tmp_path / "work", tmp_path / state if state else None
    furnish(work, state)
    if state:
        monkeypatch.setenv("VGD_STATE_DIR", str(state))
    security = places_of(work, Settings(), state).account / "security"
    authority = Authority.create(security / "authority")
    authority.issue("hub", "server", security / "identity")
    kept, stolen = (authority.issue(name, "worker", tmp_path / name) for name in ("kept", "stolen"))
    authority.invite("meter", "worker", uses=5)
    archive = vgd("backup", work, "--to", "safe")["archive"]
    authority.revoke("stolen")
    authority.revoke_invitation(authority.invitations()[0].id)
    assert "revoke them" not in str(vgd("restore", archive, work, "--replace")["warnings"])
    trust = Trust.open(security / "identity", security / "authority")
    assert trust.identity.check(kept.certificate).name == "kept"
    with pytest.raises(PeerError, match="was revoked"):
        trust.identity.check(stolen.certificate)
    assert (trust.authority.barred(), trust.authority.invitations()) == ({"stolen"}, ())


def test_a_new_machine_warns_of_lost_revocations_and_workers_take_its_own(work, machine, vgd):
    def folder():
        return places_of(work, Settings()).account / "security/authority"

    authority = Authority.create(folder())
    device, *_ = (authority.issue(name, "worker", work.parent / name) for name in "abc")
    archive = vgd("backup", work, "--to", "safe")["archive"]
    for name in "bc":
        authority.revoke(name)
    device.take(revoked=authority.revoked)
    machine("second")
    assert "revoke them again" in str(vgd("restore", archive, "new")["warnings"])
    restored = Authority(folder(), clock=lambda: time.time() + 60)
    restored.revoke("a")
    device.take(revoked=restored.revoked)
    assert device.is_revoked
