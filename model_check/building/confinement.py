"""Sandboxes a user's build command, when raft-ref runs it in a copy of the user's Raft project.

A copy has an older revision, or instrumented sources. If its build installed anything, it would
replace the user's real programs. So it may change only that copy, and the caches of toolchains.

Linux's Landlock enforces that where the kernel has it. On every system, environment variables make
the usual tools install into the copy, so that a build with an install step still works.

A build may also write to its own ``$TMPDIR``. If it fails because another write was denied, the
exit code is 3. The network stays open, so a daemon such as Docker is not confined.
"""

import os
import re
import shutil
import sys
import tempfile
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from model_check.building.errors import WriteDenied
from model_check.building.go_settings import go_settings
from model_check.building.processes import run_tool
from raft_ref.support import landlock
from raft_ref.support.text import abridged

_CACHES: dict[tuple[str, str], tuple[str, ...]] = {
    ("XDG_CACHE_HOME", "~/.cache"): ("",),
    ("XDG_DATA_HOME", "~/.local/share"): ("uv/python", "pnpm/store", "kotlin"),
    ("XDG_RUNTIME_DIR", ""): ("ccache-tmp",),
    ("GOPATH", "~/go"): ("pkg",),
    ("CARGO_HOME", "~/.cargo"): ("registry", "git", ".package-cache", ".package-cache-mutate"),
    ("RUSTUP_HOME", "~/.rustup"): ("toolchains", "downloads", "tmp", "update-hashes"),
    ("GRADLE_USER_HOME", "~/.gradle"): ("",),
    ("MAVEN_USER_HOME", "~/.m2"): ("wrapper",),
    ("CCACHE_DIR", "~/.ccache"): ("",),
    ("CONAN_HOME", "~/.conan2"): ("p",),
    ("NUGET_PACKAGES", "~/.nuget/packages"): ("",),
    ("npm_config_cache", "~/.npm"): ("",),
    ("HOME", ""): (".ivy2/cache", ".sbt/boot", ".hex/packages", ".yarn/berry", ".cabal/packages"),
    **{(name, ""): ("",) for name in ("GOCACHE", "GOMODCACHE", "GOTMPDIR", "SCCACHE_DIR")},
    **{(name, ""): ("",) for name in ("PIP_CACHE_DIR", "UV_CACHE_DIR", "NPM_CONFIG_CACHE")},
}
"""The writable caches. A key is the variable that names a tool's folder, and its default. A value
lists the caches in that folder, where ``""`` is the whole folder."""
_MADE_FOR = {
    "go.mod": ("XDG_CACHE_HOME", "GOPATH", "GOCACHE", "GOMODCACHE"),
    "Cargo.toml": ("CARGO_HOME",),
}
"""By manifest: the variables whose caches are created beforehand, since a confined tool cannot."""
_DENIED = re.compile(r"(?im)^.*(?:permission denied|AccessDenied|EACCES|no new privileges).*")


@dataclass(frozen=True)
class Confinement:
    """The limits of the commands that run for the copy in the directory ``place``."""

    place: Path
    manifests: Collection[str]
    """The names of the copy's files. Manifests such as ``go.mod`` tell which tools it needs."""
    original: Path | None = None
    """The user's checkout."""

    @cached_property
    def writable(self) -> list[Path]:
        """The paths that a build may change."""
        caches = [*self._caches()]
        if "pom.xml" in self.manifests:
            caches.append(repository := maven_repository())
            with suppress(OSError):
                repository.mkdir(parents=True, exist_ok=True)
        # A "cache" that contains the user's checkout or home directory must stay read-only.
        own = [it.resolve() for it in (self.original, Path(os.path.expanduser("~"))) if it]
        caches = [it for it in caches if not any(each.is_relative_to(it.resolve()) for each in own)]
        return [self.place, *caches]

    def _caches(self) -> Iterator[Path]:
        settings = go_settings()
        needed = {name for manifest in self.manifests for name in _MADE_FOR.get(manifest, ())}
        for (variable, default), names in _CACHES.items():
            folder = os.path.expanduser(settings.get(variable, default).partition(os.pathsep)[0])
            for path in (Path(folder, name) for name in names if os.path.isabs(folder)):
                # Cargo's ".package-cache" entries are lock files, not folders.
                if variable in needed and not path.name.startswith(".package"):
                    with suppress(OSError):
                        path.mkdir(parents=True, exist_ok=True)
                yield path

    def run(
        self,
        command: Sequence[str | Path],
        directory: Path,
        environment: Mapping[str, str],
        pass_fds: Sequence[int] = (),
    ) -> tuple[int, str]:
        """Call `run_tool` within these limits, and with an empty temporary directory. The shared
        one may hold anything of the user's."""
        shutil.rmtree(temporary := self.place / "tmp", ignore_errors=True)
        temporary.mkdir(exist_ok=True)
        java = f'{environment.get("JAVA_TOOL_OPTIONS", "")} "-Djava.io.tmpdir={temporary}"'
        environment = {**environment, "TMPDIR": str(temporary), "JAVA_TOOL_OPTIONS": java.strip()}
        return run_tool(command, directory, environment, pass_fds, self.writable)

    def launcher(self) -> tuple[str, ...]:
        """Return the prefix that confines an adapter's command. Unlike a build, an adapter may
        write to the shared temporary directories."""
        if not landlock.version():
            return ()
        paths = map(str, (*filter(os.path.exists, self.writable), *_shared_temporary()))
        return sys.executable, "-I", "-S", landlock.__file__, *paths, "--"


def require_no_denial(what: str, output: str) -> None:
    """Raise `WriteDenied` if the ``output`` of a confined build that has failed shows a denial."""
    if landlock.version() and (found := _DENIED.search(output)):
        raise WriteDenied(
            f"{what} was stopped from writing outside its copy ({abridged(found[0].strip(), 300)})"
            ": let it write only below the project, in $TMPDIR, or in the user's cache directory"
        )


def maven_repository() -> Path:
    """Return Maven's local repository."""
    texts = [os.environ.get("MAVEN_OPTS", "")]
    with suppress(OSError):
        settings = Path(os.path.expanduser("~/.m2/settings.xml")).read_text("utf-8", "replace")
        texts.append(re.sub(r"(?s)<!--.*?-->", "", settings))
    found = re.search(r"(?:-Dmaven\.repo\.local=|<localRepository>\s*)([^\s<]+)", " ".join(texts))
    path = found[1].replace("${user.home}", "~") if found else "~/.m2/repository"
    return Path(os.path.expanduser(path)).absolute()


def _shared_temporary() -> tuple[str, ...]:
    return tempfile.gettempdir(), "/tmp", "/var/tmp", landlock.SHARED_MEMORY  # noqa: S108
