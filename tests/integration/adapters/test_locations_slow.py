"""A bug in a user's own Go, Rust or Java is located, and the coverage is given."""

import re
from pathlib import Path
from typing import NamedTuple

import pytest

from model_check.adapters.skeletons import SKELETONS, skeleton_files
from tests.support import projects
from tests.support.planted import compared_report, line_of, plant, replayed_report
from tests.support.projects import commit, git, project_file, write

pytestmark = pytest.mark.slow("adapters")


repository = projects.repository


class Layout(NamedTuple):
    """A skeleton in ``check/`` whose rule for votes is in another module, crate or package."""

    files: dict[str, str]
    """The first has that rule."""
    edits: list[tuple[str, str, str]]
    """The first is in the adapter."""
    crash: str


RULE = "vote == 0 || vote == from"
LAYOUTS = {
    "go": Layout(
        {
            "internal/votes/votes.go": "package votes\nfunc Free(vote, from uint64) bool {\n"
            f"if from > 99 {{\nreturn false }}\nreturn {RULE}\n}}\n",
            "server/server.go": "package server\nfunc Start() { println() }\n",
            "go.mod": "module example.org/raft\ngo 1.14\n",
            "check/go.mod": "module example.org/raft/check\ngo 1.19\n"
            "require example.org/raft v0.0.0\nreplace example.org/raft => ../\n",
        },
        [
            ("adapter.go", "(s.vote == 0 || s.vote == from)", "votes.Free(s.vote, from)"),
            (
                "adapter.go",
                "package main",
                'package main\nimport "example.org/raft/internal/votes"',
            ),
        ],
        "from/vote > 0",
    ),
    "rust": Layout(
        {
            "votes/src/rule.rs": "pub fn free(vote: u64, from: u64) -> bool {\n"
            f"if from > 99 {{\nreturn false; }}\n{RULE}\n}}\n",
            "votes/src/lib.rs": "#![no_std]\n#![forbid(unsafe_code, unused)]\npub mod rule;",
            "votes/Cargo.toml": '[package]\nname = "votes"\nversion = "0.1.0"\nedition = "2018"\n'
            '[lints.rust]\nunsafe_code = "forbid"\nwarnings = "deny"\n',
        },
        [
            (
                "adapter.rs",
                "self.vote.unwrap_or(from) == from",
                "votes::rule::free(self.vote.unwrap_or(0), from)",
            ),
            ("Cargo.toml", "[dependencies]", '[dependencies]\nvotes = { path = "../votes" }'),
        ],
        "from / vote > 0",
    ),
    "java": Layout(
        {
            "check/rules/Rule.java": "package rules;\npublic class Rule {\n"
            "public static boolean free(int vote, int from) {\n"
            f"if (from > 99) {{\nreturn false; }}\nreturn {RULE};\n}} }}\n"
        },
        [
            (
                "Adapter.java",
                "(vote == null || vote == from)",
                "rules.Rule.free(vote == null ? 0 : vote, from)",
            )
        ],
        "from / vote > 0",
    ),
}


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("language", LAYOUTS)
def test_a_planted_bug_and_a_crash_are_located(language):
    (files, edits, crash), skeleton = LAYOUTS[language], SKELETONS[language]
    rule, adapter = next(iter(files)), f"check/{edits[0][0]}"
    write({f"check/{name}": text for name, text in skeleton_files(language).items()})
    for name, old, new in edits:
        plant(f"check/{name}", old, new)
    build = skeleton.build.replace("lib/*", "lib/*:.")  # so that javac finds the other package
    commands = {"build": f"cd check; {build}", "adapter": f"cd check; {skeleton.run}"}
    commit(files | project_file(**commands))

    line, dead = plant(rule, RULE, "vote < 99"), line_of(rule, "return false")
    report = compared_report()
    first = report["locations"][0]["functions"][0]
    assert (first["file"], first["line"], first["changed"]) == (rule, line, True)
    cover = Path("../cover").read_text()
    if language == "go":
        assert {*re.findall(r"example.org/raft/(.*):", cover)} == {rule, adapter}
        assert re.findall(r"votes.go:.* (\d)", cover) == ["1", "0", "1"]
    else:
        assert {*re.findall(rf"SF:{Path.cwd()}/(.*)", cover)} == {rule, adapter}
        assert f"DA:{dead},0\nDA:{line},1\n" in cover.partition(rule)[2]
    assert 0 < report["code_coverage"]["covered"] < report["code_coverage"]["total"]

    plant(rule, "vote < 99", crash)
    site, caller, *_ = replayed_report()["locations"][0]["stack"]
    assert (site["file"], site["line"], caller["file"]) == (rule, line, adapter)
    plant(rule, crash, RULE)
    git("diff", "--exit-code")
