"""Finds the installed Go, and builds programs with it.

`GoInstallation` has the settings for every Go build of raft-ref, including that of a student's Raft
by ``raft-ref lab``. `Go` uses them to build an adapter, with the shared ``protocol.go``. The
adapter's ``go.mod`` requires the chosen release, or gets a ``replace`` directive for a copy of the
user's checkout. A library with its own threads is built to run in virtual time; see `go_runtime`.

An *adapter* is a small program that links a Raft library, so that the checker can drive it.
"""

import json
import os
import re
import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from model_check.building.checkout import Files, mirror
from model_check.building.errors import TargetError
from model_check.building.go_runtime import virtual_time
from model_check.building.probes.go import add_go_probes
from model_check.building.processes import run_tool
from model_check.building.toolchain import CompileError, OutputPatterns, Toolchain

OLDEST_MINOR = 16
"""The oldest usable minor version of Go 1: the first whose ``go env`` prints its version. A course
may prescribe an old Go to the users of ``lab``."""


class GoUnusable(TargetError):
    """No working Go is installed."""

    def __init__(self, message: str, details: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.details = tuple(details)
        """The lines that Go has printed."""


@dataclass(frozen=True)
class GoInstallation:
    """An installed Go, as ``go env`` describes it."""

    program: Path
    root: Path
    """The GOROOT, which has the sources of the standard library."""
    version: str
    """The name of the release, such as ``go1.22.3``."""
    host_os: str
    host_arch: str
    failed_download: str = ""
    """The error of Go if it could not download the release that was asked for."""

    @property
    def minor(self) -> int:
        """The minor version: 22 for ``go1.22.3``."""
        return minor_in(self.version) or 0

    def is_standard(self, path: str) -> bool:
        """Return whether an import path names a package of the standard library."""
        return path == "C" or (not path.startswith(".") and (self.root / "src" / path).is_dir())

    def environment(self, flags: str = "", *, allows_cgo: bool = False) -> dict[str, str]:
        """Return the environment variables for building a program that runs on this machine.

        The user's proxies and caches stay. Flags, workspace and target platform are replaced.
        """
        # No value may be empty: Go would then use the one that "go env -w" has stored.
        settings = {
            "GOFLAGS": flags or " ",
            "GOWORK": "off",
            "GO111MODULE": "on",
            "GOOS": self.host_os,
            "GOARCH": self.host_arch,
        }
        # No seed controls C code and its threads.
        if not allows_cgo:
            settings["CGO_ENABLED"] = "0"
        return os.environ | settings

    def run(
        self,
        arguments: Sequence[str | Path],
        directory: Path,
        variables: Mapping[str, str] | None = None,
    ) -> None:
        """Run exactly this Go in ``directory``, whichever version the ``go.mod`` there asks for.

        ``variables`` are added to its environment.

        Raises:
            CompileError: if the command fails.
        """
        environment = self.environment() | {"GOTOOLCHAIN": "local", "GOROOT": str(self.root)}
        environment |= variables or {}
        exit_code, output = run_tool([self.program, *arguments], directory, environment)
        if exit_code:
            raise CompileError(f"go {arguments[0]} has failed", output)


def minor_in(text: str) -> int | None:
    """Return the minor version of Go in the name of a release, or in the text of a ``go.mod``.

    >>> minor_in("go1.22.3"), minor_in("go 1.15"), minor_in("module lab")
    (22, 15, None)
    """
    found = re.search(r"\bgo[ \t]*1\.(\d+)", text)
    return int(found[1]) if found else None


def find_go(directory: Path, *, may_switch: bool = True) -> GoInstallation:
    """Return the Go that ``go test`` would use in ``directory``.

    A ``go.mod`` there may switch to another version. If that fails, or without ``may_switch``, the
    result is the Go on the PATH.

    Raises:
        GoUnusable: if there is none, or if it is too old.
    """
    if (program := shutil.which("go")) is None:
        raise GoUnusable("there is no go on the PATH: install Go from https://go.dev/dl")
    program = os.path.abspath(program)
    names = "GOROOT", "GOVERSION", "GOHOSTOS", "GOHOSTARCH"
    local = os.environ | {"GOTOOLCHAIN": "local", "GOWORK": "off", "GOFLAGS": " "}
    lines: list[str] = []
    failed_download = ""
    for environment in [dict(os.environ), local] if may_switch else [local]:
        try:
            exit_code, output = run_tool([program, "env", *names], directory, environment)
        except OSError as error:
            raise GoUnusable(f"cannot start {program}: {error.strerror}") from None
        lines = output.splitlines()
        if exit_code or len(lines) < len(names):
            failed_download = " ".join(output.partition("go: download ")[2].split())
            continue
        root, version, host_os, host_arch = lines[-len(names) :]  # warnings come first
        if (minor_in(version) or 0) >= OLDEST_MINOR:
            in_root = Path(root, "bin", "go")
            chosen = in_root if in_root.exists() else Path(program)
            return GoInstallation(chosen, Path(root), version, host_os, host_arch, failed_download)
    problem = f"{program} does not work, or is older than 1.{OLDEST_MINOR}"
    if lines and lines[0].startswith("go: "):
        problem += f" ({lines[0]})"
    raise GoUnusable(f"{problem}: correct its settings, or install a newer Go", lines)


class Go(Toolchain):
    """The go command, during the build of one adapter."""

    tools = ("go",)
    remedy = "install the current Go from https://go.dev/dl"
    protocol_file = "protocol.go"
    manifest = "go.mod"
    patterns = OutputPatterns(
        download=r"^go: downloading (.+)",
        too_old=r"requires go ?>=|requires Go \d|invalid go version|toolchain not available"
        r"|unknown directive|is not in (GOROOT|std)|unknown flag -buildvcs",
        no_network=r"dial tcp|GOPROXY=off|proxyconnect|x509:|TLS handshake|: 50\d [A-Z]"
        r"|connection reset|Could not resolve host",
        no_version=r"PACKAGE.*(unknown revision|invalid|: 4\d\d |no such file)",
        error=r"\.go:\d+",
        in_library=r"^\w[\w/.-]*\.go:\d+",
        bad_setting=r"^go: creating work dir|C compiler .* not found|build cache (at|is)"
        r"|GO\w+ entry is relative|could not create module cache",
        in_adapter=r"^\./\w+\.go:\d+",
    )

    @classmethod
    def package_in(cls, directory: Path) -> str | None:
        """Return the module path in the ``go.mod`` of ``directory``, if there is one."""
        path = directory / "go.mod"
        text = path.read_text("utf-8", "replace") if path.is_file() else ""
        found = re.search(r'^\s*module[\s("]+([^\s"]+)', text, re.MULTILINE)
        return found[1] if found else None

    @cached_property
    def _installation(self) -> GoInstallation:
        """The Go on the PATH. During the build, it may hand over to a newer one for ``go.mod``."""
        return find_go(self.work, may_switch=False)

    def environment(self) -> Mapping[str, str]:
        """Return the build's environment variables, which let Go update ``go.mod``."""
        flags = "-mod=mod -trimpath -buildvcs=false"
        return self._installation.environment(flags, allows_cgo=not self.choice.library.has_threads)

    def compile(self, files: Files, output: Path) -> None:
        """Point ``go.mod`` at the release or the checkout, and build."""
        package = self.choice.library.package
        module = self.choice.package
        if self.checkout is not None:
            module = self.package_in(self.work / "source" / self.checkout.package) or package
        # A fork, or a release under a former name, needs other imports and names of symbols.
        old, new = package.encode(), module.encode()
        sources = {name: text.replace(old, new) for name, text in files.items() if ".go" in name}
        mirror({**files, **sources}, self.work / "adapter")
        if self.checkout is None:
            edits = [f"-require={module}@v{self.choice.version}"]
        else:
            edits = [*self._replacements(module, Path("../source", self.checkout.package))]
        self.run("go", "mod", "edit", f"-droprequire={package}", *edits)
        if self.instrumentation != "none":
            add_go_probes(self, module).write(output)
        target = "-o", output / self.program, "."
        if not self.choice.library.has_threads:
            self.run("go", "build", *target)
            return
        self.run("go", "list", "-e", "-deps", ".")  # a dependency may ask for a newer toolchain
        root = Path(self.run("go", "env", "GOROOT").splitlines()[-1])
        flags, variables = virtual_time(root, self.work / "overlay")
        self.run("go", "build", *flags, *target, variables=variables)

    def download_release(self, files: Files) -> Path:
        """Return the directory of the release in Go's module cache."""
        mirror(files, self.work / "adapter")
        release = f"{self.choice.package}@v{self.choice.version}"
        printed = self.run("go", "mod", "download", "-json", release)
        return Path(json.loads(printed[printed.index("{") :])["Dir"])

    def _replacements(self, module: str, directory: Path) -> Iterator[str]:
        """Yield the flags for ``go mod edit`` that take ``module`` from the checkout's
        ``directory``.

        The checkout's own ``replace`` directives are repeated, since Go obeys only the main
        module's.
        """
        printed = self.run("go", "mod", "edit", "-json", directory / "go.mod")
        for directive in json.loads(printed[printed.index("{") :]).get("Replace") or ():
            old, new = ("@".join(directive[side].values()) for side in ("Old", "New"))
            yield f"-replace={old}={new if 'Version' in directive['New'] else directory / new}"
        # A replaced module still needs a version, whose major number must fit its path.
        major = re.search(r"[/.]v(\d+)$", module)
        yield f"-require={module}@v{major[1] if major else 0}.0.0"
        yield f"-replace={module}={directory}"
