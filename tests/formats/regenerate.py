"""Writes the fixtures again: ``python tests/formats/regenerate.py [--add STEP] [FORMAT ...]``.

Runs ``writer.py.txt`` with the code of each format's commit, and packs what it leaves behind.
With ``--add``, only that function of the writer runs, on top of the existing fixture.
"""

import argparse
import getpass
import gzip
import os
import re
import shutil
import socket
import subprocess
import sys
import tarfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "tools"))

from releases import COMMITS, ROOT, unpack  # noqa: E402
from stored_formats import VERSIONS, WRITTEN_IN  # noqa: E402

NEUTRAL_HOST = 'import socket\nsocket.gethostname = lambda: "plant-server"\n'


def write(number: int, base: Path, steps: list[str]) -> None:
    path = unpack(VERSIONS[number], base / "code")
    (base / "code/sitecustomize.py").write_text(NEUTRAL_HOST)
    for server in ("model_server.py", "orders_api.py"):
        shutil.copy(ROOT / "tests/tools" / server, base / "code")
    if number >= 3:  # that commit's stand-in for a notebook's page
        show = ["git", "show", f"{COMMITS[VERSIONS[number]]}:tests/notebook/drawing.py"]
        (base / "code/drawing.py").write_bytes(subprocess.check_output(show, cwd=ROOT))
    (base / "work").mkdir()
    if steps:
        with tarfile.open(HERE / f"fixtures/format-{number}.tar.xz") as archive:
            archive.extractall(base)
    environment = {
        "PATH": os.environ["PATH"],
        "PYTHONPATH": path,
        "HOME": str(base / "home"),
        "VGD_STATE_DIR": str(base / "state"),
        "VGD_HTTP_PORT": "0",
        "USER": "ada",
        "LANG": "C.UTF-8",
    }
    command = [sys.executable, "-P", str(HERE / "writer.py.txt"), str(number), *steps]
    subprocess.run(command, cwd=base / "work", env=environment, check=True)
    shutil.rmtree(base / "state/palette/.cache", ignore_errors=True)  # Node.js's compiled code


def pack(number: int, base: Path) -> None:
    private = [re.escape(path) for path in (str(ROOT), sys.prefix, f"{Path.home()}/")]
    # as a value in JSON: "root" is also a key
    private += [f'"{re.escape(name)}"(?!:)' for name in (socket.gethostname(), getpass.getuser())]
    files = [file for part in ("state", "work", "apart") for file in (base / part).rglob("*")]
    files = sorted(file for file in files if file.is_file() and file.suffix != ".pyc")
    for file in files:
        data = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
        if leaks := [text for text in private if re.search(text.encode(), data)]:
            sys.exit(f"{file} names this machine: {leaks}")
    with tarfile.open(HERE / f"fixtures/format-{number}.tar.xz", "w:xz") as archive:
        for file in files:
            member = archive.gettarinfo(file, file.relative_to(base).as_posix())
            member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
            with file.open("rb") as content:
                archive.addfile(member, content)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("formats", nargs="*", type=int, metavar="FORMAT")
    parser.add_argument("--add", action="append", default=[], metavar="STEP")
    options = parser.parse_args()
    for number in options.formats or VERSIONS:
        WRITTEN_IN.mkdir()
        try:
            write(number, WRITTEN_IN, options.add)
            pack(number, WRITTEN_IN)
        finally:
            shutil.rmtree(WRITTEN_IN)
