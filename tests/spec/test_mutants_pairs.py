"""Pairs of extensions: the core holds with both, within bounds that show a bug which needs both."""

from __future__ import annotations

import json
import re
import shlex
from dataclasses import replace
from typing import Any

import pytest

from model_check.cli.main import run
from model_check.raft.check import Means, Setup, check
from model_check.raft.mutants import MUTANTS, Mutant, pairs
from tests.support.paths import ROOT

PAGE = (ROOT / "docs/reference/snapshot-and-read-bugs.md").read_text("utf-8")
ROWS = {
    pair: (
        shlex.split(options),
        int(states.replace(",", "")),
        re.findall("`(.*?)`", milestones),
        re.findall("`(.*?)`", bugs),
    )
    for pair, options, states, milestones, bugs in re.findall(
        r"^\| (.*) \| `(--.*)` \| ([\d,]+) \| (.*) \| (.*) \|$", PAGE, re.MULTILINE
    )
}
BUGS = [each.id for each in vars(pairs).values() if isinstance(each, Mutant)]
OFF: dict[str, tuple[Any, str]] = {
    "snapshots": (False, "compact"),
    "disk": ("sync", "write"),
    "reads": ("none", "read"),
    "transfer": (False, "transfer"),
}
"""By bound: the value that turns an extension off, and its word in scripts."""


def test_the_page_has_each_pair_with_its_bugs() -> None:
    assert [bug for *_, bugs in ROWS.values() for bug in bugs] == BUGS


@pytest.mark.slow
@pytest.mark.parametrize("pair", ROWS)
def test_the_core_holds_where_the_bugs_show(pair: str, capsys: pytest.CaptureFixture[str]) -> None:
    options, states, milestones, bugs = ROWS[pair]
    arguments = [
        "check",
        "--rules",
        "--eager",
        "--forget",
        "--values",
        "1",
        "--workers",
        "1",
        "--json",
        "-",
        *options,
    ]
    assert run(arguments) == 0
    report = json.loads(capsys.readouterr().out)
    assert report["states"] == states
    assert [name for name in milestones if report["reached"].get(name) is None] == []
    for bug in bugs:
        with MUTANTS[bug].in_force():  # --mutant would bring its own bounds
            assert run(arguments) == 1
        assert json.loads(capsys.readouterr().out)["violation"]["property"] == MUTANTS[bug].breaks


@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_with_either_extension_off_the_mutant_holds(bug: str) -> None:
    bounds = MUTANTS[bug].bounds
    on = [name for name, (off, _) in OFF.items() if getattr(bounds, name) != off]
    assert len(on) == 2
    for name in on:
        off, word = OFF[name]
        script = [line for line in bounds.script if not line.startswith(word)]
        if name == "reads" and bounds.reads == "lease":  # reads remain, each with a round
            off, script = "index", [*bounds.script]
        if name == "transfer":  # an election takes its place
            script.insert(
                script.index("request 2") if "request 2" in script else len(script), "timeout 2"
            )
        if name == "snapshots" and bounds.disk == "async":  # nor is the snapshot written
            assert script.pop(bounds.script.index("compact 1")) == "write 1"
        without = replace(bounds, script=tuple(script), **{name: off})
        found = check(Setup(bounds=without, mutant=bug), means=Means(eager=True)).exploration
        assert found.verdict == "holds", name
        # The second candidate wins, or is refused because it lacks the committed entry.
        assert "commit" in found.reached, name
        assert found.reached.keys() & {"leader_change", "vote_refused_for_log"}, name
