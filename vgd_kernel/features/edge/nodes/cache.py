"""The cache node: stores the results of slow nodes on disk."""

import math
from collections.abc import Mapping
from functools import partial
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.features.edge.model import EdgeFiles
from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Emitted,
    Message,
    Node,
    NodeSpec,
    Receive,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.nodes.storage._files import located
from vgd_kernel.nodes.storage._threaded_file import ThreadedFile
from vgd_kernel.toolkit.js.values import to_json_text, truthy
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.stable_ids import stable_id
from vgd_kernel.toolkit.security.guard import Reach
from vgd_kernel.toolkit.values.typed_inputs import compile_input


class Cache(Node):
    """Caches results on disk, so that a slow step runs only once per key.

    Wire the second output to the slow nodes, and the last of these back to the cache.

    **Input**: a message with a key, `msg.topic` by default. `msg.remove` deletes its key, and
    `msg.reset` clears the cache.

    **Output 1**: the message with the result in `payload`; `msg.cache` has the `key`, whether it
    was a `hit`, and the `age` of the result in seconds.

    **Output 2**: the message, on a cache miss. When it comes back, its `payload` is cached and it
    is sent to output 1. A response with an HTTP status of 400 or higher is not cached.

    Entries survive restarts. When the cache is full, the least recently used ones are evicted
    first. Caches that use the same file share their entries.
    """

    spec = NodeSpec(
        type="cache",
        category="storage",
        color="#DEB887",
        icon="history",
        reaches="files",
        guarded=True,
        reaches_if="file",
        outputs=2,
        output_labels=("answer", "cache miss: look it up and wire back"),
        tags=("ttl", "lru", "memoize", "remember", "edge", "disk"),
        form={
            "key": hint(),
            "ttl_s": hint(),
            "count": hint(half=True),
            "size_mib": hint(half=True),
        },
        browse={"file": Browse("new")},
    )

    key: Text = typed_field("topic", title="Key", type_field="key_type", types=("msg", "jsonata"))
    key_type: Literal["msg", "jsonata"] = hidden_field("msg")
    ttl_s: float = Field(
        default=3600, ge=0, title="Time to live (s)", description="0 never expires."
    )
    count: int = Field(default=10_000, ge=1, le=10**9, title="Max entries")
    size_mib: float = Field(default=64, gt=0, le=1 << 20, title="Size (MiB)")
    file: Text = text_field("", title="File", description="Defaults to a file in the state folder.")

    def reach(self) -> Reach:
        return Reach(write=[self.file] if self.file else [])

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message opens the file."""
        files = ctx.service(EdgeFiles)  # type: ignore[type-abstract]  # a protocol
        read_key = compile_input(self.key, self.key_type, ctx)
        place = (platform(ctx).run_name, stable_id(ctx), located(ctx, "append")(self.file))
        size_bytes = int(self.size_mib * 2**20)
        file = ThreadedFile(
            ctx, partial(files.open_cache, *place, count=self.count, size_bytes=size_bytes)
        )

        async def work(msg: Message) -> Emitted:
            now_s, lookup = ctx.time(), msg.get("cache")
            if isinstance(lookup, Mapping) and lookup.get("node") == ctx.id:
                key = str(lookup.get("key"))
                # restore the pending lookup of an upstream cache
                msg["cache"] = lookup.get("outer") or {"key": key, "hit": False, "age": 0}
                if not _is_failure(msg.get("statusCode")):
                    data = files.pack({"payload": msg.get("payload")})
                    await file.do(lambda cache: cache.set(key, data, now_s))
                return msg
            if truthy(msg.get("reset")):
                await file.do(lambda cache: cache.remove(None))
                return None
            key = self._text(read_key(msg))
            if truthy(msg.get("remove")):
                await file.do(lambda cache: cache.remove(key))
                return None
            outer = lookup if isinstance(lookup, Mapping) and "node" in lookup else None
            since_s, until_s = (now_s - self.ttl_s, now_s) if self.ttl_s else (-math.inf, math.inf)
            entry = await file.do(lambda cache: cache.get(key, since_s=since_s, now_s=until_s))
            platform(ctx).count({"misses" if entry is None else "hits": 1})
            if entry is None:
                msg["cache"] = {"key": key, "node": ctx.id} | ({"outer": outer} if outer else {})
                return [None, msg]
            msg["payload"] = files.unpack(entry[1])["payload"]
            msg["cache"] = outer or {"key": key, "hit": True, "age": max(now_s - entry[0], 0)}
            return msg

        return ctx.parallel(work, at_once=16)

    def _text(self, key: Any) -> str:
        if key is UNDEFINED or key is None:
            raise MessageError(
                f"The key {self.key} is missing. Set it to a string, number or object before the "
                "cache, or choose another key."
            )
        return key if isinstance(key, str) else to_json_text(key)


def _is_failure(status: Any) -> bool:
    """Return whether an *http request* failed. Without a response, its status is a string."""
    return isinstance(status, str) or (isinstance(status, int) and status >= 400)
