"""Builds the adapter for a Raft library in Java. Maven fetches the jars, and javac compiles.

An *adapter* is a small program that links the library, and lets the checker feed its servers one
event at a time. `build` calls this subclass of `toolchain.Toolchain`.

The library's sources are compiled in place of its jar. So a checkout may use Maven or Gradle, and
nothing is installed into the user's local repository.
"""

import os
import re
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZipFile

from model_check.building.catalogue import Library
from model_check.building.checkout import Checkout, Files, mirror, read_files, without_saved_runs
from model_check.building.errors import TargetError
from model_check.building.probes.table import RUNTIMES, ProbeTable
from model_check.building.toolchain import CompileError, MissingSources, OutputPatterns, Toolchain

_PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0"
"""The Maven plugin that downloads jars into a directory."""
_ADAPTER_JAVA = "25"
_LIBRARY_JAVA = "17"
"""The release for which a library's sources are written. From Java 21 on, a stray semicolon among
MicroRaft's imports is an error."""
JACOCO_AGENT = "jacoco/org.jacoco.agent-runtime.jar"
JACOCO_CLI = "jacoco/org.jacoco.cli-nodeps.jar"
_JACOCO = "org.jacoco.agent:0.8.16:jar:runtime", "org.jacoco.cli:0.8.16:jar:nodeps"
_STANDARD_OUTPUT = b"new FileOutputStream(FileDescriptor.out)"
"""The expression with which the protocol file opens the stream for its replies."""
SOURCES = "src/main/java"
_RESOURCES = "src/main/resources"
CLASS_ARCHIVE = "classes.jsa"
"""A build's archive of loaded classes, which fits only one JVM and one directory."""
_JVM_OPTIONS = "jvm.options"
"""An adapter's file with arguments for ``java``."""
_RELEASE = "release.txt"
"""The file of an earlier API that names the release whose dependencies a checkout gets."""
_WARM_UP = "warm-up.jsonl"
"""An adapter's file with requests that load most of its classes."""


