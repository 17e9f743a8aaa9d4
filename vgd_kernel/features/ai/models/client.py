"""The client of a chat model node: cache, budget, concurrency limit, retries and fallback."""

import asyncio
import copy
import hashlib
import json
import threading
from collections import OrderedDict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from importlib import import_module
from typing import Any, cast
from urllib.parse import urlsplit

from vgd_kernel.engine.delivery.lineage import handling
from vgd_kernel.features.ai.chat_models import (
    UNUSABLE,
    BudgetError,
    ModelError,
    ModelSettings,
    Reply,
    Turn,
    Usage,
    model_client,
)
from vgd_kernel.features.ai.models import failures
from vgd_kernel.features.ai.models.api_choice import ApiChoice
from vgd_kernel.features.ai.models.connections import Connection, Functions
from vgd_kernel.features.ai.models.message_conversion import EARLIER_TEXT, outgoing
from vgd_kernel.features.ai.models.parameters import Parameters
from vgd_kernel.features.ai.models.providers import is_compatible
from vgd_kernel.features.ai.models.spending import (
    check_budgets,
    cost_of,
    is_free,
    need_price,
    record_usage,
    spending,
    warn_of_estimate,
)
from vgd_kernel.features.ai.models.streaming import Request
from vgd_kernel.features.ai.models.tool_usage import count_for_caller
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.json_schema import schema_validator
from vgd_kernel.toolkit.llm.tools import Tool
from vgd_kernel.toolkit.python.libraries import import_failure, prepare_for_openai
from vgd_kernel.toolkit.runtime.circuits import Attempt, CircuitOpenError, Circuits
from vgd_kernel.toolkit.security.guard import guard_of
from vgd_kernel.toolkit.security.redaction import redact

PROBE_TOKENS = 16
"""The lowest limit that OpenAI's models accept."""

_PROBE = {
    "name": "probe",
    "description": "Repeats a word.",
    "parameters": {
        "type": "object",
        "properties": {"word": {"type": "string"}},
        "required": ["word"],
    },
}
_UNAVAILABLE = UNUSABLE | failures.TRANSIENT | {"timeout"}
"""Codes after which the fallback model is asked."""

_EXTRA_PROVIDERS = ("bedrock", "gemini", "openrouter")
_HARMLESS = frozenset({"max_tokens", "encrypted_reasoning"})
"""Rejections that need no warning: the limit is only renamed, and the model does not reason."""


MAX_ANSWERS = 2_000
"""The size of the process-wide LRU cache of model responses: a few megabytes."""


def cache_key(*request: Any) -> str:
    """Return a digest of everything that determines a response."""
    return hashlib.sha256(json.dumps(request, sort_keys=True, default=repr).encode()).hexdigest()


class AnswerCache:
    """Replies by `cache_key`. Runs on different threads may share it."""

    def __init__(self) -> None:
        self._replies: OrderedDict[str, tuple[float, Reply]] = OrderedDict()
        self._lock = threading.Lock()

    def get(self, key: str, since: float) -> Reply | None:
        """Return the reply that was stored at or after a time, in seconds of the epoch."""
        with self._lock:
            stored_at, reply = self._replies.get(key, (0.0, None))
            if reply is None or stored_at < since:
                return None
            self._replies.move_to_end(key)
        return copy.deepcopy(reply)

    def put(self, key: str, reply: Reply, now: float) -> None:
        with self._lock:
            self._replies[key] = now, copy.deepcopy(reply)
            self._replies.move_to_end(key)
            if len(self._replies) > MAX_ANSWERS:
                self._replies.popitem(last=False)


