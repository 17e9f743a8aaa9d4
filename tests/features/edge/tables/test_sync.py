"""Tables that several machines write while they are apart."""

import random
import sqlite3
from contextlib import closing

import pytest

from vgd_kernel.features.edge.table_model import Schema
from vgd_kernel.features.edge.tables import replica
from vgd_kernel.features.edge.tables.sync import TableSync, answer, cursors_for, merge_response
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.features.edge.tables.versions import Stamp, Version, merge
from vgd_kernel.model.errors import PlatformError

STOCK = Schema.parse("stock", "count: integer, note: text", "part")
START_S = 1_800_000_000.0


class Machine:
    """A file with a clock that may be off; every look at a clock takes a second."""

    def __init__(self, folder, name, now, off_s):
        def clock():
            now[0] += 1
            return now[0] + off_s

        self.name = name
        self.tables = TableFile(folder / name / "tables.sqlite", clock=clock)
        self.tables.sign_as(name)

    def write(self, part="bolt", schema=STOCK, **values):
        self.tables.write(schema, [{"part": part, **values}])

    def delete(self, part="bolt"):
        self.tables.delete(STOCK, [{"part": part}])

    def rows(self, schema=STOCK):
        return self.tables.read(schema, {})

    def log(self):
        return [(c["kind"], c["column"], c["loser"]["value"]) for c in self.tables.conflicts()]

    def pull(self, other, *, whole=True):
        answered = answer(other.tables, cursors_for(self.tables, other.name))
        merge_response(self.tables, other.name, answered)
        if whole and answered["has_more"]:
            self.pull(other)


@pytest.fixture
def machine(tmp_path):
    now, made = [START_S], []

    def make(name, off_s=0.0, schema=STOCK):
        made.append(Machine(tmp_path, name, now, off_s))
        made[-1].tables.declare(schema)
        return made[-1]

    yield make
    for each in made:
        each.tables.close()


def meet(*machines):
    for one in machines * 2:
        for other in machines:
            if other is not one:
                one.pull(other)


def bolt(count=None, note=None):
    return [{"part": "bolt", "count": count, "note": note}]


@pytest.fixture
def pair(machine):
    a, b = machine("a"), machine("b")
    a.write(count=1, note="new")
    meet(a, b)
    return a, b


def test_changes_to_different_columns_both_stay_and_are_no_conflict(pair):
    a, b = pair
    a.write(count=2)
    b.write(count=1, note="rusty")
    meet(a, b)
    assert a.rows() == b.rows() == bolt(2, "rusty")
    assert a.log() == []


def test_the_later_value_wins_and_every_machine_can_read_what_was_lost(pair, machine):
    a, b = pair
    a.write(count=2)
    b.write(count=3)
    meet(a, b)
    c = machine("c")
    c.pull(b)
    assert a.rows() == b.rows() == c.rows() == bolt(3, "new")
    assert a.log() == c.log() == [("overwritten", "count", 2)]
    text = c.tables.conflicts("Stock")[0]["text"]
    assert text.startswith('stock (part = "bolt"): count is 3, written by b at 2027-01-15 08:0')
    assert "; 2, written by a at " in text


def test_a_delete_takes_what_was_written_before_it(pair):
    a, b = pair
    a.write(count=2)
    b.delete()
    meet(a, b)
    assert a.rows() == b.rows() == []
    assert a.log() == b.log() == [("deleted", "count", 2)]


@pytest.mark.exhaustive
def test_a_write_after_a_delete_brings_the_row_back_without_the_older_values(pair):
    a, b = pair
    b.delete()
    a.write(count=2)
    meet(a, b)
    assert a.rows() == b.rows() == bolt(2)
    assert a.log() == b.log() == [("revived", "note", "new")]


@pytest.mark.exhaustive
@pytest.mark.parametrize("off_s", [600, 50 * 365 * 86400, -START_S])
def test_a_wrong_clock_never_beats_a_write_that_knew_of_its_value(machine, off_s):
    a, b = machine("a"), machine("b", off_s)
    for count, (writer, reader) in enumerate([(b, a), (a, b), (b, a)]):
        writer.write(count=count)
        reader.pull(writer)
        assert a.rows() == b.rows() == bolt(count)
    assert a.log() == []


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_apart_a_clock_ten_minutes_ahead_wins_and_that_is_reported(machine):
    a, fast = machine("a"), machine("fast", 600)
    fast.write(count=1)
    a.write(count=2)

    async def ask(_, asked):
        return answer(fast.tables, asked)

    syncing = TableSync(a.tables, list, ask)
    await syncing.pull("fast")
    assert (a.rows(), a.log()) == (bolt(1), [("overwritten", "count", 2)])
    assert "The clock of fast is 10 min ahead of" in syncing.problems()[-1]


