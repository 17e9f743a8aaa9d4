"""Finds, downloads and unpacks the table files at a path, folder, glob pattern or URL."""

import bz2
import glob
import gzip
import lzma
import posixpath
import re
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from difflib import get_close_matches
from functools import partial
from itertools import islice
from pathlib import Path, PurePath, PurePosixPath
from typing import IO, Any
from urllib.parse import unquote, urlsplit

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.options import (
    SUFFIXES,
    Options,
    TableError,
    listed,
)
from vgd_kernel.features.tables.formats.partitions import (
    Constants,
    is_partitioned,
    partition_values,
)
from vgd_kernel.features.tables.formats.script_reading import in_order
from vgd_kernel.features.tables.formats.unpacked_size import TooLargeError, unpacked_bytes
from vgd_kernel.system.http import httpx_tls, limited
from vgd_kernel.system.live_files import first_bytes, is_side_file
from vgd_kernel.system.paths import relative_path
from vgd_kernel.toolkit.python.libraries import install_command
from vgd_kernel.toolkit.runtime.folders import current
from vgd_kernel.toolkit.runtime.path_files import base_folder, files_at, is_clutter
from vgd_kernel.toolkit.security.confinement import SandboxError, how_to_grant
from vgd_kernel.toolkit.security.guard import Guard, is_same_origin

MAX_BYTES = 4 * 2**30
"""Size limit of a downloaded or decompressed file."""

MAX_FILES = 10_000
TIMEOUT_S = 60

_MAY_BE_DATA = re.compile(
    r"(?i)(?![.~]|readme|notes|licen)(?:[^._][^.]*\d|.+\.(?:txt|dat|(?:csv|parquet)(?:\.\d+|\.zst)?))"
)
_CHECK_ACCESS = "Check the URL, the endpoint and the credentials"
_CHUNK_BYTES = 2**20
_PACKED = {b"\x1f\x8b\x08": gzip.open, b"BZh91AY": bz2.open, b"\xfd7zXZ\0": lzma.open}
_PACKED_SUFFIX = re.compile(r"(?i)\.(gz|bz2|xz|zip)$")
_ADDRESS = re.compile(r"(?i)([a-z][a-z0-9+]+)://")


@dataclass(frozen=True, slots=True)
class Source:
    """A file to read.

    Attributes:
        name: Its name, with its folders if other files have the same one.
        path: The local, decompressed file.
        origin: Its path or URL, as passed to pandas.
        constants: The columns that its folders or the name of its sheet stand for.
        sheet: The sheet to read, if all are read.
        warnings: About the files that were skipped beside it.
    """

    name: str
    path: Path
    origin: str
    constants: Constants = ()
    sheet: str = ""
    warnings: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        """Its name in messages."""
        return f"{self.name} [{self.sheet}]" if self.sheet else self.name


def suffix_of(name: str) -> str:
    """Return the extension, ignoring a compression suffix: ``.csv`` for ``A.CSV.gz``."""
    return PurePosixPath(_PACKED_SUFFIX.sub("", name)).suffix.lower()


def without_secrets(location: str) -> str:
    """Return a URL without its password and its query, which may hold a token."""
    return re.sub(r"(?<=://)[^/]*@|\?.*", "", location) if _ADDRESS.match(location) else location


def sources_of(location: str | bytes, scratch: Path, options: Options) -> Iterator[Source]:
    """Yield a location's files sorted by name, downloading each lazily.

    Args:
        location: A path, pattern or URL, or a file's content.
        scratch: An empty folder for downloaded and decompressed files.
        options: Provide the S3 settings and the progress callback.

    Raises:
        TableError: No file matches, or a download fails.
        OSError: A file cannot be read.
    """
    if isinstance(location, bytes):
        files: Iterable[Source] = [_saved("the message", "", [location], scratch, options)]
    elif not (address := _ADDRESS.match(location)):
        files = local_sources(location, options.guard)
    elif address[1].lower() in ("http", "https"):
        files = [_download(location, scratch, options)]
    else:
        files = _remote(location, address[1].lower(), scratch, options)
    total_bytes = 0
    for file in files:
        for source in _unpacked(file, scratch, options):
            if options.max_bytes:
                total_bytes += unpacked_bytes(source.path)
                if total_bytes > options.max_bytes:
                    raise _too_large(file.name, options, " when decompressed")
            yield source


