"""Which tests a run selects, and how it balances them."""

import argparse
import subprocess
from collections import Counter
from pathlib import Path

import changed_tests
import durations
import ledger_seeds
import pytest
import rotation
import run_tests
from run_tests import Share

SOURCES = {
    "arch/test_rules.py": "",
    "e2e/test_page.py": "",
    "features/backup/test_backup.py": "",
    "features/hub/test_hub.py": "",
    "features/sql/test_sql.py": "",
    "integration/test_load.py": "flow.sql()",
    "integration/test_reload.py": "import test_load",
    "integration/test_soak.py": "import pytest\npytestmark = pytest.mark.long",
}


@pytest.fixture
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, source in SOURCES.items():
        (file := Path("tests", name)).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(source)
    return run_tests.files_of("integration")


def names(files):
    return " ".join(file.stem.removeprefix("test_") for file in files)


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ("vgd_kernel/features/sql/session.py", "rules sql load"),
        ("vgd_kernel/features/kubernetes/api.py", "rules backup hub"),
        ("labextension/src/features/sql/index.ts", "rules page sql load"),
        ("tests/integration/test_load.py", "rules load reload"),
        ("CHANGELOG.md", "rules"),
        ("vgd_kernel/engine/run.py", "rules page backup hub sql load reload"),
        ("tests/features/conftest.py", "rules page backup hub sql load reload"),
    ],
)
def test_a_change_selects_its_feature_and_those_that_require_it(files, change, expected):
    assert names(changed_tests.select(files, [Path(change)])) == expected


def git(*arguments):
    settings = ("-c", "user.name=a", "-c", "user.email=a@b", "-c", "commit.gpgsign=false")
    subprocess.run(["git", *settings, *arguments], check=True)


def commit_all():
    git("init")
    git("add", ".")
    git("commit", "-m", "first")


def test_committed_moved_edited_and_new_files_count_as_changed(files):
    commit_all()
    assert changed_tests.changed_files("HEAD") == []

    git("mv", "tests/integration/test_load.py", "moved.py")
    git("commit", "-m", "second")
    Path("tests/e2e/test_page.py").write_text("edited")
    Path("new.py").touch()
    assert names(changed_tests.changed_files("HEAD~")) == "moved page load new"
    with pytest.raises(SystemExit, match="cannot list"):
        changed_tests.changed_files("unknown")


def test_stored_durations_balance_parts_and_shares(files, monkeypatch):
    monkeypatch.setitem(run_tests.GROUPS, "integration", {"tests/e2e": 1, "tests": 2})
    rows = [f"10\t{file}::test_a\n" for file in files] + [f"60\t{files[-1]}::test_b\n"]
    Path("durations-integration.tsv").write_text("".join(rows))
    durations.store(Path())

    def parts(share):
        return list(map(names, run_tests.files_by_part("integration", files, share).values()))

    assert parts(Share(1, 1)) == ["reload", "rules backup hub sql load", "page"]
    assert parts(Share(1, 2)) == ["reload"]
    assert parts(Share(2, 2)) == ["rules backup hub sql load", "page"]


def test_a_new_file_with_real_processes_is_estimated_as_a_typical_one(files):
    seconds = Counter({Path("tests/integration/test_load.py"): 40})
    assert durations.estimate_s(Path("tests/integration/test_reload.py"), seconds) == 40
    assert durations.estimate_s(Path("tests/features/sql/test_sql.py"), seconds) < 1


@pytest.mark.parametrize("text", ["0/4", "5/4", "2", "a/b"])
def test_an_impossible_share_is_refused(text):
    with pytest.raises(argparse.ArgumentTypeError, match="not a share"):
        Share.parse(text)


def on_each_day(monkeypatch, choose):
    for day in range(5):
        monkeypatch.setenv("ROTATION", str(day))
        yield set(choose())


@pytest.mark.parametrize(("count", "most"), [(1, 1), (4, 1), (5, 1), (12, 3)])
def test_five_days_cover_all_cases_and_no_day_is_empty(count, most, monkeypatch):
    days = list(on_each_day(monkeypatch, lambda: rotation.todays(range(count))))
    assert all(1 <= len(cases) <= most for cases in days)
    assert set.union(*days) == set(range(count))
    monkeypatch.setenv("ROTATION", "all")
    assert rotation.todays(range(count)) == range(count)


@pytest.mark.parametrize("count", [1, 4, 12])
def test_each_case_of_a_file_is_due_in_exactly_one_turn(count, monkeypatch):
    turns = list(on_each_day(monkeypatch, lambda: rotation.due("test_a.py", range(count))))
    assert sorted(case for cases in turns for case in cases) == list(range(count))
    monkeypatch.setenv("ROTATION", "all")
    assert rotation.due("test_a.py", range(count)) == range(count)


def test_the_commit_chooses_the_turn_unless_the_variable_does(files, monkeypatch, capsys):
    commit_all()
    commit = int(subprocess.check_output(["git", "rev-parse", "HEAD"]), 16)
    for variable, turn in [("", commit % 5), ("all", "all")]:
        monkeypatch.setenv("ROTATION", variable)
        rotation.announce("corner", rotation.of_commit())
        assert f"ROTATION={turn}." in capsys.readouterr().out
    monkeypatch.setenv("ROTATION", "5")
    with pytest.raises(SystemExit, match="neither a number from 0 to 4"):
        rotation.announce("corner", 0)


def test_five_days_cover_all_seeds_and_each_repeats_those_that_failed(monkeypatch):
    monkeypatch.setattr(ledger_seeds, "REGRESSIONS", (7,))
    days = list(on_each_day(monkeypatch, ledger_seeds.current))
    assert sorted(map(len, days)) == [40, 41, 41, 41, 41]
    assert set.union(*days) == set(range(200))
    assert set.intersection(*days) == {7}


@pytest.mark.parametrize(("choice", "expected"), [("all", range(1, 200, 3)), ("7,12", [7])])
def test_chosen_seeds_stay_in_their_files(choice, expected, monkeypatch):
    monkeypatch.setenv("LEDGER_SEEDS", choice)
    assert ledger_seeds.third(1) == list(expected)
