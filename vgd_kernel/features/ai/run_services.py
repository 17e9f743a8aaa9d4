"""Registers the run services for language models (`ChatModels`) and graphs (`Graphs`)."""

from __future__ import annotations

from vgd_kernel.features.ai.chat_models import ChatModels
from vgd_kernel.features.ai.graph_model import Graphs
from vgd_kernel.features.ai.graphs import LangGraphs
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import Settings


def services(settings: Settings) -> dict[type, object]:
    return {Graphs: LangGraphs(), ChatModels: LazyProxy(_chat_models)}


def _chat_models() -> ChatModels:
    from vgd_kernel.features.ai.models.service import Models

    return Models()
