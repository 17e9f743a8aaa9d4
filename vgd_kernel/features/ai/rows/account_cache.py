"""Locates the account's answer cache from the settings, and clears it."""

from contextlib import closing
from pathlib import Path

from vgd_kernel.features.ai.rows.cache import CacheFile, DiskCache
from vgd_kernel.features.ai.settings import AnswerSettings
from vgd_kernel.settings import Settings, read_settings, secrets_folder


def cache_file(settings: Settings) -> CacheFile:
    path = secrets_folder(settings).parent / "answer-cache" / "answers.sqlite"
    return CacheFile(path, settings[AnswerSettings].answer_cache_mb * 1_000_000)


def clear_answer_cache() -> int:
    """Delete the cached answers of all model nodes that work row by row, and return their number.

    The next run of such a node asks its model about every row again.
    """
    with closing(DiskCache(cache_file(read_settings(Path.cwd())))) as cache:
        return cache.clear()
