"""Without a fitting Go, the supervisor's build downloads one, as far as Go's settings allow."""

import hashlib
import os
import platform
import shutil
import ssl
from base64 import b64encode
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, HTTPServer
from io import BytesIO
from threading import Thread
from traceback import format_exception
from zipfile import ZipFile

import pytest
import trustme

from model_check.building import go_download, supervisor
from model_check.building.errors import TargetError
from model_check.building.go_download import _VERSION, downloaded_go

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="needs x86-64")

MODULE = "example.org/toolchain"  # for the true name, Go insists on its checksum database
GO = shutil.which("go")
LOGIN = f"Basic {b64encode(b'me:hunter2').decode()}"


def toolchain():
    with ZipFile(data := BytesIO(), "w") as archive:
        for name in "bin/go", "pkg/tool/linux_amd64/compile", "src/_go.mod":
            archive.writestr(f"{MODULE}@{_VERSION}/{name}", name)
    return data.getvalue()


FILES = {
    "zip": toolchain(),
    "mod": f"module {MODULE}\n".encode(),
    "info": f'{{"Version": "{_VERSION}"}}'.encode(),
}


class Proxy(BaseHTTPRequestHandler):
    """The first element of a path says how the proxy behaves."""

    def do_GET(self):
        manner = self.path.split("/")[1]
        self.server.asked.append(manner)
        is_known = self.headers["Authorization"] == LOGIN
        statuses = {"empty": 404, "broken": 500, "private": 200 if is_known else 401}
        body = FILES[self.path.rpartition(".")[2]] + b"x" * (manner == "changed")
        self.send_response(statuses.get(manner, 200))
        self.send_header("Content-Length", len(body) + (manner == "cut"))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture
def proxy(monkeypatch, tmp_path):
    """Starts a proxy on loopback, on a machine without Go. Returns its address and its requests."""
    for name in [name for name in os.environ if name.startswith(("GO", "XDG_", "NETRC"))]:
        monkeypatch.delenv(name)
    for name in "PATH", "HOME":
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setenv("GOPROXY", "off")
    monkeypatch.setattr(go_download, "_MODULE", MODULE)
    monkeypatch.setattr(go_download, "_SHA256", hashlib.sha256(FILES["zip"]).hexdigest())

    def start(*, tls=False):
        server = stack.enter_context(HTTPServer(("127.0.0.1", 0), Proxy))
        server.asked = []
        if tls:
            authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            authority.issue_cert("127.0.0.1").configure_cert(context)
            authority.cert_pem.write_to_path(tmp_path / "authority.pem")
            monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
            monkeypatch.setattr("urllib.request._opener", None)  # which has the old authorities
            server.socket = context.wrap_socket(server.socket, server_side=True)
        Thread(target=server.serve_forever, args=(0.01,)).start()
        stack.callback(server.shutdown)
        return f"127.0.0.1:{server.server_port}", server.asked

    with ExitStack() as stack:
        yield start


@pytest.fixture(params=["without Go", "with another Go"])
def work(request, proxy, monkeypatch, tmp_path):
    """The directory of the build. The installed Go is the model for what is done without it."""
    if request.param == "with another Go":
        if GO is None:
            pytest.skip("needs Go")
        (tmp_path / "go").symlink_to(GO)
        monkeypatch.setenv("GOPATH", str(tmp_path / "path"))
        monkeypatch.setenv("GOSUMDB", "off")
        (tmp_path / ".config/go").mkdir(parents=True)
        (tmp_path / ".config/go/env").write_text("GOTOOLCHAIN=auto\n")  # not every Go's default
        monkeypatch.setattr(supervisor, "RELEASES", ())
    (tmp_path / "work").mkdir()
    return tmp_path / "work"


def failure(work):
    with pytest.raises(TargetError, match="install Go") as raised:
        downloaded_go(work, print)
    assert not (work / go_download.TESTED_TOOLCHAIN).exists()
    return "".join(format_exception(raised.value))


