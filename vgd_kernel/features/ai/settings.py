"""Settings of model nodes that work row by row."""

from pydantic import BaseModel, ConfigDict, Field


class AnswerSettings(BaseModel):
    """The disk cache of the answers that models have given for table rows."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    answer_cache_mb: int = Field(default=1_000, ge=1)
    """The size limit of the cache. Beyond it, the least recently used answers are deleted."""


TABLES = {"answers": AnswerSettings}