@pytest.mark.asyncio
async def test_tables_with_different_keys_are_left_alone_and_named(machine):
    other = Schema.parse("stock", "part", "id")
    a, b = machine("a"), machine("b", schema=other)
    b.write(schema=other)

    async def ask(_, asked):
        return answer(b.tables, asked)

    syncing = TableSync(a.tables, list, ask)
    await syncing.pull("b")
    assert a.rows() == []
    assert "has the key (id: text) on b but (part: text) here" in syncing.problems()[-1]


@pytest.mark.exhaustive
def test_a_column_passes_through_a_machine_without_it_and_shows_there_once_it_is_added(machine):
    wider = Schema.parse("stock", "count: integer, tags: json", "part")
    a, old, c = machine("a", schema=wider), machine("old"), machine("c", schema=wider)
    a.write(schema=wider, count=1, tags=["m8"])
    old.pull(a)
    old.write(count=2)
    c.pull(old)
    assert c.rows(wider) == old.rows(wider) == [{"part": "bolt", "count": 2, "tags": ["m8"]}]


@pytest.mark.exhaustive
def test_what_another_program_writes_into_the_file_is_handed_on(pair):
    a, b = pair
    with closing(sqlite3.connect(a.tables.path, isolation_level=None)) as connection:
        connection.execute("UPDATE stock SET part = 'nut', count = 7")
    b.pull(a)
    assert b.rows() == [{"part": "nut", "count": 7, "note": "new"}]


def test_a_damaged_file_is_put_aside_and_fills_again_from_the_others(pair):
    a, b = pair
    a.tables.close()
    a.tables.path.write_bytes(b"not a database" * 1000)
    a.write("nut", count=5)
    meet(a, b)
    assert [row["part"] for row in a.rows()] == [row["part"] for row in b.rows()] == ["bolt", "nut"]
    assert "was corrupt and has been moved to tables.sqlite.damaged-" in a.tables.damage


def test_a_full_disk_changes_nothing_and_the_rows_come_when_there_is_room(pair):
    a, b = pair
    b.tables.write(STOCK, [{"part": str(number), "note": "x" * 2000} for number in range(20)])
    with a.tables.replica() as open_file:
        open_file.connection.execute("PRAGMA max_page_count = 1")  # as many as it has
    with pytest.raises(PlatformError, match="free up some disk space"):
        a.pull(b)
    assert a.rows() == bolt(1, "new")
    a.tables.close()
    a.pull(b)
    assert a.rows() == b.rows()


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(4))
def test_random_histories_of_files_end_equal(machine, monkeypatch, seed):
    monkeypatch.setattr(replica, "ROWS_PER_ANSWER", 2)
    rng = random.Random(seed)
    machines = [machine(name, rng.choice([0, 600, -600])) for name in "abc"]
    for step in range(80):
        one, other = rng.sample(machines, 2)
        part = rng.choice(["bolt", "nut", "o'ring", "größe"])
        match rng.randrange(7):
            case 0:
                one.delete(part)
            case 1 | 2:
                one.pull(other, whole=False)
            case 3:
                one.tables.execute(STOCK, "UPDATE stock SET count = count + 1", ())
            case _:
                one.write(part, **{rng.choice(["count", "note"]): rng.choice([step, None])})
    meet(*machines)
    a, b, c = machines
    assert a.rows() == b.rows() == c.rows()
    assert a.tables.conflicts() == b.tables.conflicts() == c.tables.conflicts() != []


@pytest.mark.exhaustive
def test_in_any_history_a_row_ends_with_the_last_value_of_each_column_after_the_last_delete():
    for seed in range(300):
        rng = random.Random(seed)
        versions, writes = dict.fromkeys("abc", Version()), []
        for step in range(1, 30):
            one, other = rng.sample(sorted(versions), 2)
            before = versions[one]
            if rng.random() < 0.4:
                versions[one] = merge(before, Version.from_text(versions[other].to_text()))
                assert versions[one] == merge(versions[other], before), seed
                continue
            values = None if rng.random() < 0.2 else {rng.choice("xy"): step}
            stamp = Stamp(max(step + rng.choice([0, 10]), before.latest_us + 1), one)
            versions[one] = before.written(values, stamp)
            writes += [] if versions[one] is before else [(stamp, values)]
        expected = {}
        for _, values in sorted(writes, key=lambda write: write[0]):
            expected = {} if values is None else {**expected, **values}
        whole = merge(versions["a"], merge(versions["b"], versions["c"]))
        assert {c: cell.value for c, cell in whole.cells.items() if c} == expected, seed
        assert all(merge(whole, version).cells == whole.cells for version in versions.values())
