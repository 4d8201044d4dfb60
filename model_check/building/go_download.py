"""Downloads the release of Go that raft-ref is tested with, if Go's own settings allow it.

A release is an ordinary Go module. So any installed ``go`` can fetch it, with the user's proxies,
credentials and checksum database. Only a machine without Go needs `_from_proxies`, which follows
https://go.dev/ref/mod#goproxy-protocol.

It is needed to build the *supervisor*, with which raft-ref checks a Raft as a Linux program.
"""

import hashlib
import json
import os
import platform
import re
import shutil
from base64 import b64encode
from collections.abc import Callable, Mapping
from contextlib import suppress
from fnmatch import fnmatchcase
from http import HTTPStatus
from http.client import HTTPException
from io import BytesIO
from netrc import NetrcParseError, netrc
from pathlib import Path
from urllib.error import HTTPError, URLError
from urllib.parse import SplitResult, unquote, urlsplit
from urllib.request import Request, urlopen
from zipfile import ZipFile

from model_check.building.errors import TargetError
from model_check.building.go import GoInstallation
from model_check.building.go_overlay import SUPPORTED, TESTED_TOOLCHAIN
from model_check.building.go_settings import go_settings
from model_check.building.processes import run_tool
from raft_ref.support.text import abridged, printable, without_credentials

_MODULE = "golang.org/toolchain"
_VERSION = f"v0.0.1-{TESTED_TOOLCHAIN}.linux-amd64"
_SHA256 = "4759eb3a2fe575e774414e1d470f4ba6306dabcd41721064d788ef09836a1476"
_DEFAULT_PROXIES = "https://proxy.golang.org,direct"


def _no_download(reason: str, setting: str = "") -> TargetError:
    reason = abridged(without_credentials(reason), 400)
    remedy = f"install Go {SUPPORTED}, with which raft-ref builds its supervisor"
    remedy = f"check {setting}, or {remedy}" if setting else remedy
    return TargetError(f"cannot download Go ({reason}): {remedy}")


def downloaded_go(work: Path, say: Callable[[str], None]) -> GoInstallation:
    """Return the tested Go in the directory ``work``, after downloading it if necessary.

    Raises:
        TargetError: if the download is forbidden, or fails.
    """
    root = work / TESTED_TOOLCHAIN
    if not root.exists():
        _require_permission(settings := go_settings())
        say(f"downloading {TESTED_TOOLCHAIN} to build the supervisor (76 MB, once)")
        go = shutil.which("go")
        archive = _by_go(os.path.abspath(go), work) if go else _from_proxies(settings)
        if hashlib.sha256(archive).hexdigest() != _SHA256:
            raise _no_download("the archive has a wrong checksum", "GOPROXY")
        _unpack(archive, root)
    return GoInstallation(root / "bin/go", root, TESTED_TOOLCHAIN, "linux", "amd64")


def _require_permission(settings: Mapping[str, str]) -> None:
    if platform.machine() != "x86_64":
        raise _no_download(f"raft-ref knows no release for {platform.machine()}")
    choice = _toolchain_setting(settings)
    if choice not in ("auto", TESTED_TOOLCHAIN) and not choice.endswith("+auto"):
        raise _no_download(f"GOTOOLCHAIN={printable(choice)} forbids it", "GOTOOLCHAIN")


def _toolchain_setting(settings: Mapping[str, str]) -> str:
    """Return GOTOOLCHAIN. Some distributions change its default in their installation of Go."""
    if "GOTOOLCHAIN" not in settings and (go := shutil.which("go")):
        with suppress(OSError):
            command = os.path.abspath(go), "env", "GOTOOLCHAIN"
            exit_code, output = run_tool(command, Path("/"), os.environ)
            if not exit_code:
                return output.removesuffix("\n").rpartition("\n")[2] or "auto"
    return settings.get("GOTOOLCHAIN", "auto")


def _by_go(program: str, work: Path) -> bytes:
    """Return the archive, which the installed Go fetches into its cache of modules."""
    (directory := work / "module").mkdir(parents=True, exist_ok=True)
    (directory / "go.mod").write_text("module download\n", "utf-8")
    command = program, "mod", "download", "-json", f"{_MODULE}@{_VERSION}"
    variables = {"GOTOOLCHAIN": "local", "GOWORK": "off", "GO111MODULE": "on", "GOFLAGS": " "}
    try:
        output = run_tool(command, directory, os.environ | variables)[1]
        answer = {"Error": output}
        with suppress(ValueError):  # Go has failed before it tried
            answer = json.JSONDecoder().raw_decode(output, output.index("{"))[0]
        if "Error" in answer:
            raise _no_download(" ".join(answer["Error"].split()), "Go's settings")
        return Path(answer["Zip"]).read_bytes()
    except OSError as error:
        raise _no_download(str(error)) from None


