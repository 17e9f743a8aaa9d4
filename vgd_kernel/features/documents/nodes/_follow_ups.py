"""Detects follow-up questions and expands them with their conversation for retrieval."""

import re
from collections.abc import Sequence

from vgd_kernel.features.ai.chat_models import Turn
from vgd_kernel.features.documents.vectors.terms import STOP_WORDS, UNSPACED_RUN
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.sessions import Sessions, session_of
from vgd_kernel.toolkit.runtime.platform_context import observer_context

MAX_TOPIC_CHARS, MAX_ANSWER_CHARS = 300, 120
MAX_CONTENT_WORDS = 3
"""In a question with more content words, a pronoun usually refers to one of those."""

_PRONOUNS = """it its they them their he him his she her this that these those there one more else
er sie es ihn ihm ihr ihre sein seine dessen deren diese dieser dieses dafür davon damit dazu dort
il elle ils elles sa ses cela ça él ella ellos su sus eso esto suo sua ele ela dele dela isso
он она оно они его её ее их это"""
_REFERENCE = re.compile(
    rf"\b(?:{'|'.join(_PRONOUNS.split())})\b|[它他她这這其该該]|那[个個些]|[そこ][れの]|彼|그것|มัน|เขา|นั้น"
)
_CONTINUATION = re.compile(r"\W*(?:and|what about|how about|und|et|y|а)\s(.+)", re.I)
_COURTESY = re.compile(
    r"\b(?:thanks?|thx|ok|okay|great|good|nice|cool|perfect|yes|no|please|got|see|very|much|many|"
    r"lot|hi|hello|danke|vielen|dank|merci|gracias|grazie|obrigad[oa]|спасибо)\b|"
    r"谢谢|好的|ありがとう(?:ございます)?|감사합니다|ขอบคุณ(?:ครับ|ค่ะ)?"
)
_REWRITE = (
    "Rewrite the user's last question so that it can be understood without the conversation. Keep "
    "its language, names and codes. Do not answer it. Reply with the question only."
)


class Memory:
    """The earlier exchanges of a message: its ``history``, or else those of its ``session``."""

    def __init__(self, ctx: Context, max_exchanges: int) -> None:
        self._ctx = ctx
        self._is_on = max_exchanges > 0
        self._sessions = Sessions(ctx, max_exchanges)
        self._has_warned = False

    def _recall(self, msg: Message) -> tuple[str, list[list[Turn]]]:
        # the questions of a list are independent, and an agent writes complete ones
        if not self._is_on or "parts" in msg or self._is_tool_call(msg):
            return "", []
        try:
            if msg.get("history") is not None:
                return "", self._sessions.recall({"history": msg["history"]}).exchanges
            session = session_of(msg)
        except FlowError as error:  # a flow may use these properties for something else
            if not self._has_warned:
                self._ctx.log(f"The conversation is ignored: {error}", level="warn")
            self._has_warned = True
            return "", []
        return session, self._sessions.read(session).exchanges

    async def begin(self, msg: Message) -> tuple[str, list[list[Turn]]]:
        """Return the session to `add` to, if any, and its exchanges; ``msg.reset`` clears them."""
        session, exchanges = self._recall(msg)
        if msg.get("reset") is not True:
            return session, exchanges
        await self._sessions.forget(session)
        return session, []

    async def add(self, session: str, question: str, answer: str = "") -> None:
        pairs = (("user", question), ("assistant", answer))
        turns = [{"role": role, "content": text} for role, text in pairs if text]
        await self._sessions.add(session, turns, is_untrusted=True)

    def _is_tool_call(self, msg: Message) -> bool:
        match msg.get("_linkSource"):
            case [{"node": str(caller)}, *_]:
                return builtin_type(observer_context(self._ctx).configs().get(caller)) == "tool"
        return False


def refers_back(question: str) -> bool:
    """Return whether a question is short, has a pronoun, and names nothing itself.

    >>> refers_back("How much does it weigh?"), refers_back("What is the Finch, and is it quiet?")
    (True, False)
    """
    words = re.findall(r"\w+", UNSPACED_RUN.sub(" ", question))
    own = [word for word in words if word.lower() not in STOP_WORDS]
    own = [word for word in own if not _REFERENCE.fullmatch(word.lower())]
    unspaced = sum(map(len, UNSPACED_RUN.findall(question)))
    if not own and not unspaced:
        return True  # "Why?"
    pronoun = _REFERENCE.search(question.lower())
    if pronoun is None:
        return False
    names_subject = any(
        word[0].isupper() for word in question[: pronoun.start()].split()[1:] if word != "I"
    )
    size = sum(len(word) > 3 for word in own) + unspaced // 5
    return size <= MAX_CONTENT_WORDS and not names_subject


def continues(question: str) -> bool:
    """Return whether a question is a short addition to the one before, without a name of its own.

    >>> continues("And the warranty?"), continues("And the Finch?")
    (True, False)
    """
    rest = _CONTINUATION.fullmatch(question.strip())
    return rest is not None and rest[1].islower() and len(rest[1].split()) <= MAX_CONTENT_WORDS + 1


def _has_subject(question: str) -> bool:
    words = re.findall(r"\w+", _COURTESY.sub(" ", question.lower()))
    return not STOP_WORDS.issuperset(words) and not refers_back(question)


def with_topic(question: str, exchanges: Sequence[Sequence[Turn]]) -> str:
    """Return a question after the last one that named its subject, and the start of its answer."""
    topics = [each for each in exchanges if _has_subject(each[0]["content"])] or [exchanges[0]]
    topic = next((each for each in topics[::-1] if not continues(each[0]["content"])), topics[-1])
    if topic is not topics[-1] and not continues(question):  # "And parking?" may be a new subject
        question = f"{topics[-1][0]['content']} {question}"
    answer = topic[-1]["content"].partition("\n\n")[0] if len(topic) > 1 else ""
    answer = without_citations(answer).lstrip("> ")[:MAX_ANSWER_CHARS]
    return " ".join(filter(None, (topic[0]["content"][:MAX_TOPIC_CHARS], answer, question)))


def without_citations(answer: str) -> str:
    """Return an earlier answer without its markers, whose numbers now mean other sources."""
    return re.sub(r" ?(?<![A-Za-z_])\[\d{1,4}(?:, ?\d{1,4})*\]", "", answer)


def rewrite_prompt(question: str, exchanges: Sequence[Sequence[Turn]]) -> list[Turn]:
    """Return the turns that ask a model for a standalone question."""
    lines = [f"{turn['role']}: {turn['content'][:500]}" for each in exchanges[-6:] for turn in each]
    return [
        {"role": "system", "content": _REWRITE},
        {"role": "user", "content": "\n".join([*lines, "", f"Last question: {question}"])},
    ]
