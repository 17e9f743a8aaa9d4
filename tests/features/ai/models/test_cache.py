"""The cache of answers."""

from __future__ import annotations

from vgd_kernel.features.ai.chat_models import Reply, Usage
from vgd_kernel.features.ai.models.client import MAX_ANSWERS, AnswerCache

REPLY = Reply("Oslo", {"role": "assistant", "content": "Oslo"}, Usage())


def test_an_answer_expires_and_the_least_used_one_makes_room():
    cache = AnswerCache()
    for number in range(MAX_ANSWERS):
        cache.put(str(number), REPLY, now=10)
    assert cache.get("0", since=11) is None
    assert cache.get("0", since=10) == REPLY
    cache.put("one more", REPLY, now=10)
    assert [cache.get(key, since=0) for key in ("0", "1")] == [REPLY, None]
