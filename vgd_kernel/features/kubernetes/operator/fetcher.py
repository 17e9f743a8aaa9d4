"""Fetches a flow file from a web address or a git repository, within limits of size and time."""

import asyncio
import contextlib
import re
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path

import httpx

from vgd_kernel.features.kubernetes.operator.document import too_large
from vgd_kernel.features.kubernetes.operator.spec import GitFile, ResourceError
from vgd_kernel.system.http import httpx_tls, read_limited
from vgd_kernel.system.process import PIPE, kill_group, start

MAX_REDIRECTS = 5

REPOSITORY_FACTOR = 25
"""The size limit of a commit, as a multiple of the flow limit. Most hosts send only the trees and
the requested file, but a basic one sends every file."""

MEASURE_EVERY_S = 0.05


@dataclass(frozen=True, slots=True)
class Fetcher:
    """Downloads flow files. Every method raises `ResourceError` on failure.

    Attributes:
        limit_s: The total timeout of one fetch.
        hosts: Patterns of the allowed hosts.
        variables: The environment for git, with proxies and certificates.
    """

    limit_bytes: int
    limit_s: float
    hosts: tuple[str, ...] = ("*",)
    variables: Mapping[str, str] = field(default_factory=dict)

    async def from_url(self, url: str, authorization: str = "") -> bytes:
        """Return the body at an address; ``authorization`` goes to the first host alone."""
        first = self._allowed(url)
        # a compressed body could unpack to any size before it is counted
        headers = {"Accept-Encoding": "identity"}
        if authorization:
            headers["Authorization"] = authorization
        try:
            http = httpx.AsyncClient(timeout=None, verify=httpx_tls())  # noqa: S113 - limited below
            async with asyncio.timeout(self.limit_s), http:
                request = http.build_request("GET", first, headers=headers)
                for _ in range(MAX_REDIRECTS + 1):
                    answer = await http.send(request, stream=True)
                    async with contextlib.aclosing(answer):
                        if answer.next_request is None:
                            return await self._body(answer, first)
                    request = answer.next_request
                    self._allowed(str(request.url))
        except TimeoutError:
            raise self._timeout_error(first) from None
        except httpx.HTTPError as error:
            raise _failed(first, str(error) or type(error).__name__) from None
        raise _failed(first, f"more than {MAX_REDIRECTS} redirects")

    async def _body(self, answer: httpx.Response, url: httpx.URL) -> bytes:
        if not answer.is_success:
            raise _failed(url, f"{answer.status_code} {answer.reason_phrase}")
        if (encoding := answer.headers.get("Content-Encoding", "identity")) != "identity":
            raise _failed(
                url, f"it was sent as {encoding[:20]}, although it was requested uncompressed"
            )
        error = too_large(f"The file at {_shown(url)} is too large", self.limit_bytes)
        return await read_limited(answer.aiter_raw(), self.limit_bytes, error)

    async def from_git(self, file: GitFile, authorization: str = "") -> bytes:
        """Return a file of one commit; nothing is checked out."""
        url = self._allowed(file.repository)
        if not re.fullmatch(r"\w[\w./-]*", file.ref):
            raise _failed(url, f"the ref {file.ref!r} is not a branch, tag or commit")
        settings = {"http.followRedirects": "false", "gc.auto": "0", "maintenance.auto": "false"}
        if authorization:
            settings["http.extraHeader"] = f"Authorization: {authorization}"
        variables = {
            **self.variables,
            "GIT_ALLOW_PROTOCOL": "http:https",
            "GIT_TERMINAL_PROMPT": "0",
            "GIT_CONFIG_COUNT": str(len(settings)),
        }
        for index, (key, value) in enumerate(settings.items()):  # not where `ps` shows them
            variables |= {f"GIT_CONFIG_KEY_{index}": key, f"GIT_CONFIG_VALUE_{index}": value}
        blob = f"FETCH_HEAD:{file.path.lstrip('/')}"
        with tempfile.TemporaryDirectory(prefix="vgd-git-", ignore_cleanup_errors=True) as folder:
            git = _Git(Path(folder), variables, url, REPOSITORY_FACTOR * self.limit_bytes)
            try:
                async with asyncio.timeout(self.limit_s):
                    await git.run("init", "--bare", "--template=")
                    await git.run("remote", "add", "origin", str(url))
                    await git.run(
                        "fetch", "--depth=1", "--no-tags", "--filter=blob:none", "origin", file.ref
                    )
                    size_bytes = int(await git.run("cat-file", "-s", blob))
                    if size_bytes > self.limit_bytes:
                        raise too_large(f"{file.path} is {size_bytes:,} bytes", self.limit_bytes)
                    return await git.run("cat-file", "blob", blob)
            except TimeoutError:
                raise self._timeout_error(url) from None

    def _allowed(self, text: str) -> httpx.URL:
        try:
            url = httpx.URL(text)
        except httpx.InvalidURL:
            url = httpx.URL()
        if url.scheme not in ("http", "https") or not url.host:
            raise ResourceError(
                "FetchRefused", "spec.flowFrom is not a valid URL. Use https://HOST/PATH."
            )
        if not any(fnmatchcase(url.host, pattern.lower()) for pattern in self.hosts):
            raise ResourceError(
                "FetchRefused",
                f"Fetching flows from {url.host} is not allowed. Add the host to "
                f"operator.fetchFrom in the chart's values ({', '.join(self.hosts) or 'none'}).",
            )
        return url

    def _timeout_error(self, url: httpx.URL) -> ResourceError:
        return _failed(url, f"it took more than {self.limit_s:g} s (operator.fetchSeconds)")


@dataclass(frozen=True, slots=True)
class _Git:
    folder: Path
    variables: Mapping[str, str]
    url: httpx.URL
    limit_bytes: int

    async def run(self, *arguments: str) -> bytes:
        """Return git's output, killing git if the repository exceeds its size limit."""
        try:
            process = await start(
                ("git", *arguments), cwd=self.folder, env=self.variables, stdout=PIPE, stderr=PIPE
            )
        except FileNotFoundError:
            raise _failed(self.url, "git is not installed in the operator's image") from None
        output = asyncio.ensure_future(process.communicate())
        try:
            while not output.done():
                await asyncio.wait([output], timeout=MEASURE_EVERY_S)
                if await asyncio.to_thread(self._size_bytes) > self.limit_bytes:
                    raise too_large(
                        f"The commit at {_shown(self.url)} is too large", self.limit_bytes
                    )
        finally:
            if not output.done():
                kill_group(process.popen)
            printed, complaint = await output
        if process.returncode:
            last = complaint.decode(errors="replace").strip().rpartition("fatal: ")[2]
            raise _failed(self.url, last.replace(str(self.url), _shown(self.url))[:300])
        return printed

    def _size_bytes(self) -> int:
        total = 0
        with contextlib.suppress(FileNotFoundError):  # git renames files while we count
            for path in self.folder.rglob("*"):
                total += path.stat().st_size
        return total


def _shown(url: httpx.URL) -> str:
    """Return an address without the parts that may be secret."""
    return f"{url.scheme}://{url.netloc.decode()}{url.path}"


def _failed(url: httpx.URL, cause: str) -> ResourceError:
    return ResourceError(
        "FetchFailed",
        f"Cannot fetch {_shown(url)}: {cause}. Check spec.flowFrom. The operator will retry.",
    )