class Maven(Toolchain):
    """Maven and a JDK."""

    tools = ("mvn", "javac", "java")
    remedy = "install Maven 3.10 and a JDK 25 or later"
    protocol_file = "Protocol.java"
    program = "adapter.jar"
    manifest = "pom.xml"
    patterns = OutputPatterns(
        download=r"Downloaded from .*/(\S+)\.jar",
        too_old=r"release version \d+ not supported|invalid flag: --release|has wrong version"
        r"|requires Maven version|JAVA_HOME .*not defined correctly",
        no_network=r"Could not transfer|in offline mode|failed to transfer",
        no_version=r"(Could not find artifact|Failure to find) PACKAGE:|PACKAGE:\S+ was not found",
        error=r"error: |\[ERROR\]",
        in_library=rf"^{SOURCES}/\S+: error",
        in_adapter=r"^\w+\.java:\d+: error",
    )

    @classmethod
    def package_in(cls, directory: Path) -> str | None:
        """Return the name of ``directory`` if it is a module in Maven's standard layout."""
        return directory.name if (directory / SOURCES).is_dir() else None

    @classmethod
    def root_of(cls, package: Path, source: Path) -> Path:
        """Return the module's directory: no other part of the checkout is compiled."""
        return package

    @classmethod
    def find_package(cls, library: Library, source: Path) -> Path:
        """Return the module's directory, or ``source`` if that is an unpacked jar of sources."""
        return source if _is_unpacked(library, source) else super().find_package(library, source)

    @classmethod
    def read_checkout(cls, library: Library, source: Path) -> Checkout:
        """Return the module's files, in Maven's standard layout."""
        if not _is_unpacked(library, source):
            return super().read_checkout(library, source)
        files = without_saved_runs(read_files(source))
        return Checkout({f"{SOURCES}/{name}": text for name, text in files.items()}, Path())

    @classmethod
    def find_tool(cls, name: str) -> str:
        """Return the path of a tool, looking in ``JAVA_HOME`` first, as Maven does."""
        home = os.environ.get("JAVA_HOME")
        return (home and shutil.which(name, path=Path(home, "bin"))) or super().find_tool(name)

    @classmethod
    def command(cls, build: Path) -> tuple[str, ...]:
        """Return the ``java`` command that starts the adapter in the directory ``build``.

        The first call writes an archive of the loaded classes, which shortens later starts.
        """
        paths = os.pathsep.join(str(build / jar) for jar in (cls.program, "jars/*"))
        java = cls.find_tool("java"), f"@{build / _JVM_OPTIONS}", "-cp", paths
        archive = build / CLASS_ARCHIVE
        if not archive.exists():  # it has the paths of the jars, which `compile` does not know yet
            _archive_classes(java, archive)
        shared = [f"-XX:SharedArchiveFile={archive}"] if archive.exists() else []
        return *java, *shared, "Adapter"

    @classmethod
    def build_of(cls, command: Sequence[str]) -> Path:
        """Return the directory of the build that a result of `command` starts."""
        # The second word is "@" and the path of the build's file with options for the JVM.
        return Path(command[1].removeprefix("@")).parent

    def environment(self) -> Mapping[str, str]:
        """Return the user's environment variables, minus options for javac such as ``-Werror``."""
        return {name: value for name, value in os.environ.items() if name != "JDK_JAVAC_OPTIONS"}

    def compile(self, files: Files, output: Path) -> None:
        """Compile the adapter, and the checkout if there is one."""
        library = self.choice.library
        module = self.work / "source"
        classes = output / "classes"
        mirror(files, self.work / "adapter")
        if self.instrumentation == "coverage":
            files = self._add_jacoco(files, output)
        for name in (_JVM_OPTIONS, _WARM_UP):
            (output / name).write_bytes(files.get(name, b""))
        of_api = files.get(_RELEASE, b"").decode().strip() or library.versions[0]
        version = self.choice.version or of_api
        jars = output / "jars"
        self._fetch(
            "copy-dependencies", f"-Dlibrary.version={version}", f"-DoutputDirectory={jars}"
        )
        released = jars / f"{library.package.partition(':')[2]}-{version}.jar"
        # The checkout's sources take the place of the released jar. Its dependencies stay.
        if self.checkout is not None:
            if (module / _RESOURCES).is_dir():
                shutil.copytree(module / _RESOURCES, classes)
            if library.generated and not (module / SOURCES / library.generated).is_dir():
                _copy_generated(released, library.generated, classes)
            released.unlink(missing_ok=True)
            own = [it for it in (module / SOURCES).rglob("*.java") if it.stem != "module-info"]
            self._javac(_LIBRARY_JAVA, own, output)
        elif self.instrumentation == "coverage":
            _unpack_for_coverage(released, classes).write(output)
        self._javac(_ADAPTER_JAVA, [Path(it) for it in files if it.endswith(".java")], output)
        with ZipFile(output / self.program, "w") as jar:  # the JVM archives no loose classes
            for path in sorted(classes.rglob("*")):
                jar.write(path, path.relative_to(classes))
        shutil.rmtree(classes)
        if library.generated and self.choice.source:
            self.say(f"only {library.name} is from the checkout; other modules are from {version}")

    def failure(self, tool: str, output: str) -> TargetError:
        """Return the error for a failed tool. A release need not have a jar of sources."""
        if re.search(r"(Could not find artifact|Failure to find) \S+:jar:sources:", output):
            return MissingSources(f"{tool} finds no sources of {self.choice}")
        return super().failure(tool, output)

    def download_release(self, files: Files) -> Path:
        """Unpack the release's jar of sources as a module, and return its directory."""
        root = self.work / "release"
        jar = f"{self.choice.package}:{self.choice.version}:jar:sources"
        mirror(files, self.work / "adapter")
        shutil.rmtree(root, ignore_errors=True)
        self._fetch("unpack", f"-Dartifact={jar}", f"-DoutputDirectory={root / SOURCES}")
        return root

    def _add_jacoco(self, files: Files, output: Path) -> Files:
        """Download JaCoCo. Write and return the adapter's files, changed to save its data."""
        target = f"-DoutputDirectory={(output / JACOCO_AGENT).parent}"
        for jar in _JACOCO:
            self._fetch("copy", f"-Dartifact=org.jacoco:{jar}", "-Dmdep.stripVersion=true", target)
        protocol = files[self.protocol_file]
        assert _STANDARD_OUTPUT in protocol
        files = {
            **files,
            self.protocol_file: protocol.replace(_STANDARD_OUTPUT, b"new CoverageOutput()"),
            "CoverageOutput.java": (RUNTIMES / "CoverageOutput.java").read_bytes(),
        }
        mirror(files, self.work / "adapter")
        return files

    def _javac(self, release: str, sources: Sequence[Path], output: Path) -> None:
        """Compile ``sources`` for a release of Java, into the classes of the build ``output``."""
        options = ["--release", release, "-nowarn"]
        options.append("-J-XX:TieredStopAtLevel=1")  # javac ends before optimising it pays off
        options.append("-XDstringConcat=inline")  # otherwise, each start generates code for it
        paths = os.pathsep.join(str(output / jar) for jar in ("classes", "jars/*", JACOCO_AGENT))
        self.run("javac", *options, "-cp", paths, "-d", output / "classes", *sources)

    def _fetch(self, goal: str, *settings: str) -> None:
        self.run("mvn", "--batch-mode", "--update-snapshots", f"{_PLUGIN}:{goal}", *settings)


def _is_unpacked(library: Library, source: Path) -> bool:
    return (source / library.marker.removeprefix(f"{SOURCES}/")).is_file()


def _copy_generated(released: Path, folder: str, classes: Path) -> None:
    """Add a release's generated classes to a directory that has the checkout's resources.

    Raises:
        TargetError: if the checkout has changed a schema from which they are generated.
    """
    with ZipFile(released) as jar:
        for schema in classes.rglob("*.json"):
            name = schema.relative_to(classes).as_posix()
            if name not in jar.namelist() or jar.read(name).split() != schema.read_bytes().split():
                raise CompileError(
                    f"the checkout's schema {name} is not that of {released.stem}: generate its "
                    f"classes with the project's own build, and copy them to {SOURCES}/{folder}"
                )
        jar.extractall(classes, [name for name in jar.namelist() if name.startswith(folder)])


def _unpack_for_coverage(released: Path, classes: Path) -> ProbeTable:
    """Add the classes of a release without sources to a build, and return its files' names."""
    with ZipFile(released) as jar:
        names = [name for name in jar.namelist() if name.endswith(".class")]
        jar.extractall(classes, names)
    return ProbeTable({f"{SOURCES}/{re.split('[$.]', name)[0]}.java": "" for name in names})


def _archive_classes(java: Sequence[str], archive: Path) -> None:
    """Write an archive for class data sharing, if the JVM can and the cache is writable."""
    build = archive.parent
    with suppress(OSError, subprocess.SubprocessError), TemporaryDirectory(dir=build) as directory:
        written = Path(directory, archive.name)
        subprocess.run(  # noqa: S603 - the adapter
            [*java, f"-XX:ArchiveClassesAtExit={written}", "Adapter"],
            input=(build / _WARM_UP).read_bytes(),
            capture_output=True,
            check=True,
            timeout=30,
        )
        written.rename(archive)
