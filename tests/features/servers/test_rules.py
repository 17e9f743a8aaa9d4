"""What several servers decide without asking anybody."""

import json
import sqlite3
import subprocess
import sys
import threading

import pytest

from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.election import Beat, Election
from vgd_kernel.features.servers.errors import GroupError
from vgd_kernel.features.servers.file_sync import digests, merge
from vgd_kernel.features.servers.membership import choose_place
from vgd_kernel.features.servers.records import AuthorityRecords
from vgd_kernel.features.servers.replica import DivergedError, Replica
from vgd_kernel.features.servers.roster import Roster, Status
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.shared_files import base_file, wait_until_shared
from vgd_kernel.services.store import StoreSettings
from vgd_kernel.system.sqlite import Database, UnwritableError

SCHEMA = ("CREATE TABLE journal (line); CREATE TABLE note (key PRIMARY KEY, value)",)


def test_the_lead_is_free_one_lease_after_the_last_beat_was_seen():
    election = Election("b")
    election.see(Beat(5, "a", 2.0), 100.0)
    election.see(Beat(6, "a", 2.0), 101.0)
    election.see(Beat(6, "a", 2.0), 102.9)
    assert (election.leader(102.9), election.may_take(102.9)) == ("a", False)
    assert (election.leader(103.0), election.may_take(103.0)) == ("", True)
    assert not election.may_take(103.0, handicap_s=1)
    assert election.lapse_s(110.0) == 103.0


def test_a_leader_may_renew_first_when_etcd_is_back_and_one_that_resigned_is_not_waited_for():
    election = Election("b")
    election.see(Beat(5, "a", 2.0), 100.0)
    election.miss()
    assert not election.may_take(200.0)
    election.see(Beat(5, "a", 2.0), 200.0)
    assert (election.may_take(200.5), election.may_take(200.7)) == (False, True)
    election.see(Beat(6), 201.0)
    assert election.may_take(201.0)


@pytest.mark.parametrize(
    ("others", "problem"), [((600, 600), "10 min behind"), ((600, 0), ""), ((0, 1), "")]
)
def test_a_clock_is_wrong_when_it_differs_from_all_the_others(others, problem):
    roster = Roster("a", away_after_s=5)
    for now_s in (1, 2):
        statuses = [
            Status(name, "", clock=now_s + off) for name, off in zip("bc", others, strict=True)
        ]
        roster.see(statuses, now_s, now_s)
    assert problem in roster.clock_problem(2)
    assert bool(problem) == bool(roster.clock_problem(2))
    assert roster.present(8) == []


def test_records_are_merged_one_by_one_and_the_shared_one_wins_a_conflict():
    base = dict.fromkeys(("mine", "theirs", "both", "dropped", "gone"), "0")
    local = {"mine": "1", "theirs": "0", "both": "1", "gone": "0", "new": "1"}
    shared = {"mine": "0", "theirs": "2", "both": "2", "dropped": "0"}
    merged = {"mine": "1", "theirs": "2", "both": "2", "new": "1"}
    assert merge(digests(base), local, shared) == (merged, ["both"])


def test_two_servers_that_revoke_at_once_end_with_both_revocations(tmp_path):
    one, other = (AuthorityRecords(tmp_path / name, tmp_path / "none", name) for name in "ab")
    authority = Authority.create(one.folder)
    serials = {authority.issue(n, "worker", tmp_path / n).peer.serial for n in ("x", "y")}
    base = one.read()
    other.folder.mkdir()
    other.write(base)
    authority.revoke("x")
    Authority(other.folder).revoke("y")
    merged, _ = merge(digests(base), one.read(), other.read())
    one.write(one.reconcile(one.read(), merged))
    assert authority.barred() == {"x", "y"}
    identity = authority.issue("z", "worker", tmp_path / "z")
    assert {entry.serial_number for entry in identity.revoked} == serials