def test_go_is_downloaded_once_and_made_usable(proxy, work, monkeypatch):
    (address, asked), said = proxy(), []
    monkeypatch.setenv("GOPROXY", f"http://{address}/good/,direct")
    go = supervisor._fitting_go(work, said.append)
    assert os.access(go.program, os.X_OK)
    assert os.access(go.root / "pkg/tool/linux_amd64/compile", os.X_OK)
    assert (go.root / "src/go.mod").is_file()
    asked.clear()
    assert supervisor._fitting_go(work, said.append) == go
    assert len(said) == 1
    assert not asked


@pytest.mark.parametrize(
    ("proxies", "is_found"),
    [
        ("P/empty,P/good", True),
        ("P/broken|P/good", True),
        ("P/broken,P/good", False),
        ("P/empty,off,P/good", False),
        ("P/cut", False),
        ("P/changed", False),
    ],
)
def test_a_list_of_proxies_is_followed(proxy, work, monkeypatch, proxies, is_found):
    address, asked = proxy()
    monkeypatch.setenv("GOPROXY", proxies.replace("P", f"http://{address}"))
    assert downloaded_go(work, print) if is_found else failure(work)
    assert ("good" in asked) == is_found


def test_a_directory_may_be_the_proxy(work, monkeypatch, tmp_path):
    (folder := tmp_path / "mirror" / MODULE / "@v").mkdir(parents=True)
    for suffix, content in FILES.items():
        (folder / f"{_VERSION}.{suffix}").write_bytes(content)
    monkeypatch.setenv("GOPROXY", f"file://{tmp_path}/missing,file://{tmp_path}/mirror")
    assert downloaded_go(work, print).program.exists()


@pytest.mark.parametrize("is_stored", [False, True])
@pytest.mark.parametrize(
    "setting", ["GOPROXY=off", "GOTOOLCHAIN=local", "GOTOOLCHAIN=path", "GOTOOLCHAIN=go1.21.0"]
)
def test_a_setting_forbids_the_download(proxy, work, monkeypatch, tmp_path, setting, is_stored):
    (address, asked), (name, value) = proxy(), setting.split("=")
    monkeypatch.setenv("GOPROXY", f"http://{address}/good")
    monkeypatch.setenv(name, "" if is_stored else value)
    (tmp_path / ".config/go").mkdir(parents=True, exist_ok=True)
    (tmp_path / ".config/go/env").write_text("GOTOOLCHAIN=auto\n" + f"{setting}\n" * is_stored)
    assert name in failure(work)
    assert not asked


def test_a_private_module_is_kept_from_the_proxies(proxy, monkeypatch, tmp_path):
    address, asked = proxy()
    monkeypatch.setenv("GOPROXY", f"http://{address}/good")
    monkeypatch.setenv("GOPRIVATE", "corp.example,*.org")
    assert "GOPRIVATE" in failure(tmp_path)
    assert not asked


@pytest.mark.parametrize("is_in_url", [False, True])
def test_credentials_reach_the_proxy(proxy, work, monkeypatch, tmp_path, is_in_url):
    address, _ = proxy(tls=True)
    monkeypatch.setenv("GOPROXY", f"https://{'me:hunter2@' * is_in_url}{address}/private")
    if not is_in_url:
        (tmp_path / ".netrc").write_text(f"machine {address} login me password hunter2\n")
    assert downloaded_go(work, print).program.exists()


@pytest.mark.parametrize(
    "start",
    [
        "http://me:hunter2@",
        "https://me:hunter2@",
        "https://hunter2@",
        "https://me:hunter2/x@",
        "https://me:hunter2#x@",
        "https://me:hunter2%@",
        "https://me:hunter2[@",
        "me:hunter2@",
    ],
)
def test_no_error_has_a_credential(proxy, work, monkeypatch, start):
    address, _ = proxy(tls=True)
    monkeypatch.setenv("GOPROXY", f"{start}{address}/broken")
    assert "hunter2" not in failure(work)