class Client:
    """Implements `vgd_kernel.features.ai.chat_models.ModelClient`."""

    def __init__(
        self,
        ctx: Context,
        settings: ModelSettings,
        cache: AnswerCache,
        models: Collection[ModelSettings],
    ) -> None:
        """Start loading the provider's libraries in a thread.

        ``settings`` must be completed, and ``models`` is a live view of all chat models in the run.
        """
        self._guard = guard_of(ctx.service)
        self.at_once = settings.at_once
        self._ctx = ctx
        self.settings = settings
        self._cache = cache
        self._models = models
        self._places = ctx.places(settings.at_once)
        self._total = Usage()
        self._circuits = Circuits(ctx)
        self._target = (
            redact(urlsplit(settings.url or "").netloc.rpartition("@")[2]) or settings.provider
        )
        self._omitted: set[str] = set()
        self._probing = asyncio.Lock()
        self._sees_tools = False
        self._probe_tokens = 0
        self._loading = asyncio.get_running_loop().run_in_executor(None, self._load)
        ctx.spawn(self._check_loading())
        ctx.on_close(self._close)
        ctx.offer("usage", self._report, reads=True)

    async def ask(
        self,
        ctx: Context,
        turns: Sequence[Turn],
        *,
        on_text: Callable[[str], None] | None = None,
        tools: Sequence[Tool] = (),
        schema: Mapping[str, Any] | None = None,
        overrides: Mapping[str, Any] | None = None,
        in_bulk: bool = False,
    ) -> Reply:
        """Return the next turn, from this model or else from its fallback."""
        began, is_heard = ctx.now(), False
        errors: list[str] = []

        def forward_text(text: str) -> None:
            nonlocal is_heard
            is_heard = True
            if on_text is not None:
                on_text(text)

        client, tried = self, [self._ctx.id]
        while True:
            settings = client.settings
            name = settings.model or settings.url
            try:
                if errors and tools:
                    await client.need_tools()
                reply = await client._answer(
                    ctx,
                    turns,
                    forward_text if on_text else None,
                    tools,
                    schema,
                    overrides or {},
                    in_bulk=in_bulk,
                )
                break
            except ModelError as error:
                errors.append(
                    f'The fallback "{name}" also failed: {error}' if errors else str(error)
                )
                if is_heard or error.code not in _UNAVAILABLE or settings.fallback in ("", *tried):
                    raise ModelError(
                        " ".join(errors),
                        code=error.code,
                        is_heard=is_heard,
                        status=error.status,
                        is_lasting=error.is_lasting,
                    ) from None
                ctx.log(f"Asking the fallback model. {error}", level="warn")
            tried.append(settings.fallback)
            client = cast("Client", model_client(ctx, settings.fallback))
        usage = replace(reply.usage, seconds=ctx.now() - began)
        return replace(reply, usage=usage, fallback=name if errors else "")

    async def _answer(
        self,
        ctx: Context,
        turns: Sequence[Turn],
        on_text: Callable[[str], None] | None,
        tools: Sequence[Tool],
        schema: Mapping[str, Any] | None,
        overrides: Mapping[str, Any],
        *,
        in_bulk: bool,
    ) -> Reply:
        """Return this model's next turn, from the cache if it is there."""
        settings = self.settings
        if settings.provider == "other" and (names := sorted(overrides.keys() - {"stop"})):
            text = f"The provider other cannot set {names[0]} for one request. Remove it."
            raise ModelError(text, code="refused")
        parameters = Parameters.of(settings, schema).overridden(overrides)
        functions = [
            {
                "name": tool.name,
                "description": tool.description,
                "parameters": {"type": "object", "properties": {}, **tool.schema},
            }
            for tool in tools
        ]
        key = ""
        if settings.cache_s:
            model = (settings.provider, settings.url, settings.model, settings.num_ctx)
            account = (settings.key, settings.headers, settings.aws_key_id, settings.aws_secret)
            key = cache_key(model, account, parameters, turns, functions)
            if reply := self._cache.get(key, ctx.time() - settings.cache_s):
                self._record_usage(ctx, Usage(cached=1))
                if on_text is not None and reply.text:
                    on_text(reply.text)
                return replace(reply, usage=Usage(cached=1))
        reply, request = await self._request(
            ctx, turns, functions, parameters, on_text, in_bulk=in_bulk
        )
        if reply.usage.is_estimate:
            warn_of_estimate(self._ctx)
        schemas = {tool.name: tool.schema for tool in tools}
        for call in reply.turn.get("tool_calls", ()):
            if call["name"] in schemas:
                call["args"] = schema_validator(schemas[call["name"]]).without_nulls(call["args"])
        if request.uses_earlier_text:
            ctx.log(EARLIER_TEXT, level="warn")
        elif request.is_prompt_cut(turns):
            ctx.log(
                "Ollama cut earlier turns from the prompt. Increase the context size (num_ctx).",
                level="warn",
            )
        elif key and request.endings and _is_cacheable(reply, schema):
            self._cache.put(key, reply, ctx.time())
        return reply

    async def need_tools(self) -> None:
        """Check that the model receives tool definitions. A rejected probe is inconclusive."""
        async with self._probing:
            if self._sees_tools:
                return
            try:
                if await self._ignores_tools():
                    raise failures.ignores_tools(self.settings)
            except ModelError as error:
                if error.code in UNUSABLE and self.settings.fallback:
                    return
                if error.code in (*UNUSABLE, "no-tools"):
                    raise
            self._sees_tools = True

    async def _ignores_tools(self) -> bool:
        """Return whether the model never sees tools.

        A chat template without tool support drops them silently, and servers have no common way to
        show their template. All of them count tokens, however: if a tool does not lengthen the
        prompt, it is not in the prompt, unless the server's count is wrong.
        """
        if not is_compatible(self.settings):
            profile = (await asyncio.shield(self._loading)).model.profile or {}
            return profile.get("tool_calling") is False

        async def probe(text: str, functions: Functions, tokens: int = PROBE_TOKENS) -> int:
            """Return the prompt's tokens; 0 if they are unknown or the tool was called."""
            reply, _ = await self._request(
                self._ctx,
                [{"role": "user", "content": text}],
                functions,
                replace(Parameters.of(self.settings), max_tokens=tokens),
                # a server may close a connection just as the next probe reuses it
                retried=("cut",) if self.settings.fallback else ("cut", "unreachable"),
            )
            self._probe_tokens += reply.usage.input_tokens + reply.usage.output_tokens
            is_void = reply.usage.is_estimate or "tool_calls" in reply.turn
            return 0 if is_void else reply.usage.input_tokens

        plain = await probe("Hi", [])
        if not plain or await probe("Hi", [_PROBE]) != plain:
            return False
        return await probe('Call the tool probe with "Hi".', [_PROBE], 4 * PROBE_TOKENS) > plain

    async def _request(
        self,
        ctx: Context,
        turns: Sequence[Turn],
        functions: Functions,
        parameters: Parameters,
        on_text: Callable[[str], None] | None = None,
        retried: Collection[str] = failures.TRANSIENT,
        *,
        in_bulk: bool = False,
    ) -> tuple[Reply, Request]:
        """Send the request, retrying until it succeeds or fails permanently."""
        connection, settings = await asyncio.shield(self._loading), self.settings
        self._need_price()
        spent, attempt = Usage(), 0
        rejected: dict[str, str] = {}
        api = ApiChoice(settings)
        while True:
            async with self._places:
                self._check_budgets(ctx)
                sent = replace(parameters.without({*self._omitted, *rejected}), api=api.current())
                messages = outgoing(settings, turns, earlier_reasoning=bool(sent.earlier_reasoning))
                with self._circuit() as call:
                    request = Request(
                        settings, turns, functions, is_last=attempt >= settings.retries
                    )
                    began = ctx.now()
                    try:
                        if in_bulk:
                            chunks = connection.stream_in_bulk(messages, sent)
                        else:
                            chunks = connection.stream(messages, functions, sent)
                        reply = await request.read(chunks, on_text)
                        break
                    except Exception as error:  # noqa: BLE001 - each provider has its own classes
                        failure, detail = (
                            failures.explain(error, settings),
                            failures.detail(error, settings),
                        )
                        name = sent.rejected_by(detail) if failures.is_bad_request(error) else ""
                        call.is_alive = failure.code not in ("unreachable", "timeout", "server")
                        if not request.is_heard and api.switch(sent.api, error):
                            continue
                        if name and name not in rejected and not request.is_heard:
                            rejected[name] = detail
                        elif request.is_heard or failure.code not in retried:
                            raise failure from None
                        else:
                            self._places.pause(self._delay_s(ctx, error, attempt))
                            attempt += 1
                    finally:
                        usage = replace(request.usage(), seconds=ctx.now() - began)
                        self._record_usage(ctx, usage)
                        spent += usage
        api.remember()
        self._log_omitted(ctx, rejected)
        if not parameters.required:  # else they may only conflict with those of this message
            self._omitted.update(rejected)
        return replace(reply, usage=spent), request

    def _log_omitted(self, ctx: Context, rejected: Mapping[str, str]) -> None:
        """Log the parameters without which a request has succeeded, unless that is known."""
        for name in sorted(rejected.keys() - self._omitted - _HARMLESS):
            ctx.log(
                f'The model "{self.settings.model}" does not accept {name}, so it is omitted. '
                f"({rejected[name]:.300})",
                level="warn",
            )

    @contextmanager
    def _circuit(self) -> Iterator[Attempt]:
        try:
            with self._circuits.attempt(self._target) as attempt:
                yield attempt
        except CircuitOpenError as error:
            raise ModelError(str(error), code="unreachable") from None

    def _delay_s(self, ctx: Context, error: Exception, attempt: int) -> float:
        """Return how long all users of the provider wait before the next try.

        Raises:
            ModelError: There is no next try.
        """
        failure = failures.explain(error, self.settings)
        delay_s = failures.retry_after_s(error, ctx.time())
        if delay_s is None:
            delay_s = failures.back_off_s(attempt, ctx.random())
        elif delay_s > self.settings.timeout_s:
            raise failures.long_wait(error, delay_s, self.settings) from None
        if attempt >= self.settings.retries:
            tries = f" Failed after {attempt + 1} attempts." if attempt else ""
            raise ModelError(f"{failure}{tries}", code=failure.code) from None
        ctx.status("yellow", "ring", f"{failure.code}: retry in {delay_s:.1f} s")
        return delay_s

    def _check_budgets(self, ctx: Context) -> None:
        try:
            check_budgets(ctx, (model.budget for model in self._models))
        except BudgetError as error:
            ctx.status("red", "dot", "budget exceeded")
            if self._probe_tokens:
                note = f"Checking that the model supports tools used {self._probe_tokens:,} tokens"
                error.args = (f"{error} {note} at the last start, which are in no msg.usage.",)
            raise

    def _record_usage(self, ctx: Context, usage: Usage) -> None:
        self._total += usage
        record_usage(ctx, usage)
        if ctx is not self._ctx and (current := handling.get()):  # not for a probe
            count_for_caller(current[1], usage)

    def _report(self) -> dict[str, Any]:
        return {"model": self._total.to_json(), "flow": spending(self._ctx)}

    def _load(self) -> Connection:
        settings, provider = self.settings, self.settings.provider
        cost_of(settings, {"input_tokens": 1, "output_tokens": 1})  # loads the price list
        prepare_for_openai()
        if provider == "other":
            return Connection(settings, self._guard)
        api = provider if provider in ("anthropic", "ollama", *_EXTRA_PROVIDERS) else "openai"
        try:
            adapter: type[Connection] = import_module(f"{__package__}.adapters.{api}_api").Adapter
            return adapter(settings, self._guard)
        except ImportError as error:
            extra = "providers" if provider in _EXTRA_PROVIDERS else "ai"
            raise FlowError(import_failure(error, extra)) from None
        except Exception as error:  # noqa: BLE001 - each provider has its own classes
            detail = failures.detail(error, settings)
            raise FlowError(f'Cannot load the model "{settings.model}": {detail:.400}') from None

    async def _check_loading(self) -> None:
        """Fail at startup if no request could work, and warn if the cost budget has no effect."""
        if self.settings.budget.money and is_free(self.settings):
            self._ctx.log(
                f'The cost budget does not limit "{self.settings.model}", because a self-hosted '
                "model counts as free. Enter its prices, or set a token budget.",
                level="warn",
            )
        await asyncio.shield(self._loading)
        self._need_price()

    def _need_price(self) -> None:
        budgets = (model.budget for model in self._models)
        need_price(self.settings, budgets, "Enter the prices in the chat model (0 if it is free).")

    async def _close(self) -> None:
        if self._loading.cancel():  # nothing is open yet, and imports can outlast the time to stop
            return
        with suppress(FlowError):  # callers have already reported it
            await (await self._loading).resources.aclose()


def _is_cacheable(reply: Reply, schema: Mapping[str, Any] | None) -> bool:
    """Return whether a reply is usable; a cached failure would defeat every retry."""
    try:
        if schema is not None:
            schema_validator(schema).read(reply.text)
    except ValueError:
        return False
    is_empty = not reply.text and "tool_calls" not in reply.turn
    return not (reply.malformed or reply.is_truncated or is_empty)
