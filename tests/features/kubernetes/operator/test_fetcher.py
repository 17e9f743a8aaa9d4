"""Flows by URL and git, from a web server and a repository of the test."""

import asyncio
import contextlib
import gzip
import os
import subprocess
from dataclasses import replace
from types import SimpleNamespace

import pytest
import pytest_asyncio
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from vgd_kernel.features.kubernetes.operator import fetcher
from vgd_kernel.features.kubernetes.operator.fetcher import Fetcher
from vgd_kernel.features.kubernetes.operator.spec import GitFile, ResourceError

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

FLOW = b'[{"id": "a", "type": "debug"}]'
VARIABLES = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
FETCHER = Fetcher(limit_bytes=2000, limit_s=120, variables=VARIABLES)


@pytest.fixture(scope="module")
def repositories(tmp_path_factory):
    """``small`` and ``large``, whose hosts send every file, and ``filtering``, which is large."""
    root = tmp_path_factory.mktemp("git")
    for name, ballast in (("small", 3000), ("large", 200_000), ("filtering", 200_000)):
        folder = root / name
        folder.mkdir()
        (folder / "flow.json").write_bytes(FLOW)
        (folder / "ballast").write_bytes(os.urandom(ballast))
        script = (
            "git init -q -b main && git add . && git -c user.name=a -c user.email=a@b commit -qm a"
            f" && git tag v1 && git config uploadpack.allowFilter {name == 'filtering'}"
        )
        subprocess.run(script, shell=True, cwd=folder, env=VARIABLES, check=True)
    return root


@pytest.fixture
def deadlines(monkeypatch):
    """Those of the fetcher, so that the slow host can have the time run out when it is asked."""
    begun = []

    def timeout(seconds):
        begun.append(asyncio.timeout(seconds))
        return begun[-1]

    clocked = SimpleNamespace(**{**vars(asyncio), "timeout": timeout})
    monkeypatch.setattr(fetcher, "asyncio", clocked)
    return begun


@pytest_asyncio.fixture
async def site(repositories, deadlines):
    closing = asyncio.Event()

    async def answer(request):
        match request.path:
            case "/flow.json":
                return web.Response(body=FLOW)
            case "/moved" | "/circle" | "/elsewhere":
                own = f"http://localhost:{request.url.port}/flow.json"
                target = {"/moved": "/flow.json", "/circle": "/circle", "/elsewhere": own}
                return web.Response(status=302, headers={"Location": target[request.path]})
            case "/large":
                return web.Response(body=b" " * 100_000)
            case "/packed":
                return web.Response(body=gzip.compress(FLOW), headers={"Content-Encoding": "gzip"})
            case path if path.startswith("/slow"):
                deadlines[-1].reschedule(0)
                await closing.wait()
                return web.Response()
        if request.headers.get("Authorization") != "Bearer tulip":
            return web.Response(status=403)
        return await git_backend(request, repositories)

    async with RawTestServer(answer) as server:
        yield str(server.make_url(""))
        closing.set()


async def git_backend(request, root):
    variables = {
        **VARIABLES,
        "GIT_PROJECT_ROOT": str(root),
        "GIT_HTTP_EXPORT_ALL": "1",
        "GIT_PROTOCOL": request.headers.get("Git-Protocol", ""),
        "REQUEST_METHOD": request.method,
        "PATH_INFO": request.path,
        "QUERY_STRING": request.query_string,
        "CONTENT_TYPE": request.content_type,
    }
    done = subprocess.run(
        ["git", "http-backend"], input=await request.read(), env=variables, capture_output=True
    )
    head, _, body = done.stdout.partition(b"\r\n\r\n")
    headers = dict(line.split(": ", 1) for line in head.decode().splitlines())
    return web.Response(body=body, status=int(headers.pop("Status", "200")[:3]), headers=headers)


@contextlib.contextmanager
def refused(reason, cause):
    with pytest.raises(ResourceError, match=cause) as refusal:
        yield
    assert refusal.value.reason == reason
    assert "hidden" not in str(refusal.value)


async def test_a_flow_is_fetched_also_where_it_has_moved(site):
    assert await FETCHER.from_url(f"{site}/moved") == FLOW


@pytest.mark.parametrize(
    ("path", "reason", "cause"),
    [
        ("/private?key=hidden", "FetchFailed", "403 Forbidden"),
        ("/circle", "FetchFailed", "redirects"),
        ("/packed", "FetchFailed", "gzip"),
        ("/large", "FlowTooLarge", "the limit is 2,000 bytes"),
        ("/elsewhere", "FetchRefused", "flows from localhost is not allowed"),
    ],
)
async def test_what_gives_no_flow_is_refused_with_its_cause(site, path, reason, cause):
    with refused(reason, cause):
        await replace(FETCHER, hosts=("127.0.0.*",)).from_url(site + path)


async def test_a_host_that_does_not_answer_is_given_up(site):
    with refused("FetchFailed", "more than 120 s"):
        await FETCHER.from_url(f"{site}/slow")
    with refused("FetchFailed", "more than 120 s"):
        await FETCHER.from_git(GitFile(repository=f"{site}/slow", path="flow.json"))


@pytest.mark.parametrize(("name", "ref"), [("small", "HEAD"), ("filtering", "v1")])
async def test_a_file_is_taken_from_a_private_repository(site, name, ref):
    file = GitFile(repository=f"{site}/{name}", path="flow.json", ref=ref)
    assert await FETCHER.from_git(file, "Bearer tulip") == FLOW


@pytest.mark.parametrize(
    ("name", "fields", "reason", "cause"),
    [
        ("small", {"path": "absent.json"}, "FetchFailed", "absent.json"),
        ("small", {"ref": "v2"}, "FetchFailed", "v2"),
        ("small", {"ref": "--all"}, "FetchFailed", "not a branch, tag or commit"),
        ("small", {"path": "ballast"}, "FlowTooLarge", "3,000 bytes"),
        ("large", {}, "FlowTooLarge", "The commit at"),
        ("small", {"repository": "file:///repository"}, "FetchRefused", "not a valid URL"),
    ],
)
async def test_a_repository_that_gives_no_flow_is_refused(site, name, fields, reason, cause):
    file = GitFile(**{"repository": f"{site}/{name}", "path": "flow.json", **fields})
    with refused(reason, cause):
        await FETCHER.from_git(file, "Bearer tulip")
