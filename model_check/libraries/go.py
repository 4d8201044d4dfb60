"""Building an adapter with Go. A checkout becomes a ``replace`` directive."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from model_check.libraries.checkout import Files, mirror
from model_check.libraries.go_runtime import is_of_overlay, virtual_time_flags
from model_check.libraries.toolchain import CompileError, OutputPatterns, Toolchain


class Go(Toolchain):
    """The go command."""

    tools = ("go",)
    remedy = "install the current Go from https://go.dev/dl"
    plumbing = "protocol.go"
    patterns = OutputPatterns(
        download=r"^go: downloading (.+)",
        too_old=r"requires go ?>=|requires Go \d|invalid go version|toolchain not available"
        r"|unknown directive|is not in (GOROOT|std)|unknown flag -buildvcs",
        no_network=r"dial tcp|GOPROXY=off|proxyconnect|x509:|TLS handshake|: 50\d [A-Z]"
        r"|connection reset|Could not resolve host",
        no_version=r"PACKAGE.*(unknown revision|invalid|: 4\d\d |no such file)",
        error=r"\.go:\d+",
    )

    @classmethod
    def package_in(cls, directory: Path) -> str | None:
        """The module path in ``go.mod``."""
        path = directory / "go.mod"
        text = path.read_text("utf-8", "replace") if path.is_file() else ""
        found = re.search(r'^\s*module[\s("]+([^\s"]+)', text, re.MULTILINE)
        return found[1] if found else None

    def environment(self) -> Mapping[str, str]:
        """Proxies and caches stay; flags, workspaces and other platforms do not."""
        # With cgo, the runtime never finds all threads asleep, and virtual time stands still.
        without_cgo = {"CGO_ENABLED": "0"} if self.choice.library.has_threads else {}
        return (
            os.environ
            | without_cgo
            | {
                "GOFLAGS": "-mod=mod -trimpath -buildvcs=false",
                "GOWORK": "off",
                "GO111MODULE": "on",
                "GOOS": "",
                "GOARCH": "",
            }
        )

    def compile(self, files: Files, output: Path) -> None:
        """Point ``go.mod`` at the release or the checkout, and build."""
        package = self.choice.library.package
        if self.checkout is None:
            mirror(files, self.work / "adapter")
            self.run("go", "mod", "edit", f"-require={package}@v{self.choice.version}")
        else:
            module = self.package_in(self.work / "source" / self.checkout.package) or package
            old, new = f'"{package}'.encode(), f'"{module}'.encode()  # the imports of a fork
            mirror(
                {name: it.replace(old, new) for name, it in files.items()}, self.work / "adapter"
            )
            edits = self._replacements(module, Path("../source", self.checkout.package))
            self.run("go", "mod", "edit", f"-droprequire={package}", *edits)
        target = "-o", output / self.program, "."
        if not self.choice.library.has_threads:
            self.run("go", "build", *target)
            return
        root = Path(self.run("go", "env", "GOROOT").splitlines()[-1])
        repeatable, plain = virtual_time_flags(root, self.work)
        try:
            self.run("go", "build", *repeatable, *target)
        except CompileError as error:
            if not is_of_overlay(error.output):
                raise
            self.run("go", "build", *plain, *target)

    def _replacements(self, module: str, directory: Path) -> Iterator[str]:
        """The checkout's own are repeated, since Go obeys only those of the main module."""
        printed = self.run("go", "mod", "edit", "-json", directory / "go.mod")
        for each in json.loads(printed[printed.index("{") :]).get("Replace") or ():
            old, new = ("@".join(each[side].values()) for side in ("Old", "New"))
            yield f"-replace={old}={new if 'Version' in each['New'] else directory / new}"
        major = re.search(r"[/.]v(\d+)$", module)
        yield f"-require={module}@v{major[1] if major else 0}.0.0"
        yield f"-replace={module}={directory}"
