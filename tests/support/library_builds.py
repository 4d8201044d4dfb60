"""The tests that each shipped adapter must pass with its real toolchain."""

import re
import tomllib
from pathlib import Path

from model_check.building.build import adapter_variants
from model_check.building.catalogue import choose, libraries
from model_check.building.checkout import mirror
from model_check.building.release import release_files
from tests.support.libraries import (
    LIBRARIES,
    adapter_command,
    project,
    report_on,
    require_tools,
    run_on,
)

PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0"
BUILT_ON_EACH_COMMIT = ("etcd-raft", "raft-rs")
LINTED_ON_EACH_COMMIT = (*BUILT_ON_EACH_COMMIT, "microraft")
"""The slow tests build and lint all other libraries."""
STEPPED = tuple(name for name, library in libraries().items() if not library.has_threads)
EDITED = b"edited in the fork"


def fork_of(name: str) -> dict[str, bytes]:
    """The source of a release, with another name and one edited message."""
    library = choose(name).library
    settings = tomllib.loads((LIBRARIES / library.directory.name / "fork.toml").read_text("utf-8"))
    package, version = library.package, settings.get("version", library.versions[0])
    message = settings["message"].encode()
    require_tools(name)
    old, new = {
        "go": (f'(?<=[ "]){package}', "example.test/fork"),  # not in protobuf's descriptors
        "rust": (f'"{package}"\nversion = "{version}"', '"fork"\nversion = "9.0.0"'),
        "java": ("", ""),
    }[library.language]
    return {
        path: re.sub(old.encode(), new.encode(), content).replace(message, EDITED)
        for path, content in release_files(name, version).items()
    }


def is_edited(command: tuple[str, ...]) -> bool:
    build = Path(next(word for word in command if "/builds/" in word).lstrip("@")).parent
    return any(EDITED in path.read_bytes() for path in build.glob("adapter*"))


def lint(name: str) -> None:
    """Run the language's linter on the adapter, for each API."""
    library = choose(name).library
    for api, files in enumerate(adapter_variants(library)):
        if "replacements.toml" in files:  # for a branch, which the registry does not have
            continue
        with project(name, {}, api) as tools:
            if library.language == "go":
                release = choose(f"{name}@{library.versions[api]}")
                for path in (tools.work / "adapter").glob("*.go"):
                    path.write_text(path.read_text().replace(library.package, release.package))
                tools.run("go", "get", f"{release.package}@v{release.version}")
                tools.run("go", "vet", ".")
            elif library.language == "java":
                version = f"-Dlibrary.version={library.versions[api]}"
                tools.run("mvn", f"{PLUGIN}:copy-dependencies", version, "-DoutputDirectory=jars")
                sources = (each for each in files if each.endswith(".java"))
                tools.run("javac", "-Xlint:all", "-Werror", "-cp", "jars/*", *sources)
            else:
                printed = tools.run("cargo", "clippy", "--release", "--locked")
                assert not re.search(r"`.*` \(bin .* generated \d+ warning", printed), printed


class BuildTests:
    """A subclass gives the parameter ``name``."""

    def test_a_fork_is_built_and_left_unchanged(self, name, tmp_path, monkeypatch):
        source = tmp_path / "my fork"
        mirror(fork_of(name), source / "module")
        monkeypatch.setenv("GOFLAGS", "-mod=vendor")
        monkeypatch.setenv("GOWORK", str(source / "go.work"))
        monkeypatch.setenv("CARGO_TARGET_DIR", str(source / "target"))
        before = {path: path.stat().st_mtime_ns for path in source.rglob("*")}
        report = report_on(name, "adapter", "test", "--source", source)
        assert (report["verdict"], report["library"]["source"]) == ("passed", str(source)), report
        assert is_edited(adapter_command(name, source))
        assert not is_edited(adapter_command(name))
        assert {path: path.stat().st_mtime_ns for path in source.rglob("*")} == before

        broken = source / "module" / choose(name).library.marker
        broken.write_bytes(broken.read_bytes() + b"}")
        done = run_on(name, "conform", "--source", source)
        assert (done.returncode, done.stdout) == (2, "")
        assert re.search(rf"does not compile by itself .*{broken.name}:\d+", done.stderr), (
            done.stderr
        )

    def test_an_unknown_version_is_named(self, name):
        done = run_on(f"{name}@3.99.0", "conform")
        assert (done.returncode, done.stdout) == (2, "")
        assert "finds no version 3.99.0" in done.stderr
