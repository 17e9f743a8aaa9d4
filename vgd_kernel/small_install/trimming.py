"""Removes what installed packages never use at run time. Everything blocks."""

from __future__ import annotations

import compileall
import shutil
import struct
import sysconfig
from pathlib import Path
from py_compile import PycInvalidationMode

_PACKAGES = (
    "aiohttp", "attr", "attrs", "cryptography", "dask", "distributed", "fsspec", "httptools",
    "installer", "jsonschema", "msgspec", "multidict", "pandas", "partd", "pip", "psutil",
    "pydantic_core", "referencing", "regex", "selectolax", "toolz", "tornado", "websockets", "yarl",
    "zict", "zmq",
)  # fmt: skip
"""The packages that are known to work without their tests and C sources."""

_SELDOM_USED = ("pip", "pycparser", "tzdata")
_OFTEN_USED = (
    "anyio", "click", "fsspec", "httpcore", "httpx", "idna", "jinja2", "packaging", "pydantic",
    "sortedcontainers", "uvicorn", "zict",
)  # fmt: skip
"""Both lists have packages that work from an archive: no native code, and no files read by path."""

_SOURCES = (".c", ".h", ".pxd", ".pxi", ".pyi", ".pyx")

_ELF64_LITTLE_ENDIAN = b"\x7fELF\x02\x01"
_HEADER = struct.Struct("<32xQQ6xHHHH2x")
_SEGMENT = struct.Struct("<8xQ16xQ")


def remove_tests_and_sources(site: Path) -> None:
    """Delete test suites and sources from ``site-packages``, and launchers except on Windows."""
    runs_launchers = sysconfig.get_config_var("EXE") == ".exe"
    suffixes = _SOURCES if runs_launchers else (*_SOURCES, ".exe")
    for package in (site / name for name in _PACKAGES):
        for pattern in ("benchmarks/", "test/", "**/tests/"):
            for folder in sorted(package.glob(pattern), reverse=True):  # inner ones first
                shutil.rmtree(folder)
        for file in list(package.rglob("*")):
            if file.suffix in suffixes:
                file.unlink()
    # an 830 kB logo of Dask's dashboard, which workers do not serve
    (site / "distributed/http/static/images/python.png").unlink(missing_ok=True)


def zip_packages(site: Path) -> None:
    """Have packages load from archives, which saves about 25 MB.

    A version that pip installs later is a folder again, and comes first on the search path.
    """
    for name in (*_SELDOM_USED, *_OFTEN_USED):
        package = site / name
        if not package.is_dir():  # an earlier run has archived it
            continue
        for bytecode in list(package.rglob("__pycache__")):
            shutil.rmtree(bytecode)
        if name in _OFTEN_USED:
            # Python caches no bytecode for an archive, whose time stamps depend on the time zone.
            unchecked = PycInvalidationMode.UNCHECKED_HASH
            compileall.compile_dir(package, quiet=2, legacy=True, invalidation_mode=unchecked)
        shutil.make_archive(str(package), "zip", site, name)
        (site / f"{name}.pth").write_text(f"{name}.zip\n", "ascii", newline="\n")
        shutil.rmtree(package)


def strip_libraries(site: Path) -> None:
    """Remove the debug symbols of the Linux libraries in a folder, about 40 MB.

    Like ``sstrip``, it cuts off what follows the last segment, which the loader never reads.
    Devices seldom have ``strip``, which also damages some libraries that auditwheel has patched.
    """
    for file in list(site.rglob("*.so")):
        if file.is_file() and not file.is_symlink() and (size := _loaded_size(file)):
            # a copy, because the file may be loaded, or be a hard link into an installer's cache
            copy = Path(shutil.copy(file, f"{file}.stripped"))
            with copy.open("r+b") as library:
                library.truncate(size)
                for offset, length in ((0x28, 8), (0x3C, 4)):  # there is no section table now
                    library.seek(offset)
                    library.write(bytes(length))
            copy.replace(file)


def _loaded_size(file: Path) -> int:
    """Return where the segments of a library end; 0 if it must stay as it is."""
    with file.open("rb") as library:
        header = library.read(_HEADER.size)
        if len(header) < _HEADER.size or not header.startswith(_ELF64_LITTLE_ENDIAN):
            return 0
        segments_at, sections_at, step, segments, section_size, sections = _HEADER.unpack(header)
        if not segments or sections_at + section_size * sections != file.stat().st_size:
            return 0  # already stripped, or something was appended
        library.seek(segments_at)
        ends = [sum(_SEGMENT.unpack_from(library.read(step))) for _ in range(segments)]
        return int(max(library.tell(), *ends))