def _too_large(name: str, options: Options, when: str = "") -> TooLargeError:
    limit = f"{options.max_bytes / 1e6:g} MB" if options.max_bytes else f"{MAX_BYTES // 2**30} GiB"
    return TooLargeError(f"{name} is larger than {limit}{when}. Split the file.")


def local_files(location: str, guard: Guard, limit: int = 0) -> list[Path]:
    """Return the tables among the `files_at` a path, folder or pattern.

    Raises:
        TableError: There is none.
    """
    return [source.path for source in local_sources(location, guard, limit)]


def local_sources(location: str, guard: Guard, limit: int = 0) -> list[Source]:
    """Return what `local_files` does, with the names and partitions of the files."""
    path = Path(location).expanduser()
    names, base = files_at(location, guard), base_folder(path)
    warnings: tuple[str, ...] = ()
    if path.is_file():
        return [Source(path.name, path, location, warnings=_unread_key(path.parent))]
    if path.is_dir():
        top_level = {name for name in names if Path(name).parent == path}
        skipped = (str(each) for each in path.glob("_*") if each.is_file())  # for the warning
        names, warnings = _folder_tables(path, [*top_level, *skipped], set(names) - top_level)
        folders = (each for each in path.glob("*/") if guard.allows_path(each))
        warnings += _skipped_folders({each.name: each.rglob("*") for each in folders})
    elif path.exists():
        raise TableError(f"{location} is a device or a pipe, not a file or folder.")
    else:
        names = _in_order(x for x in names if not (guard.allows_path(x) and is_side_file(Path(x))))
    if not names:
        raise _not_found(location, path, guard)
    _check_count(names, limit)
    for name in names:  # a table without one of its files would be a wrong result
        guard.check_path(name)
    warnings += _unread_key(base)
    _refuse_delta_lake(map(Path, names), lambda log: Path(log).is_dir())
    leaves = (x for x in {Path(name).parent for name in names} if "=" in x.name)
    roots = {next(x for x in leaf.parents if "=" not in x.name) for leaf in leaves}
    unread = (x for root in roots - {path} for x in _partition_paths(root, guard))
    described = _described([relative_path(name, base) for name in names], unread)
    return [
        Source(label, Path(name), name, constants, warnings=warnings)
        for name, (label, constants) in zip(names, described, strict=True)
    ]


def _refuse_delta_lake(files: Iterable[PurePath], is_folder: Callable[[str], bool]) -> None:
    """Raise `TableError` for the files of a Delta Lake table, whose log says which rows count."""
    parents = {file.parent for file in files if file.suffix == ".parquet"}
    roots = {next((x for x in (y, *y.parents) if "=" not in x.name), y) for y in parents}
    for root in sorted(roots):
        if is_folder(str(root / "_delta_log")):
            raise TableError(
                f"The folder {root.name or root} is a Delta Lake table, whose files also have the "
                "deleted and replaced rows. Export it to plain Parquet, or read it in your own "
                "code with the package deltalake: DeltaTable(path).to_pandas()."
            )


def _unread_key(folder: Path) -> tuple[str, ...]:
    """Warn if the folder in which reading starts is a partition."""
    if "=" not in folder.name or not is_partitioned(f"{folder.name}/file"):
        return ()
    text = (
        f"The folder {folder.name} gives no column, because the path has no wildcard in or before "
        "it. To get the column, read the folder above it and filter the rows."
    )
    return (text,)


def _partition_paths(folder: Path, guard: Guard) -> Iterator[str]:
    """Yield a dummy path in every partition, so that key types do not depend on the files read."""
    if not guard.allows_path(folder):
        return
    for each in folder.glob("*=*/"):
        if guard.allows_path(each) and any(each.glob("*")):
            yield f"{each.name}/file"
            if not each.is_symlink():
                yield from _partition_paths(each, guard)


def partition_files(folder: Path, guard: Guard) -> Iterator[Path]:
    """Yield the files in and below the partitions of a folder."""
    for partition in folder.glob("*=*/"):
        guard.check_path(partition)
        yield from filter(Path.is_file, partition.rglob("*"))


