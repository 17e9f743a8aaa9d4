"""Registers the run services for language models, their cached answers, and graphs."""

from vgd_kernel.features.ai.chat_models import ChatModels
from vgd_kernel.features.ai.graph_model import Graphs, GraphSettings
from vgd_kernel.features.ai.rows.account_cache import cache_file
from vgd_kernel.features.ai.rows.cache import CacheFile
from vgd_kernel.model.context import Context
from vgd_kernel.model.node import Receive
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import Settings


class LangGraphs:
    """Implements `vgd_kernel.features.ai.graph_model.Graphs`."""

    def open(self, ctx: Context, settings: GraphSettings) -> Receive:
        from vgd_kernel.features.ai.graphs.history import ThreadHistory
        from vgd_kernel.features.ai.graphs.threads import ThreadRunner

        threads = ThreadRunner(ctx, settings)
        history = ThreadHistory(threads)
        ctx.offer("has", history.has, reads=True)
        ctx.offer("threads", history.threads, reads=True)
        ctx.offer("history", history.checkpoints, reads=True)
        ctx.offer("state", history.state, reads=True)
        ctx.offer("retry", threads.retry)
        ctx.offer("go_on", threads.go_on)
        ctx.offer("forget", threads.forget)
        return ctx.parallel(threads.begin, at_once=settings.at_once, in_order=False)


def services(settings: Settings) -> dict[type, object]:
    return {
        Graphs: LangGraphs(),
        ChatModels: LazyProxy(_chat_models),
        CacheFile: cache_file(settings),
    }


def _chat_models() -> ChatModels:
    from vgd_kernel.features.ai.models.service import Models

    return Models()
