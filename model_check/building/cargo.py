"""Builds the adapter for a Raft library in Rust, with Cargo.

An *adapter* is a small program that links the library, and lets the checker feed its servers one
event at a time. `build` calls this subclass of `toolchain.Toolchain`.

The adapter's ``Cargo.toml`` is rewritten to depend on the chosen release, or on a copy of the
user's checkout. A checkout becomes a path dependency: Cargo would ignore a ``[patch]`` whose
version differs, and build the release instead.
"""

import json
import os
import re
import shutil
import sys
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from model_check.building.checkout import Files, directories, mirror
from model_check.building.errors import TargetError
from model_check.building.toolchain import DEEPEST_PACKAGE, OutputPatterns, Toolchain

_MANIFEST = "Cargo.toml"
_WRAPPER = "rustc-with-coverage"
_WITH_COVERAGE = """#!/bin/sh
case "$CARGO_CRATE_NAME" in
adapter | {crate}) exec "$@" -Cinstrument-coverage {flags} ;;
esac
exec "$@"
"""
"""A wrapper of rustc that instruments the library, and the adapter, in which the library's generic
code is compiled. ``RUSTFLAGS`` would rebuild and slow down all dependencies."""


class Cargo(Toolchain):
    """Cargo and the Rust compiler."""

    tools = ("cargo",)
    remedy = "install the current Rust from https://rustup.rs, or run rustup update"
    protocol_file = "protocol.rs"
    manifest = _MANIFEST
    patterns = OutputPatterns(
        download=r"^ *Downloaded (\S+ v\S+)",
        too_old=r"requires rustc|rustc \S+ is not supported|lock file version|feature `edition"
        r"|older than the `\d+` edition|rustup could not choose|toolchain .* is not installed"
        r"|use of unstable library feature",
        no_network=r"failed to download|download of .* failed|network failure|offline mode"
        r"|--offline was specified",
        no_version=r"failed to select a version for the requirement `PACKAGE ",
        error=r"^error.*(\n *-->)?",
        in_library=r"^error.*\n *--> [\w/-]*(?<![\w-])src/[\w/]+\.rs",
        in_adapter=r"could not compile `adapter`",
    )

    @classmethod
    def package_in(cls, directory: Path) -> str | None:
        """Return the name of the crate in ``directory``, if there is one."""
        name: str | None = _manifest_in(directory).get("package", {}).get("name")
        return name

    @classmethod
    def root_of(cls, package: Path, source: Path) -> Path:
        """Return the directory to copy: ``source``, or the crate's workspace if that lies above it.

        The crate may inherit settings from its workspace.
        """
        above = (package, *package.parents)
        workspace = next(
            (folder for folder in above if "workspace" in _manifest_in(folder)), source
        )
        return workspace if source.is_relative_to(workspace) else source

    def environment(self) -> Mapping[str, str]:
        """Return the user's environment variables, with our own target directory and flags.

        With these flags, lints fail no build, and panics name files relative to the checkout.
        """
        dropped = ("CARGO_PROFILE_", "CARGO_BUILD_TARGET", "CARGO_BUILD_BUILD_DIR", "CARGO_TERM_")
        flags = ("--cap-lints=warn", f"--remap-path-prefix={self.work / 'source'}=")
        wrapper = {"RUSTC_WRAPPER": str(self.work / _WRAPPER)}
        return {
            name: value for name, value in os.environ.items() if not name.startswith(dropped)
        } | {
            "CARGO_TARGET_DIR": str(self.work / "target"),
            "CARGO_ENCODED_RUSTFLAGS": "\x1f".join(flags),
            "CARGO_TERM_COLOR": "never",
            **(wrapper if self.instrumentation == "coverage" else {}),
        }

    def compile(self, files: Files, output: Path) -> None:
        """Point ``Cargo.toml`` at the release or the checkout, and build."""
        self._write_project(files)
        build = ("build", "--release", "--bin=adapter", "--message-format=json-render-diagnostics")
        try:  # otherwise, Cargo asks the registry whenever the lock file has to change
            self.run("cargo", "tree", "--offline", "--edges=no-dev")
            offline = ["--offline"]
        except TargetError:
            offline = []
        printed = self.run("cargo", *build, *offline)
        executables = re.findall(r'"executable":("(?:[^"\\]|\\.)*")', printed)
        if executables:
            shutil.copy(json.loads(executables[-1]), output / self.program)

    def download_release(self, files: Files) -> Path:
        """Return the directory of the release in Cargo's cache."""
        package = self.choice.package
        # Without the adapter's features, which this release may not have.
        manifest = tomllib.loads(files[_MANIFEST].decode())
        manifest["dependencies"] = {package: {"default-features": False}}
        manifest.pop("features", None)
        self._write_project({**files, _MANIFEST: _manifest_text(manifest)})
        # Limit the query to this platform, or Cargo would fetch the dependencies of all.
        hosts = re.findall(r"(?m)^host: (\S+)", self.run("cargo", "-vV"))
        query = "metadata", "--format-version=1", *(f"--filter-platform={host}" for host in hosts)
        try:
            printed = self.run("cargo", *query, "--offline")
        except TargetError:
            printed = self.run("cargo", *query)
        for line in re.findall(r'(?m)^\{"packages".*', printed):
            for crate in json.loads(line)["packages"]:
                if crate["name"] == package:
                    return Path(crate["manifest_path"]).parent
        raise TargetError(
            f"the build left no adapter, since cargo lists no {package}: reinstall cargo"
        )

    def _write_project(self, files: Files) -> None:
        """Write the adapter's files, for the chosen library and instrumentation."""
        manifest = self._with_chosen_library(tomllib.loads(files[_MANIFEST].decode()))
        crate = manifest["dependencies"][self.choice.package].get("package", self.choice.package)
        settings: dict[str, object] = {"debug": "line-tables-only"}  # for the stack of a panic
        if self.instrumentation == "coverage":
            settings = {"codegen-units": 8}  # Cargo ignores a wrapper, but keeps profiles apart
            # Only macOS can map the counters to a file without this.
            flags = "" if sys.platform == "darwin" else "-Cllvm-args=-runtime-counter-relocation"
            script = _WITH_COVERAGE.format(crate=crate.replace("-", "_"), flags=flags)
            (self.work / _WRAPPER).write_text(script, "utf-8")
            (self.work / _WRAPPER).chmod(0o755)
        release = manifest.setdefault("profile", {}).setdefault("release", {})
        for name in ("adapter", crate):
            release.setdefault("package", {}).setdefault(name, {}).update(settings)
        mirror({**files, _MANIFEST: _manifest_text(manifest)}, self.work / "adapter")

    def failure(self, tool: str, output: str) -> TargetError:
        """Return the error for a failed command, without the JSON lines in Cargo's output."""
        return super().failure(tool, re.sub(r'(?m)^\{"reason".*\n', "", output))

    def _with_chosen_library(self, manifest: dict[str, Any]) -> dict[str, Any]:
        """Return the adapter's ``Cargo.toml``, changed to depend on the release or the checkout."""
        package = self.choice.library.package
        source = self.work / "source"
        dependencies = {
            name: {"version": requirement} if isinstance(requirement, str) else requirement
            for name, requirement in manifest["dependencies"].items()
        }
        manifest = manifest | {"dependencies": dependencies, "workspace": {}}
        if self.checkout is None:
            dependencies[package]["version"] = f"={self.choice.version}"
            return manifest
        crates = {package: source / self.checkout.package}
        for directory in directories(source, DEEPEST_PACKAGE):
            name = self.package_in(directory) or ""
            if name.startswith(f"{package}-"):  # a companion crate, such as raft-proto
                crates.setdefault(name, directory)
        for name in dependencies.keys() & crates.keys():
            del dependencies[name]["version"]
            dependencies[name] |= {
                "path": str(crates[name]),
                "package": self.package_in(crates[name]),
            }
        # Cargo obeys only the patches of the root.
        for registry, patches in _manifest_in(source).get("patch", {}).items():
            for name, patch in patches.items():
                moved = {"path": str(source / patch["path"])} if "path" in patch else {}
                manifest.setdefault("patch", {}).setdefault(registry, {})[name] = patch | moved
        return manifest


def _manifest_in(directory: Path) -> dict[str, Any]:
    """Return the parsed ``Cargo.toml`` of ``directory``; empty if there is none.

    Raises:
        TargetError: if it is malformed.
    """
    path = directory / _MANIFEST
    try:
        return tomllib.loads(path.read_text("utf-8-sig", "replace")) if path.is_file() else {}
    except tomllib.TOMLDecodeError as error:
        raise TargetError(f"{path} is not TOML 1.0: {error}; correct it") from None


def _manifest_text(manifest: Mapping[str, object]) -> bytes:
    import tomlkit  # not at the top, since a cached build needs no manifest

    return tomlkit.dumps(manifest).encode()