def test_a_change_that_no_server_shares_says_so(tmp_path):
    wait_until_shared(tmp_path, limit_s=0)
    (tmp_path / "ledger.json").touch()
    base_file(tmp_path, "group").write_text(json.dumps({"stamp": ""}))
    with pytest.raises(PlatformError, match="saved only on this machine"):
        wait_until_shared(tmp_path, limit_s=0)


class ListSequencer:
    """Keeps the log in a dict."""

    def __init__(self):
        self.entries, self.while_appending = {}, lambda: None

    def admit(self):
        """Let everybody write."""

    def append(self, index, statements):
        self.while_appending()
        self.entries[index] = log.encode(statements)

    def fail(self, reason):
        raise AssertionError(reason)


def test_a_replica_gets_the_same_rows_but_the_local_ones(tmp_path):
    leader, follower = (Replica(tmp_path / name) for name in ("leader", "follower"))
    leader.begin()
    follower.begin()
    sequencer = ListSequencer()
    database = Database(leader.path, SCHEMA, sequencer=sequencer)
    with database.transaction() as connection:
        rows = [(1, b"\0\xff"), (2, 0.1), (3, None), (4, "[ä]")]
        assert connection.executemany("INSERT INTO note VALUES (?, ?)", rows).rowcount == 4
        gone = connection.execute("DELETE FROM note WHERE key = :key RETURNING key", {"key": 3})
        assert (gone.rowcount, gone.fetchone()) == (1, (3,))
    with database.transaction(local=True) as connection:
        connection.execute("INSERT INTO journal VALUES ('here')")
    with database.transaction() as connection:
        connection.execute("DELETE FROM note WHERE key = 99")
    assert list(sequencer.entries) == [1, 2]  # the migration, and the one that changed rows
    follower.apply(sequencer.entries)
    assert follower.position() == leader.position() == (2, 1)
    assert leader.export(tmp_path / "snapshot") == 2
    for name in ("follower", "snapshot"):
        connection = sqlite3.connect(tmp_path / name)
        assert connection.execute("SELECT * FROM note").fetchall() == [*rows[:2], rows[3]]
        assert connection.execute("SELECT * FROM journal").fetchall() == []
        connection.close()
    with pytest.raises(DivergedError, match="changes 3 rows here instead of 7"):
        follower.apply({3: log.encode([("DELETE FROM note", (), 7)])})

    def read_and_refuse():
        reader = threading.Thread(target=lambda: seen.extend(database.read("SELECT key FROM note")))
        reader.start()
        reader.join()
        raise UnwritableError("no majority")

    seen, sequencer.while_appending = [], read_and_refuse
    with pytest.raises(UnwritableError, match=r"^no majority$"), database.transaction() as writer:
        writer.execute("DELETE FROM note")
    assert seen == database.read("SELECT key FROM note") == [(1,), (2,), (4,)]
    for each in (database, leader, follower):
        each.close()


def test_a_change_that_is_too_large_is_refused(monkeypatch):
    monkeypatch.setattr(log, "MAX_ENTRY_BYTES", 20)
    with pytest.raises(UnwritableError, match="Split it"):
        log.encode([("INSERT INTO note VALUES (?, ?)", (1, "a text"), 1)])


@pytest.mark.parametrize(
    ("program", "listen", "text"),
    [
        ("no-such-etcd", "127.0.0.1", "apt install etcd-server"),
        ("sh", "::", "the single IP address"),
    ],
)
def test_what_a_server_lacks_to_be_one_of_several_is_named(program, listen, text):
    with pytest.raises(GroupError, match=text):
        choose_place(StoreSettings(etcd_program=program), listen)


@pytest.mark.integration
def test_one_server_imports_nothing_of_several(tmp_path):
    code = (
        "import sys, vgd_kernel.features.servers.extension, vgd_kernel.features.servers.routes\n"
        "import vgd_kernel.cli.serve, vgd_kernel.features.nodered.cli.serve_flows\n"
        "import vgd_kernel.features.deployments.service\n"
        "names = (name for name in sys.modules if 'etcd' in name or 'features.servers.' in name)\n"
        "print({name.rpartition('.')[2] for name in names} - {'client', 'extension', 'routes'})"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "set()\n"
