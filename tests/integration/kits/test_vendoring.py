"""An adapter in Go builds from the ``vendor`` folder of its Raft, without a network."""

from pathlib import Path

import pytest

from model_check.building.projects.base import choose_project_base
from model_check.building.projects.build import build_project
from model_check.building.projects.copies import built_copy
from model_check.building.projects.file import find_project
from model_check.cli.main import run
from tests.integration.packaging.shell import succeed
from tests.support.projects import commit, repository, write

__all__ = ["repository"]


def vendored(version, *, is_workspace):
    """A Raft that imports a module, which imports another whose path lies within its own."""
    home, modules = "raft/" * is_workspace, ("example.test/dep", "example.test/dep/inner")
    requires = "".join(f"require {module} {version}\n" for module in modules)
    listing = "".join(f"# {it} {version}\n## explicit; go 1.22\n{it}\n" for it in modules)
    return ({"go.work": "go 1.22\n\nuse ./raft\n"} if is_workspace else {}) | {
        f"{home}go.mod": f"module example.test/kv\n\ngo 1.22\n\n{requires}",
        f"{home}kv.go": 'package kv\n\nimport _ "example.test/dep"\n',
        "vendor/modules.txt": "## workspace\n" * is_workspace + listing,
        "vendor/example.test/dep/d.go": 'package dep\n\nimport _ "example.test/dep/inner"\n',
        "vendor/example.test/dep/inner/i.go": (
            f'package inner\n\nfunc init() {{\n\tfor range 1 {{\n\t\tprint("{version}")\n\t}}\n}}\n'
        ),
    }


@pytest.mark.parametrize("is_workspace", [False, True], ids=["module", "workspace"])
def test_each_revision_builds_with_its_own_vendor(is_workspace, language, repository, monkeypatch):
    monkeypatch.setenv("GOPROXY", "off")
    monkeypatch.setenv("GOFLAGS", "-trimpath")  # lets Go's cache serve any directory
    write(vendored("v1.0.0", is_workspace=is_workspace))
    assert run(["adapter", "new", "--lang", language]) == 0
    commit({"raft-check/mine.go": 'package main\n\nimport _ "example.test/kv"\n'})
    commit(vendored("v1.1.0", is_workspace=is_workspace))
    project = find_project(Path.cwd())
    build_project(project, print)
    base = built_copy(project, choose_project_base("HEAD~1", project).tree, "base", print)
    for built, version in (project, "v1.1.0"), (base, "v1.0.0"):
        assert succeed("raft-check/adapter 2>&1 </dev/null", built.directory) == version
    assert succeed("git status --porcelain", repository) == ""
