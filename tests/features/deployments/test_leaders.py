"""A worker among several servers."""

import asyncio

import pytest
from waiting import until

from vgd_kernel.features.deployments.worker import leaders
from vgd_kernel.features.deployments.worker.leaders import Leaders


class Connection:
    """Notes that it was broken off."""

    is_aborted = False

    def abort(self):
        self.is_aborted = True


def test_of_two_that_both_believe_they_lead_the_later_term_is_obeyed():
    moves, old, new, late = [], Connection(), Connection(), Connection()
    known = Leaders(None, moves.append)
    for channel, term, scheduler in ((old, 3, "a"), (new, 8, "b"), (late, 5, "c")):
        known.greet(channel, term, [scheduler], stays=False)
    assert [each.is_aborted for each in (old, new, late)] == [True, False, True]
    assert moves == ["a", "b"]
    assert known.leave(new), "another may follow, so the lease runs on"


def test_the_end_of_a_server_that_has_become_the_only_one_frees_the_lease():
    known, channel = Leaders(None, print), Connection()
    known.greet(channel, 3, ["a", "b"], stays=True)
    known.greet(channel, 0, [], stays=True)
    known.hear(channel)
    assert not known.leave(channel)


@pytest.mark.asyncio
async def test_after_a_reboot_it_finds_the_scheduler_that_answers(tmp_path, monkeypatch):
    monkeypatch.setattr(leaders, "POLL_S", 5.0)
    async with await asyncio.start_server(lambda _, w: w.close(), "127.0.0.1", 0) as listener:
        there = f"tls://127.0.0.1:{listener.sockets[0].getsockname()[1]}"
        Leaders(tmp_path, print).greet(Connection(), 3, [there, "tls://gone:x"], stays=False)
        moves = []
        searching = asyncio.ensure_future(Leaders(tmp_path, moves.append).search(lambda: False))
        await until(lambda: moves)
        searching.cancel()
        await asyncio.wait([searching])
    assert moves[0] == there
