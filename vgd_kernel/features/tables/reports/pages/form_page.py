"""Serves a form to its visitors: takes submissions within limits, and returns their results.

After ``{"form": …}``, the browser may send:

- ``{"submit": {NAME: TEXT}, "sizes": {NAME: BYTES}}``, where the text of an upload is its file
  name. Several files have a list of names and a list of sizes. Each ``{"upload": NAME, "index": …,
  "offset": …}`` in return asks for the next chunk of a file. Then come ``{"token": …}`` and the
  submission's views, or ``{"refused": …}``.
- ``{"resume": TOKEN}``, to follow its submission again.
- ``{"download": NAME}``, which is answered with chunks and ``{"downloaded": NAME}``.
"""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from pathlib import PureWindowsPath
from typing import Any

from vgd_kernel.features.tables.reports.layout import markdown
from vgd_kernel.features.tables.reports.pages.app import Visitor
from vgd_kernel.features.tables.reports.pages.fields import EntryError, FormField, Upload
from vgd_kernel.features.tables.reports.pages.submission import Submission
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.http import RateLimiter

MAX_UNFINISHED = 10
"""The submissions that upload, wait or run at a time. Each may hold its uploads in memory."""

MAX_RESULTS = 100
RESULT_S = 3600.0
"""Results are deleted after this time, or when there are `MAX_RESULTS` newer ones."""

UNPACKED_FACTOR = 10
"""A table may unpack to this many times the upload limit, which ordinary workbooks stay below."""

UPLOAD_S = 600.0
CHUNK_BYTES = 256 * 1024
CHUNK_S = 60.0
"""The time for one chunk of an upload, so that stalled visitors do not keep others out."""

_CHECK_FIELDS = "Check the marked fields."
_EXPIRED = (
    "This submission is no longer available, because it has expired or the flow has restarted."
)


class SubmissionError(FlowError):
    """A submission was refused or has failed. The message is written for its visitor."""

    def __init__(self, text: str, field_errors: dict[str, str] | None = None) -> None:
        super().__init__(text)
        self.field_errors = field_errors or {}


