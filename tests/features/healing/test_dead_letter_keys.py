"""A dead letter is stored once, although a restarted replica may offer it again."""

from unittest.mock import Mock

from vgd_kernel.features.healing.dead_letters import DeadLetterQueues
from vgd_kernel.services.dead_letters import dead_letter


def test_a_letter_from_the_last_checkpoint_is_not_stored_again():
    rows = []
    queues = DeadLetterQueues(Mock(), Mock(add_messages=lambda _, new: rows.extend(new)), Mock())
    for keys in (["a", "b"], ["b", "c"], ["", ""], [""]):  # a leftover has no key
        letters = [dead_letter("n", "n", "bad", {"payload": key}) | {"key": key} for key in keys]
        queues._store("flow", "flow", letters)
    assert [row["msg"]["payload"] for row in rows] == ["a", "b", "c", "", "", ""]
