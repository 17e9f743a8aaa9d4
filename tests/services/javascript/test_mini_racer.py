from __future__ import annotations

import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import chain, repeat

import pytest

from vgd_kernel.model.errors import ExpressionError, NodeTimeoutError, PlatformError
from vgd_kernel.model.services import JavaScript, JavaScriptFactory
from vgd_kernel.services.javascript import MiniRacerFactory, mini_racer
from vgd_kernel.services.javascript.direct import DirectV8
from vgd_kernel.services.javascript.native import native

pytestmark = pytest.mark.exhaustive

WAYS = ("direct", "posted")


def choose(way: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Have isolates called on the caller's thread, or on mini-racer's own."""
    if way == "posted":
        monkeypatch.setattr(mini_racer, "native", lambda: None)
    elif native() is None:
        pytest.skip("V8 cannot be called directly on this system")


@pytest.fixture(params=WAYS)
def way(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    choose(request.param, monkeypatch)
    return str(request.param)


@pytest.fixture
def isolate(way: str) -> Iterator[JavaScript]:
    made = MiniRacerFactory().isolate("flow")
    yield made
    made.close()


def test_the_parts_keep_their_protocols(isolate: JavaScript) -> None:
    assert isinstance(isolate, JavaScript)
    assert isinstance(MiniRacerFactory(), JavaScriptFactory)


def test_the_entry_gets_a_text_and_gives_one(isolate: JavaScript) -> None:
    isolate.evaluate("__host.enter = text => text + '!'; 0")
    assert isolate.enter("é".encode()) == "é!".encode()
    assert isolate.evaluate("undefined") is None


@pytest.mark.parametrize(
    ("source", "text"),
    [("\nlet a = = 1", "line 2: SyntaxError"), ("throw new TypeError('no')", "TypeError: no")],
)
def test_an_error_names_line_and_text(isolate: JavaScript, source: str, text: str) -> None:
    with pytest.raises(ExpressionError, match=text):
        isolate.evaluate(source)


def test_a_loop_is_ended_and_the_isolate_goes_on(isolate: JavaScript) -> None:
    with pytest.raises(NodeTimeoutError, match=r"longer than 0\.1 s"):
        isolate.evaluate("while (true) {}", timeout_s=0.1)
    assert isolate.evaluate("1 + 1") == 2


@pytest.mark.usefixtures("way")
def test_one_key_is_one_isolate_until_the_last_hold_is_closed() -> None:
    factory = MiniRacerFactory()
    first, second, other = (factory.isolate(key) for key in ("a", "a", "b"))
    first.evaluate("globalThis.x = 1")
    first.close()
    assert second.evaluate("x") == 1
    assert other.evaluate("typeof x") == "undefined"
    second.close()
    again = factory.isolate("a")
    assert again.evaluate("typeof x") == "undefined"
    with pytest.raises(PlatformError, match="closed"):
        second.evaluate("1")
    again.close()
    other.close()


def test_the_world_is_out_of_reach(isolate: JavaScript) -> None:
    names = ("require", "process", "fetch", "XMLHttpRequest", "Deno")
    assert [isolate.evaluate(f"typeof {name}") for name in names] == ["undefined"] * len(names)


def test_what_promises_came_to_is_there_after_settling(isolate: JavaScript) -> None:
    isolate.evaluate(
        "let got = ''; __host.settle = () => got;"
        "__host.enter = text => {"
        "  Promise.resolve(String(text)).then(v => { got = v; }); return ''; }"
    )
    assert isolate.enter(b"later", settle=True) == b"later"


@pytest.mark.parametrize("code", ["while (true) {}", "/(a+)+b/.test('a'.repeat(40))"])
def test_an_entry_that_does_not_return_is_ended(isolate: JavaScript, code: str) -> None:
    isolate.evaluate(f"__host.enter = text => {{ if (text == 'x') {{ {code} }} return 'good'; }}")
    with pytest.raises(NodeTimeoutError, match=r"longer than 0\.1 s"):
        isolate.enter(b"x", timeout_s=0.1)
    assert isolate.enter(b"y") == b"good"


def cancel_in_a_promise(isolate: JavaScript, code: str) -> None:
    isolate.answer(lambda asked: isolate._v8().cancel() or asked)
    isolate.evaluate(f"(async () => {{ await 0; __host.ask(''); {code} }})()", timeout_s=90)


def test_a_loop_that_awaits_is_ended(isolate: JavaScript, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("vgd_kernel.services.javascript.portable_isolate._GRACE_POLLS", 1200)
    with pytest.raises(NodeTimeoutError, match="longer than"):
        cancel_in_a_promise(isolate, "while (true) await 0;")
    assert isolate.evaluate("1 + 1") == 2


def test_a_loop_in_a_promise_gives_up_the_isolate_and_the_next_is_good(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    choose("posted", monkeypatch)
    monkeypatch.setattr("vgd_kernel.services.javascript.portable_isolate._GRACE_POLLS", 2)
    factory = MiniRacerFactory()
    isolate = factory.isolate("key")
    with pytest.raises(NodeTimeoutError):
        cancel_in_a_promise(isolate, "while (true) {}")
    with pytest.raises(PlatformError, match="restart the flow"):
        isolate.evaluate("1")
    isolate.close()
    again = factory.isolate("key")
    assert again.evaluate("1 + 1") == 2
    again.close()


@pytest.mark.usefixtures("way")
def test_a_memory_bomb_is_ended_and_the_isolate_goes_on() -> None:
    with closing(MiniRacerFactory(32 << 20).isolate("key")) as isolate:
        with pytest.raises(NodeTimeoutError, match="32 MiB"):
            isolate.evaluate("const a = []; for (;;) a.push(Array(1000).fill({}))", timeout_s=60)
        assert isolate.evaluate("1 + 1") == 2


@pytest.mark.parametrize(
    "code", ["while (true) {}", "(function again() { Promise.resolve().then(again); })()"]
)
def test_a_loop_in_a_promise_is_ended_where_v8_is_called_directly(
    monkeypatch: pytest.MonkeyPatch, code: str
) -> None:
    choose("direct", monkeypatch)
    isolate = MiniRacerFactory().isolate("key")
    source = "__host.enter = text => { if (text == 'x') Promise.resolve().then(() => { CODE });"
    isolate.evaluate(source.replace("CODE", code) + " return 'good'; }")
    for settle in (True, False):
        with pytest.raises(NodeTimeoutError, match=r"longer than 0\.1 s"):
            isolate.enter(b"x", timeout_s=0.1, settle=settle)
        assert isolate.enter(b"y") == b"good"
    isolate.close()


def test_any_thread_may_enter_and_recurse(isolate: JavaScript) -> None:
    source = (
        "(() => { let n = 0; const down = () => { n += 1; down(); };"
        "try { down(); } catch (error) { return error.name + (n > 5000); } })()"
    )
    isolate.evaluate("1")
    for _ in range(2):
        with ThreadPoolExecutor(1) as pool:
            assert pool.submit(isolate.evaluate, source).result() == "RangeErrortrue"
    assert isolate.evaluate(source) == "RangeErrortrue"


def test_what_nobody_caught_is_not_printed(
    isolate: JavaScript, capfd: pytest.CaptureFixture[str]
) -> None:
    isolate.evaluate("__host.enter = () => { throw new Error('no') }")
    with pytest.raises(PlatformError, match="without a result"):
        isolate.enter(b"")
    assert capfd.readouterr().out == ""


@pytest.mark.parametrize("misses_the_first_cancel", [False, True])
def test_closing_ends_what_runs_in_another_thread(
    monkeypatch: pytest.MonkeyPatch, misses_the_first_cancel: bool
) -> None:
    choose("direct", monkeypatch)
    if misses_the_first_cancel:  # as a call does that is just beginning
        cancels = chain([lambda v8: None], repeat(DirectV8.cancel))
        monkeypatch.setattr(DirectV8, "cancel", lambda v8: next(cancels)(v8))
    isolate = MiniRacerFactory().isolate("key")
    entered = threading.Event()
    isolate.answer(lambda asked: entered.set() or asked)
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(isolate.evaluate, "__host.ask(''); while (true) {}", timeout_s=90)
        assert entered.wait(60)
        isolate.close()
        assert isinstance(done.exception(10), (NodeTimeoutError, PlatformError))


@pytest.mark.parametrize("text", ["", "a", "é\xff", "漢字", "😀" * 1000, "x" * 3_000_000])
def test_texts_cross_unharmed(isolate: JavaScript, text: str) -> None:
    isolate.evaluate("__host.enter = text => String(text)")
    assert isolate.enter(text.encode()).decode() == text


@pytest.mark.exhaustive
def test_many_calls_leave_nothing_behind(isolate: JavaScript) -> None:
    isolate.evaluate("__host.enter = text => text + text")
    text = b"x" * 1_000_000
    assert all(len(isolate.enter(text)) == 2_000_000 for _ in range(300))  # 900 MB altogether


@pytest.mark.parametrize("repeats", [0, 1, 2048, 100_000])
def test_scripts_ask_in_the_middle_of_a_call(isolate: JavaScript, repeats: int) -> None:
    threads = set()
    isolate.answer(lambda asked: threads.add(threading.get_ident()) or asked * 2)
    source = f"__host.ask('ä😀x'.repeat({repeats})) + __host.ask('b' + '😀'.repeat(5000))"
    assert isolate.evaluate(source) == "ä😀x" * repeats * 2 + ("b" + "😀" * 5000) * 2
    assert threads == {threading.get_ident()}
    assert isolate.evaluate("const t = __host.clock(); __host.clock() >= t && t > 0") is True


def test_a_realm_has_globals_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    choose("direct", monkeypatch)
    isolate = MiniRacerFactory().isolate("key")
    isolate.evaluate(
        "globalThis.inside = __host.realm(); inside('x = 1; Array.prototype.y = 2'); 0"
    )
    assert isolate.evaluate("[typeof x, typeof [].y, inside('x + [].y')]") == [
        "undefined",
        "undefined",
        3,
    ]
    assert isolate.evaluate("inside('[]') instanceof Array") is False
    assert isolate.evaluate("typeof inside('this').__host") == "undefined"
    isolate.close()


def test_an_interrupt_ends_the_call_and_not_the_isolate(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(asked: bytes) -> bytes:
        raise KeyboardInterrupt

    choose("posted", monkeypatch)
    with closing(MiniRacerFactory().isolate("key")) as isolate:
        isolate.answer(interrupt)
        with pytest.raises(KeyboardInterrupt):
            isolate.evaluate("for (;;) __host.ask('')")
        assert isolate.evaluate("1 + 1") == 2


@pytest.mark.integration
def test_recursion_is_an_error_on_the_small_thread_stacks_of_macos() -> None:
    code = (
        "from vgd_kernel.services.javascript.portable_isolate import PostedV8;"
        "v8 = PostedV8(2**26);"
        "print(v8.evaluate(b'(function f() { __host.clock(); f(); })()', 60)); v8.close()"
    )
    command = ["sh", "-c", 'ulimit -s 512; exec "$@"', "sh", sys.executable, "-c", code]
    assert b"RangeError" in subprocess.check_output(command)
