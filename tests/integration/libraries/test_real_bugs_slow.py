"""Each real bug is confirmed without raft-ref: its test passes on the release, and fails with it.

The test is the release's own, or is in ``tests/libraries/FOLDER/history``.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache
from pathlib import Path

import pytest

from model_check.bench.real_bugs.corpus import files_with_bug, select_bugs
from model_check.building.build import adapter_variants
from model_check.building.catalogue import choose
from model_check.building.checkout import Files, mirror, read_files
from model_check.building.processes import run_tool
from model_check.building.release import release_files, temporary_project
from model_check.building.toolchain import Toolchain
from tests.support.libraries import LIBRARIES, require_tools
from tests.support.library_builds import PLUGIN

pytestmark = pytest.mark.slow("history")


EDITS = [
    pytest.param(name, bug, id=f"{name}-{bug.commit}") for name, bug in select_bugs() if bug.edits
]
RELEASES = [pytest.param(name, bug, id=bug.commit) for name, bug in select_bugs() if bug.affected]


@pytest.fixture(scope="module")
def tools_of() -> Iterator[Callable[[str], Toolchain]]:
    """One project for each library, so that its bugs share the compiled dependencies."""
    with ExitStack() as projects:

        @cache
        def project(name: str) -> Toolchain:
            require_tools(name)
            return projects.enter_context(temporary_project(choose(name)))

        yield project


def our_tests(tools: Toolchain) -> Path:
    return LIBRARIES / tools.choice.library.directory.name


def result_of(tools: Toolchain, command: list[str], passed: str, failed: str) -> bool:
    """Whether the command prints ``passed``. A failed build or a missing test is no result."""
    program = tools.find_tool(command[0])
    _, output = run_tool([program, *command[1:]], tools.work / "adapter", tools.environment())
    print(output)
    assert (passed in output) != (failed in output)
    return passed in output


def go_result(tools: Toolchain, files: Files, test: str) -> bool:
    mirror(files, tools.work / "adapter")
    pattern = "/".join(f"^{part}$" for part in test.split("/"))
    command = [
        "go",
        "test",
        "-v",
        "-vet=off",
        "-gcflags=-N -l",
        "-timeout=2m",
        f"-run={pattern}",
        ".",
    ]
    return result_of(tools, command, f"--- PASS: {test} ", f"--- FAIL: {test} ")


def passes_in_go(tools: Toolchain, files: Files, test: str) -> bool:
    return go_result(tools, {**files, **read_files(our_tests(tools) / "history")}, test)


def passes_in_rust(tools: Toolchain, files: Files, test: str) -> bool:
    library = tools.choice.library
    project = {**adapter_variants(library)[0], **read_files(our_tests(tools))}
    project["adapter.rs"] = b"fn main() {}"  # Cargo builds all programs before a test
    project["Cargo.toml"] += (
        '[[test]]\nname = "history"\npath = "history/history.rs"\n[profile.test]\ndebug = false\n'
        f'[patch.crates-io.{library.package}]\npath = "../source"\n'
    ).encode()
    mirror(project, tools.work / "adapter")
    mirror(files, tools.work / "source")
    command = ["cargo", "test", "--test=history", "--", "--exact", test]
    return result_of(tools, command, " 1 passed; 0 failed", " 0 passed; 1 failed")


def passes_in_java(tools: Toolchain, files: Files, test: str) -> bool:
    mirror(files, tools.work / "source")
    if not (tools.work / "adapter/jars").exists():
        without_library = f"-DexcludeArtifactIds={tools.choice.library.package.partition(':')[2]}"
        tools.run("mvn", f"{PLUGIN}:copy-dependencies", "-DoutputDirectory=jars", without_library)
    sources = [*our_tests(tools).rglob("*.java"), *(tools.work / "source").rglob("[A-Z]*.java")]
    tools.run("javac", "-encoding", "UTF-8", "-cp", "jars/*", "-d", "classes", *sources)
    command = ["java", "-cp", f"classes{os.pathsep}jars/*", "History", test]
    return result_of(tools, command, f"{test} passed", f"{test} failed")


PASSES = {"go": passes_in_go, "rust": passes_in_rust, "java": passes_in_java}


@pytest.mark.parametrize(("name", "bug"), EDITS)
def test_the_release_passes(name, bug, tools_of):
    passes = PASSES[choose(name).library.language]
    assert passes(tools_of(name), release_files(name, bug.release), bug.test)


@pytest.mark.parametrize(("name", "bug"), EDITS)
def test_the_edited_release_fails(name, bug, tools_of):
    passes = PASSES[choose(name).library.language]
    assert not passes(tools_of(name), files_with_bug(name, bug), bug.test)


@pytest.mark.parametrize(("name", "bug"), RELEASES)
def test_only_the_affected_release_has_the_bug(name, bug, tools_of):
    """Such a bug is a known bug of a tested release, whose test passes while the bug exists."""
    tools, library = tools_of(name), choose(name).library
    tests = {path.name: path.read_bytes() for path in our_tests(tools).glob("*_test.go")}
    for version in (bug.affected, bug.release):
        adapter = adapter_variants(library)[library.versions.index(version)]
        module = adapter["go.mod"].replace(library.versions[0].encode(), version.encode())
        files = tests | {"go.mod": module, "go.sum": adapter["go.sum"], "api.go": adapter["api.go"]}
        files["kit/go.mod"] = adapter["kit/go.mod"]
        assert go_result(tools, files, bug.test) == (version == bug.affected)
