"""A checkout in each language, set up by ``adapter new``; and the variants of its adapter."""

import re
import shutil
from contextlib import chdir
from pathlib import Path

import pytest

from model_check.building.projects.build import build_project
from model_check.building.projects.file import find_project
from model_check.cli.main import run
from tests.support.libraries import require_tools
from tests.support.projects import commit, git, write

CHECKOUTS = {
    "go": {
        "go.mod": "module example.com/mine/v3\n\ngo 1.14\n",
        "go.work": "go 1.18\n\nuse .\n",
        "mine.go": "package mine\n",
        "internal/core/core.go": "package core\n",
    },
    "rust": {
        "Cargo.toml": '[workspace]\nmembers = ["crates/*"]\npackage.edition = "2021"\n',
        "crates/mine/Cargo.toml": '[package]\nname = "mine"\nedition.workspace = true\n',
        "crates/mine/src/lib.rs": "pub mod core {}\n",
    },
}
EDITS = {
    "go": {
        "func main()": "func unusedMain()",
        "\nimport ": '\nimport _ "example.com/mine/v3/internal/core"\nimport ',
    },
    "rust": {
        "mod example;": "mod example; mod designs; mod disks; mod snapshots; mod variants; "
        "pub use mine::core;",
        "kit::run::<Node>()": 'if variants::has("designs") { kit::run::<designs::Node>() } '
        'else if variants::has("disks") { kit::run::<disks::Node>() } '
        "else { kit::run::<Node>() }",
        'Library::new("example in Rust")': "variants::library()",
        ".flush(Self::flush)": "",
        ".disk_faults([WriteErrors, SyncErrors, ReadErrors, ReorderedWrites])": "",
        "own_answers: true,": "",
        "raft: Raft,": "raft: Raft, elapsed: u64,",
        "Self { host, raft }": "Self { host, raft, elapsed: 0 }",
        "self.raft.step(": "self.elapsed = 0; self.raft.step(",
        '"{:?}", node.raft': '"{:?} {}", node.raft, node.elapsed',
        "..Features::default()": "..variants::features(settings)",
        "kit::Entry::command(": "variants::entry(",
    },
}
"""The edits by which the template calls the variants, and imports the user's library."""


@pytest.fixture(scope="session")
def language():
    """Go; `.ci/slow kits` runs the same tests in Rust."""
    require_tools("etcd-raft")
    return "go"


def set_up(language, directory, *flags):
    with chdir(directory):
        git("init")
        write(CHECKOUTS[language])
        assert run(["adapter", "new", "--lang", language, *flags]) == 0
        commit({})


@pytest.fixture(scope="session")
def variants(language, tmp_path_factory):
    """The command of the built variants."""
    set_up(language, root := tmp_path_factory.mktemp(language))
    (adapter,) = root.glob("raft-check/adapter.*")
    text = adapter.read_text("utf-8")
    for old, new in EDITS[language].items():
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    adapter.write_text(text, "utf-8")
    for source in Path(__file__).parent.glob(f"*{adapter.suffix}"):
        shutil.copy(source, adapter.parent)
    if language == "rust":
        example = adapter.with_stem("example")
        private = "    (matched: |fn commit_to|fn enter_term|fn position)"
        example.write_text(re.sub(private, r"    pub \1", example.read_text("utf-8")), "utf-8")
    project = find_project(root)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0")  # the runs are short
        patch.setenv("GOFLAGS", "-trimpath")  # lets Go's cache serve any directory
        build_project(project, print)
    return project.command


@pytest.fixture
def play(variants, tmp_path, capsys):
    """A function that plays a run on a variant, and returns the exit code and the output."""

    def played(calls, steps, *flags):
        (path := tmp_path / "run.txt").write_text(steps.replace("; ", "\n"))
        code = run(["schedule", str(path), *flags, "--", *variants, *calls.split()])
        return code, " ".join("".join(capsys.readouterr()).split())

    return played