def _folder_tables(
    folder: Path | str, top_level: Iterable[str], inner: Iterable[str]
) -> tuple[list[str], tuple[str, ...]]:
    """Return the tables in a folder's partitions, or else its own; and warnings."""
    top_level = list(top_level)
    own, relatives = _tables(top_level), {name: relative_path(name, folder) for name in inner}
    names = _tables(name for name in relatives if is_partitioned(relatives[name]))
    strays = [PurePath(name).name for name in own if suffix_of(name) != ".txt"]
    unread = (PurePath(relatives[name]).as_posix() for name in relatives.keys() - names)
    strays += sorted(each for each in unread if not re.search(r"/[._]|\.(md|txt)$", each))
    others = (PurePath(name).name for name in set(top_level).difference(own))
    if not names and (skipped := sorted(filter(_MAY_BE_DATA.fullmatch, others))):
        return own, (f"Skipped in the folder: {listed(skipped)}. Choose the files by a pattern.",)
    if not (names and strays):
        return names or own, ()
    return names, (
        f"The folder has partitions, and only their tables were read. Skipped: {listed(strays)}. "
        "To choose the files, use a pattern such as folder/**/*.parquet or folder/*.csv.",
    )


def _skipped_folders(contents: Mapping[str, Iterable[Path | str]]) -> tuple[str, ...]:
    """Warn of the subfolders, other than partitions, that have tables among their first files."""
    names = sorted(
        name
        for name, files in contents.items()
        if not re.match(r"[._]|.*=", name) and _tables(map(str, islice(files, 100)))
    )
    if not names:
        return ()
    advice = "To choose the files, use a pattern such as folder/**/*.parquet or folder/*.csv."
    return (f"The tables in subfolders were not read: {listed(names)}. {advice}",)


def _described(relatives: list[str], others: Iterable[str] = ()) -> list[tuple[str, Constants]]:
    """Return each file's name and partition values; ambiguous names include their folders."""
    names = [PurePath(each).name for each in relatives]
    partitions = partition_values(relatives, others if "=" in "".join(relatives) else ())
    if any(partitions) or len(set(names)) < len(names):
        names = [PurePath(each).as_posix() for each in relatives]
    return list(zip(names, partitions, strict=True))


def _not_found(location: str, path: Path, guard: Guard) -> TableError:
    if path.is_absolute() and path.parent.is_relative_to(folder := current.folder.path):
        location = str(path.relative_to(folder))  # as it was typed
    if path.is_dir():
        return TableError(
            f"The folder {location} contains no table files, such as .csv, .xlsx or .parquet."
        )
    others = [each.name for each in path.parent.glob("*")] if path.parent.is_dir() else []
    folded = {name.casefold(): name for name in others if guard.allows_path(path.parent / name)}
    near = [folded[name] for name in get_close_matches(path.name.casefold(), folded, 3)]
    action = f"Did you mean {listed(near)}?" if near else f"Searched in {path.absolute().parent}."
    return TableError(f"File not found: {location}. {action}")


def _tables(names: Iterable[str]) -> list[str]:
    """Select a folder's table files; .txt files count only if there are no others."""
    tables = [
        name
        for name in _in_order(names)
        if suffix_of(name) in SUFFIXES and not name.endswith(".flow.json")
    ]
    return [name for name in tables if suffix_of(name) != ".txt"] or tables


def _in_order(names: Iterable[str]) -> list[str]:
    """Sort names in natural order, without hidden files and Excel's lock files."""
    return in_order([name for name in names if not is_clutter(name)])


def _check_count(names: list[str], limit: int = 0) -> None:
    if len(names) > (limit := limit or MAX_FILES):
        raise TableError(f"{len(names):,} files match; the limit is {limit:,}.")


def _download(url: str, scratch: Path, options: Options) -> Source:
    import httpx

    def set_headers(request: httpx.Request) -> None:
        # After a redirect, httpx would pass on every header but Authorization, such as X-API-Key.
        if is_same_origin(str(request.url), str(httpx.URL(url))):
            request.headers.update(options.headers)
        else:
            for name in options.headers:
                request.headers.pop(name, None)

    shown, hooks = without_secrets(url), {"request": [options.guard.check_request, set_headers]}
    try:
        with (
            httpx.Client(verify=httpx_tls(), event_hooks=hooks) as client,
            client.stream("GET", url, follow_redirects=True, timeout=TIMEOUT_S) as response,
        ):
            if not response.is_success:
                raise TableError(
                    f"{shown} returned {response.status_code} {response.reason_phrase}. "
                    + _download_advice(url, str(response.url), options)
                )
            name = PurePosixPath(unquote(urlsplit(url).path)).name or shown
            return _saved(name, url, response.iter_bytes(_CHUNK_BYTES), scratch, options)
    except (httpx.HTTPError, httpx.InvalidURL, ValueError) as error:
        reason = str(error).replace(url, shown) or type(error).__name__
        raise TableError(f"Could not download {shown} ({reason}). Check the URL.") from None


