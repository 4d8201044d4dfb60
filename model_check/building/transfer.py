"""Copies a built adapter to the other machines of a Ray cluster.

An *adapter* is the program through which the checker drives a Raft library. A search that is spread
over several machines needs it on each.

`installer_of` packs the compiled files on the machine that built them. A worker unpacks them into
its own build cache when it first starts the adapter. So workers need no compiler, registry or
checkout, and all of them check the same program.
"""

import platform
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from model_check.building.build import TOOLCHAINS
from model_check.building.cache import BuildCache
from model_check.building.catalogue import LibraryChoice
from model_check.building.checkout import Files, mirror
from model_check.building.errors import TargetError
from model_check.building.maven import CLASS_ARCHIVE
from model_check.stepped.protocol.cluster import LOCAL_COMMANDS
from model_check.stepped.protocol.process import AdapterFailed


def installer_of(choice: LibraryChoice, command: tuple[str, ...]) -> Callable[[], None]:
    """Pack the build that ``command`` starts, and return a picklable function for Ray's workers.

    Once a worker has called that function, it starts its own copy of the build for ``command``.
    """
    build = TOOLCHAINS[choice.library.language].build_of(command)
    files = {
        path.relative_to(build).as_posix(): path.read_bytes()
        for path in build.rglob("*")
        # The JVM's archive of loaded classes fits only the JVM and directory that made it.
        if path.is_file() and path.name != CLASS_ARCHIVE
    }
    return _PackedBuild(choice, command, build.name, _platform(), files).register


def _platform() -> str:
    return f"{platform.system()} on {platform.machine()}"


@dataclass(frozen=True)
class _PackedBuild:
    """A build's files, with its command, cache key and platform on the original machine."""

    choice: LibraryChoice
    command: tuple[str, ...]
    key: str
    built_for: str
    files: Files

    def register(self) -> None:
        """Redirect `command` to a local copy in this process. The copy is installed only when the
        adapter first starts, since an error at that point reaches the user."""
        LOCAL_COMMANDS[self.command] = cache(self._local_command)

    def _local_command(self) -> tuple[str, ...]:
        """Install the build on this machine if necessary, and return the command that starts it."""
        language = self.choice.library.language
        problem = f"cannot install the adapter for {self.choice} on the node {platform.node()}"
        if language != "java" and self.built_for != _platform():
            raise AdapterFailed(
                f"{problem}: it was built for {self.built_for}, not {_platform()}; use nodes of "
                "one kind"
            )
        try:
            return TOOLCHAINS[language].command(self._install(TOOLCHAINS[language].program))
        except TargetError as error:
            raise AdapterFailed(f"{problem}: {error}") from None
        except OSError as error:
            remedy = "set XDG_CACHE_HOME there to a writable directory with free space"
            raise AdapterFailed(f"{problem}: {error}; {remedy}") from None

    def _install(self, program: str) -> Path:
        """Write the build to this machine's cache if it is missing, and return its directory."""
        # A copy gets its own key: it may need a newer C library than a build made here would.
        builds = BuildCache(self.choice.name)
        key = f"{self.key}-copy"
        while (build := builds.use(self.key, program) or builds.use(key, program)) is None:
            with builds.locked(lambda: None):
                if builds.use(key, program) is None:
                    output = builds.work / "copy"
                    mirror(self.files, output)
                    (output / program).chmod(0o755)
                    builds.add(key, output)
        return build