class FormPage:
    """A form and its recent submissions. Pass `serve` to a `PageApp`."""

    def __init__(
        self,
        title: str,
        text: str,
        fields: Sequence[FormField],
        *,
        run: Callable[[Submission], Awaitable[None]],
        spawn: Callable[[Coroutine[Any, Any, None]], object],
        max_upload_mb: float = 20,
        per_minute: int = 30,
    ) -> None:
        """Describe the form.

        Args:
            text: The introduction, in Markdown.
            run: Processes a submission. Visitors see the message of a `SubmissionError` only.
            spawn: Starts a task that outlasts the visitor's connection, and reports its errors.
            max_upload_mb: The limit for all files of a submission together.
            per_minute: The limit of submissions from each client address.
        """
        self._fields = {field.name: field for field in fields}
        self._run, self._spawn = run, spawn
        self._max_upload_mb = max_upload_mb
        self._max_unpacked_bytes = math.ceil(max_upload_mb * 1_000_000 * UNPACKED_FACTOR)
        self._rate = RateLimiter(per_minute, strict=True)
        self._unfinished = 0
        self._submissions: dict[str, Submission] = {}
        self._expiries: dict[str, asyncio.TimerHandle] = {}
        self._description = {
            "title": title,
            "introduction": markdown(text),
            "fields": [field.to_json() for field in fields],
            "maxUploadMb": max_upload_mb,
        }

    def close(self) -> None:
        """Delete all results."""
        for token in list(self._submissions):
            self._forget(token)

    async def serve(self, visitor: Visitor) -> None:
        """Answer a visitor until they leave. They reach only the submission that they follow."""
        await visitor.send({"form": self._description})
        submission: Submission | None = None
        following: asyncio.Task[None] | None = None
        async with asyncio.TaskGroup() as tasks:
            while True:
                frame = await visitor.receive()
                try:
                    match frame:
                        case {"download": str(name)}:
                            await _send_download(visitor, submission, name)
                            continue
                        case {"submit": dict(texts), "sizes": dict(sizes)}:
                            submission = await self._accept(visitor, texts, sizes)
                        case {"resume": str(token)} if token in self._submissions:
                            submission = self._submissions[token]
                        case {"resume": _}:
                            raise SubmissionError(_EXPIRED)
                        case _:
                            raise ConnectionAbortedError("the frame is not a request")
                except SubmissionError as error:
                    await visitor.send({"refused": str(error), "errors": error.field_errors})
                    continue
                if following is not None:
                    following.cancel()
                await visitor.send({"token": submission.token})
                following = tasks.create_task(submission.broadcast.follow(visitor))

    async def _accept(
        self, visitor: Visitor, texts: Mapping[str, Any], sizes: Mapping[str, Any]
    ) -> Submission:
        values = self._parse(texts)
        uploaded = [
            name for name, field in self._fields.items() if field.is_upload and values[name]
        ]
        file_sizes = {name: _as_list(sizes.get(name)) for name in uploaded}
        if any(len(file_sizes[name]) != len(values[name]) for name in uploaded):
            raise ConnectionAbortedError("a file has no size")
        self._check_limits(visitor, [size for each in file_sizes.values() for size in each])
        uploads = {}
        self._unfinished += 1
        try:
            async with asyncio.timeout(UPLOAD_S):
                for name in uploaded:
                    uploads[name] = await _receive_files(
                        visitor, name, values[name], file_sizes[name]
                    )
            submission = Submission(values, self._max_unpacked_bytes)
        except BaseException:
            self._unfinished -= 1
            raise
        submission.entries = [
            f"{self._fields[name].to_json()['label']}: {_entry_text(value)}"
            for name, value in values.items()
            if value is not None
        ]
        self._submissions[submission.token] = submission
        self._spawn(self._process(submission, uploads))
        return submission

    def _parse(self, texts: Mapping[str, Any]) -> dict[str, Any]:
        values: dict[str, Any] = {}
        errors = {}
        for name, field in self._fields.items():
            try:
                entry = texts.get(name, "")
                if field.is_upload:
                    values[name] = field.parse_file_names(_as_list(entry))
                else:
                    values[name] = field.parse(str(entry))
            except EntryError as error:
                errors[name] = str(error)
        if errors:
            raise SubmissionError(_CHECK_FIELDS, errors)
        return values

    def _check_limits(self, visitor: Visitor, sizes: Sequence[Any]) -> None:
        if not all(isinstance(size, int) and size >= 0 for size in sizes):
            raise ConnectionAbortedError("a file has no size")
        if sum(sizes) > self._max_upload_mb * 1_000_000:
            raise SubmissionError(f"The upload exceeds the limit of {self._max_upload_mb:g} MB.")
        now_s = time.monotonic()
        if self._unfinished >= MAX_UNFINISHED or self._rate.wait_s(visitor.address, now_s):
            raise SubmissionError("There are too many submissions. Try again in a minute.")
        self._rate.count(visitor.address, now_s)

    async def _process(self, submission: Submission, uploads: Mapping[str, list[Upload]]) -> None:
        try:
            for name, files in uploads.items():
                await self._read(submission, name, files)
            await self._run(submission)
            submission.show_results()
        except SubmissionError as error:
            submission.show_failure(str(error), error.field_errors)
        except Exception:
            submission.show_failure("The submission could not be processed.")
            raise
        finally:
            self._unfinished -= 1
            submission.values = {}  # only the results are retained
            self._expire_later(submission.token)

    async def _read(self, submission: Submission, name: str, files: list[Upload]) -> None:
        field, max_bytes = self._fields[name], self._max_unpacked_bytes
        try:
            if field.takes_several_files:
                value, warnings = await asyncio.to_thread(field.read_several, files, max_bytes)
                submission.file_names[name] = [file.name for file in files]
            else:
                value, warnings = await asyncio.to_thread(field.read, files[0], max_bytes)
                submission.file_names[name] = files[0].name
        except EntryError as error:
            raise SubmissionError(_CHECK_FIELDS, {name: str(error)}) from None
        submission.values[name] = value
        submission.warnings += warnings

    def _expire_later(self, token: str) -> None:
        self._expiries[token] = asyncio.get_running_loop().call_later(RESULT_S, self._forget, token)
        if len(self._expiries) > MAX_RESULTS:
            self._forget(next(iter(self._expiries)))

    def _forget(self, token: str) -> None:
        if timer := self._expiries.pop(token, None):
            timer.cancel()
        if submission := self._submissions.pop(token, None):
            submission.discard()


def _as_list(entry: Any) -> list[Any]:
    return entry if isinstance(entry, list) else [entry]


def _entry_text(value: Any) -> str:
    """Return a field's value as it is shown above the results."""
    if isinstance(value, bool):
        return "Yes" if value else "No"
    return ", ".join(value) if isinstance(value, list) else str(value)


async def _receive_files(
    visitor: Visitor, field: str, names: Sequence[str], sizes: Sequence[int]
) -> list[Upload]:
    uploads = []
    for index, name in enumerate(names):
        content = await _receive_file(visitor, field, index, sizes[index])
        uploads.append(Upload(PureWindowsPath(name).name, content))
    return uploads


async def _receive_file(visitor: Visitor, field: str, index: int, size: int) -> bytes:
    content = bytearray()
    while len(content) < size:
        async with asyncio.timeout(CHUNK_S):
            await visitor.send({"upload": field, "index": index, "offset": len(content)})
            chunk = await visitor.receive()
        if not isinstance(chunk, bytes) or not 0 < len(chunk) <= size - len(content):
            raise ConnectionAbortedError("the file does not have its declared size")
        content += chunk
    return bytes(content)


async def _send_download(visitor: Visitor, submission: Submission | None, name: str) -> None:
    if submission is None or name not in submission.downloads:
        raise SubmissionError(_EXPIRED)
    with await asyncio.to_thread(submission.downloads[name].open, "rb") as file:
        while chunk := await asyncio.to_thread(file.read, CHUNK_BYTES):
            await visitor.send(chunk)
    await visitor.send({"downloaded": name})