def _from_proxies(settings: Mapping[str, str]) -> bytes:
    """Return the archive from the first proxy that has it.

    After a comma, the next proxy is asked only if this one has no such file. After a bar, it is
    asked whatever has failed.
    """
    private = "GONOPROXY" if "GONOPROXY" in settings else "GOPRIVATE"
    if _is_private(settings.get(private, "")):
        raise _no_download(f"{private} keeps {_MODULE} from all proxies", private)
    problem = "GOPROXY names no proxy"
    for proxy, separator in re.findall(
        r"([^,|\s]+)\s*([,|]?)", settings.get("GOPROXY", _DEFAULT_PROXIES)
    ):
        if proxy in ("off", "direct"):
            break
        url = proxy if "://" in proxy else f"https://{proxy}"
        try:
            with urlopen(_request(url, settings), timeout=60) as answer:  # noqa: S310 - see there
                archive: bytes = answer.read()
            return archive
        except (OSError, HTTPException, ValueError) as error:
            if isinstance(error, HTTPError):
                error.close()  # it holds the open reply
            problem = f"{url}: {_reason(error)}"
            if separator != "|" and not _is_missing(error):
                break
    raise _no_download(problem, "GOPROXY")


def _is_private(patterns: str) -> bool:
    """Return whether one of the patterns matches the first elements of the module's path.

    >>> _is_private("*.corp.example,golang.org"), _is_private("golang.org/x")
    (True, False)
    """
    elements = _MODULE.split("/")
    globs = (pattern.rstrip("/").split("/") for pattern in patterns.split(","))
    return any(
        len(glob) <= len(elements) and all(map(fnmatchcase, elements, glob, strict=False))
        for glob in globs
    )


def _request(proxy: str, settings: Mapping[str, str]) -> Request:
    """Return the request for the archive. Its URL has no credentials, so no error repeats them."""
    url = urlsplit(proxy)
    if url.scheme not in ("https", "http", "file") or "@" in url.path + url.query + url.fragment:
        raise ValueError
    host = url.netloc.rpartition("@")[2]
    archive = f"{url.path.rstrip('/')}/{_MODULE}/@v/{_VERSION}.zip"
    request = Request(url._replace(netloc=host, path=archive).geturl())  # noqa: S310 - checked above
    if url.username and url.scheme != "https":
        raise URLError("as Go does, raft-ref sends credentials only by https")
    if url.scheme == "https" and (login := _login(url, settings)):
        request.add_unredirected_header("Authorization", f"Basic {b64encode(login).decode()}")
    return request


def _login(url: SplitResult, settings: Mapping[str, str]) -> bytes | None:
    """Return ``user:password`` from the URL, or else from the file ``.netrc``."""
    if url.username:
        return f"{unquote(url.username)}:{unquote(url.password or '')}".encode()
    if "netrc" in settings.get("GOAUTH", "netrc"):
        with suppress(OSError, NetrcParseError):
            hosts = netrc(settings.get("NETRC") or os.path.expanduser("~/.netrc")).hosts
            if entry := hosts.get(url.netloc) or hosts.get(url.hostname or ""):
                return f"{entry[0]}:{entry[2]}".encode()
    return None


def _reason(error: Exception) -> str:
    if isinstance(error, ValueError):  # its text may quote a part of a password
        return "the URL, or that in https_proxy, is not valid"
    if isinstance(error, HTTPException):
        return f"the reply is cut off or malformed ({type(error).__name__})"
    return str(error.reason if type(error) is URLError else error)


def _is_missing(error: Exception) -> bool:
    if isinstance(error, HTTPError):
        return error.code in (HTTPStatus.NOT_FOUND, HTTPStatus.GONE)
    return isinstance(error, URLError) and isinstance(error.reason, FileNotFoundError)


def _unpack(archive: bytes, root: Path) -> None:
    partial = root.with_name("download")
    with ZipFile(BytesIO(archive)) as files:
        files.extractall(partial)
    unpacked = partial / f"{_MODULE}@{_VERSION}"
    for program in *unpacked.glob("bin/*"), *unpacked.glob("pkg/tool/*/*"):
        program.chmod(0o755)
    for manifest in unpacked.rglob("_go.mod"):  # a module's archive can have no other module
        manifest.rename(manifest.with_name("go.mod"))
    unpacked.rename(root)
