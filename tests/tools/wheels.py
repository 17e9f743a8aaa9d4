"""Tiny wheels, and a package index that serves a folder of them."""

import base64
import hashlib
import threading
import zipfile
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def wheel(folder, name, version, files=None, requires=(), tag="py3-none-any", python=""):
    """Write a wheel; by default it has one module of its name, with ``VERSION``."""
    stem = name.replace("-", "_")
    info = f"{stem}-{version}.dist-info"
    files = dict(files or {f"{stem}/__init__.py": f"VERSION = {version!r}\n"})
    files[f"{info}/METADATA"] = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
    files[f"{info}/METADATA"] += "".join(f"Requires-Dist: {each}\n" for each in requires)
    files[f"{info}/METADATA"] += python and f"Requires-Python: {python}\n"
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: {tag}\n"
    files[f"{info}/RECORD"] = "".join(f"{each},,\n" for each in (*files, f"{info}/RECORD"))
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{stem}-{version}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as archive:
        for each, content in files.items():
            archive.writestr(zipfile.ZipInfo(each), content)
    return path


@contextmanager
def serve_index(folder, host="127.0.0.1", login=""):
    """Yield the URL of an index; with ``login`` (USER:PASSWORD) it requires that."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            name = self.path.strip("/").rpartition("/")[2]
            body = "".join(
                f'<a href="/{p.name}#sha256={hashlib.sha256(p.read_bytes()).hexdigest()}">x</a>'
                for p in folder.glob(f"{name.replace('-', '_')}-*.whl")
            ).encode()
            body = (folder / name).read_bytes() if (folder / name).is_file() else body
            status, expected = 200 if body else 404, base64.b64encode(login.encode()).decode()
            if login and self.headers["Authorization"] != f"Basic {expected}":
                status, body = 401, b""
            self.send_response(status)
            self.send_header("Content-Type", "text/html")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body if self.command == "GET" else b"")

        def do_HEAD(self):
            self.do_GET()

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer((host, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"http://{login and login + '@'}{host}:{server.server_port}/simple"
        finally:
            server.shutdown()