def _download_advice(url: str, final_url: str, options: Options) -> str:
    if not options.headers:
        return "Check the URL. If it requires a login, set a token or headers."
    if is_same_origin(final_url, url):
        return "Check the URL, the token and the headers."
    other = without_secrets(final_url)
    return f"It redirects to {other}, which is another server and so got no token or headers."


def file_system(url: str, protocol: str, options: Options) -> tuple[Any, str]:
    """Return fsspec's file system for a URL, and the path in it.

    Raises:
        TableError: The package for this protocol is not installed.
    """
    import fsspec

    arguments = dict(options.storage) if protocol in ("s3", "s3a") else {}
    if options.guard.is_active:
        _check_storage(protocol, arguments, options.guard)
    if "::" in url:
        raise TableError(
            f"{without_secrets(url)} is a chained URL, which is not supported. Use a single URL."
        )
    try:
        system, path = fsspec.core.url_to_fs(url, skip_instance_cache=True, **arguments)
    except (ImportError, ValueError) as error:
        action = f"run {install_command('s3')}" if arguments else str(error).rstrip(".")
        raise TableError(
            f"This Python environment cannot open {protocol}:// URLs; {action}."
        ) from None
    if arguments:
        from vgd_kernel.features.tables.formats.s3_sessions import close_in_own_loop

        close_in_own_loop(system)
    return system, path


def _check_storage(protocol: str, arguments: Mapping[str, Any], guard: Guard) -> None:
    """Allow only S3 at an allowed endpoint; other file systems choose their own hosts and files."""
    if not arguments.get("endpoint_url") or not (arguments["anon"] or "key" in arguments):
        raise SandboxError(
            f"The sandbox refused a {protocol}:// URL. It supports only files, http(s)://, and "
            "s3:// with an explicit endpoint and without the machine's credentials. "
            + how_to_grant("node", "TYPE"),
            "network",
        )
    guard.check_url(arguments["endpoint_url"])


def remote_files(url: str, options: Options) -> dict[str, str]:
    """Return the version of each file that a remote folder or pattern refers to, by its URL.

    Raises:
        TableError: There is none, or they cannot be listed.
    """
    protocol = url.partition("://")[0].lower()
    with remote_errors(url, protocol, options):
        system, path = file_system(url, protocol, options)
        names, _ = _remote_names(system, path)
        if not names:
            raise FileNotFoundError(path)
        folders = {posixpath.dirname(name) for name in names}
        listed = {x["name"]: x for folder in folders for x in system.ls(folder, detail=True)}
        return {system.unstrip_protocol(name): str(listed.get(name)) for name in names}


def remote_sources(system: Any, path: str) -> dict[str, Source]:
    """Return the tables at a path of a file system, by their paths; none has a local file yet."""
    names, warnings = _remote_names(system, path)
    if not names:
        raise FileNotFoundError(path)
    _check_count(names)
    _refuse_delta_lake(map(PurePosixPath, {*names} - {path}), system.isdir)
    base = re.sub(r"[^/]*[*?[].*", "", path) if names != [path] else posixpath.dirname(path)
    described = _described([relative_path(name, base or ".") for name in names])
    return {
        name: Source(label, Path(), system.unstrip_protocol(name), constants, warnings=warnings)
        for name, (label, constants) in zip(names, described, strict=True)
    }


def _remote(url: str, protocol: str, scratch: Path, options: Options) -> Iterator[Source]:
    with remote_errors(url, protocol, options):
        system, path = file_system(url, protocol, options)
        for name, source in remote_sources(system, path).items():
            with system.open(name, "rb") as file:
                saved = _saved(source.name, source.origin, _chunks(file), scratch, options)
            yield replace(source, path=saved.path)


