"""Without a fitting Go, the supervisor's build downloads one from a module proxy."""

import hashlib
import os
import platform
from http.server import BaseHTTPRequestHandler, HTTPServer
from io import BytesIO
from threading import Thread
from zipfile import ZipFile

import pytest

from model_check.targets import supervisor
from model_check.targets.errors import TargetError

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="needs x86-64")


@pytest.fixture
def served(monkeypatch, tmp_path):
    """The files of a proxy on loopback, by path. It serves each only once."""
    with ZipFile(data := BytesIO(), "w") as archive:
        for name in "bin/go", "pkg/tool/linux_amd64/compile", "src/_go.mod":
            archive.writestr(f"golang.org/toolchain@{supervisor._TOOLCHAIN}/{name}", name)
    files = {f"/golang.org/toolchain/@v/{supervisor._TOOLCHAIN}.zip": data.getvalue()}

    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200 if self.path in files else 404)
            self.end_headers()
            self.wfile.write(files.pop(self.path, b""))

    monkeypatch.setattr(
        supervisor, "_TOOLCHAIN_SHA256", hashlib.sha256(data.getvalue()).hexdigest()
    )
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("no_proxy", "*")
    with HTTPServer(("127.0.0.1", 0), Proxy) as server:
        monkeypatch.setenv("GOPROXY", f"http://127.0.0.1:{server.server_port}/,direct")
        Thread(target=server.serve_forever, args=(0.01,)).start()
        yield files
        server.shutdown()


def test_go_is_downloaded_once_and_made_usable(served, tmp_path):
    said = []
    go = supervisor._fitting_go(tmp_path, said.append)
    assert os.access(go.program, os.X_OK)
    assert os.access(go.root / "pkg/tool/linux_amd64/compile", os.X_OK)
    assert (go.root / "src/go.mod").is_file()
    assert not served
    assert supervisor._fitting_go(tmp_path, said.append) == go
    assert len(said) == 1


def test_a_changed_archive_is_not_unpacked(served, tmp_path):
    served.update({path: data + b"x" for path, data in served.items()})
    with pytest.raises(TargetError, match="wrong checksum"):
        supervisor._fitting_go(tmp_path, print)
    assert not [*tmp_path.iterdir()]


def test_a_failed_download_names_the_remedy(served, tmp_path):
    served.clear()
    with pytest.raises(TargetError, match=r"404.*check GOPROXY, or install Go"):
        supervisor._fitting_go(tmp_path, print)


def test_nothing_is_downloaded_if_the_user_has_switched_the_proxy_off(
    served, tmp_path, monkeypatch
):
    monkeypatch.setenv("GOPROXY", "off")
    with pytest.raises(TargetError, match="none can be downloaded"):
        supervisor._fitting_go(tmp_path, print)
    assert served
