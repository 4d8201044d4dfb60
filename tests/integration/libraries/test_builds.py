"""Builds with Go and Cargo, and the lint of the shipped adapters."""

import sys

import pytest

from model_check.building.catalogue import SHIPPED
from tests.integration.packaging.shell import attempt, succeed
from tests.support.libraries import LIBRARIES, require_tools
from tests.support.library_builds import (
    BUILT_ON_EACH_COMMIT,
    LINTED_ON_EACH_COMMIT,
    BuildTests,
    lint,
)


@pytest.mark.parametrize("name", BUILT_ON_EACH_COMMIT)
class TestBuilds(BuildTests):
    pass


@pytest.mark.parametrize("name", LINTED_ON_EACH_COMMIT)
def test_the_linter_finds_nothing(name):
    lint(name)


@pytest.mark.parametrize(
    ("name", "pattern", "formatter"),
    [("etcd-raft", "*.go", "gofmt"), ("raft-rs", "*.rs", "rustfmt --edition 2024")],
)
def test_the_sources_are_formatted(name, pattern, formatter):
    require_tools(name)
    paths = [*SHIPPED.parent.rglob(pattern), *LIBRARIES.rglob(pattern)]
    paths += (LIBRARIES.parent / "integration").rglob(pattern)
    assert paths
    for path in paths:
        assert succeed(f"{formatter} < {path.name}", path.parent) == path.read_text("utf-8"), path


def test_the_pytest_plugin_takes_a_library(tmp_path):
    require_tools("etcd-raft")
    command = [sys.executable, "-m", "pytest", "--raft-library=etcd-raft", "--raft-source=."]
    done = attempt(command, tmp_path)
    assert (done.returncode, "is not a checkout of etcd-raft" in done.stdout) == (4, True)