@contextmanager
def remote_errors(url: str, protocol: str, options: Options) -> Iterator[None]:
    shown = without_secrets(url)
    try:
        yield
    except TableError, SandboxError:
        raise
    except FileNotFoundError:
        raise TableError(f"No table was found at {shown}. Check the URL.") from None
    except Exception as error:  # each file system raises different errors
        advice = access_advice(error, options) if protocol in ("s3", "s3a") else _CHECK_ACCESS
        raise TableError(f"Could not read {shown} ({error}). {advice}.") from error


def access_advice(error: Exception, options: Options) -> str:
    """Return what to do about a failed request to a bucket, without the final period."""
    if isinstance(error, PermissionError) and options.storage.get("anon"):
        return (
            "The request was anonymous. Enter a key (s3_key_id and s3_secret), or turn on "
            '"Use the machine\'s credentials" (own_keys=True)'
        )
    return _CHECK_ACCESS


def _remote_names(system: Any, path: str) -> tuple[list[str], tuple[str, ...]]:
    """Return the files as `local_sources` does: a name is a pattern only if no file has it."""
    if not glob.has_magic(path) or system.isfile(path) or system.isdir(path):
        is_folder = system.info(path)["type"] == "directory"
        if not is_folder:
            return [path], ()
        entries = system.ls(path, detail=True)
        folders = [x["name"] for x in entries if "=" in PurePosixPath(x["name"]).name]
        inner = (name for folder in folders for name in system.find(folder) if name != folder)
        names, warnings = _folder_tables(path, system.find(path, maxdepth=1), inner)
        contents = {
            PurePosixPath(x["name"]).name: (
                f for *_, files in system.walk(x["name"]) for f in files
            )
            for x in entries
            if x["type"] == "directory" and x["name"].rstrip("/") != path.rstrip("/")
        }
        return names, warnings + _skipped_folders(contents)
    parents = filter(glob.has_magic, map(str, PurePosixPath(path).parents))
    base = next(filter(system.isdir, parents), "")
    matches = system.glob(glob.escape(base) + path.removeprefix(base), detail=True)
    names = _in_order(
        name
        for name, info in matches.items()
        if info["type"] != "directory"
        and not name.endswith("/")  # the empty object with which S3's console creates a folder
        and name.count("/.") <= path.count("/.")  # wildcards skip hidden folders
        and not is_clutter(name, path)
    )
    return names, ()


def _chunks(file: IO[bytes] | Any) -> Iterator[bytes]:
    return iter(partial(file.read, _CHUNK_BYTES), b"")


def _saved(
    name: str, origin: str, chunks: Iterable[bytes], scratch: Path, options: Options
) -> Source:
    path, size = scratch / str(len(list(scratch.iterdir()))), 0
    with path.open("wb") as file:
        for chunk in limited(chunks, options.max_bytes or MAX_BYTES, _too_large(name, options)):
            size += file.write(chunk)
            options.progress(f"{name}: {size / 1e6:,.0f} MB")
    return Source(name, path, origin)


def _unpacked(source: Source, scratch: Path, options: Options) -> Iterator[Source]:
    start = first_bytes(source.path, 8)
    opener: Any = next((each for mark, each in _PACKED.items() if start.startswith(mark)), None)
    try:
        if opener is not None:
            with opener(source.path) as file:
                saved = _saved(source.name, source.origin, _chunks(file), scratch, options)
                source = replace(source, path=saved.path)
        elif start.startswith(b"PK\x03\x04"):
            with zipfile.ZipFile(source.path) as archive:
                size = sum(each.file_size for each in archive.infolist())
                if size > (options.max_bytes or MAX_BYTES):
                    raise _too_large(source.name, options, " when decompressed")
                inside = archive.namelist()
                names = [] if {"[Content_Types].xml", "mimetype"} & set(inside) else _tables(inside)
                _check_count(names)
                for name, constants in zip(names, partition_values(names), strict=True):
                    with archive.open(name) as member:
                        origin = source.origin if len(inside) == 1 else ""
                        saved = _saved(name, origin, _chunks(member), scratch, options)
                        yield replace(saved, constants=source.constants + constants)
                if names:
                    return
    except (
        EOFError,
        OSError,
        RuntimeError,
        ValueError,
        lzma.LZMAError,
        zipfile.BadZipFile,
        zlib.error,
    ) as error:
        raise TableError(
            f"Could not decompress {source.name} ({error}). Check that the file is complete and "
            "not password-protected."
        ) from None
    yield source
