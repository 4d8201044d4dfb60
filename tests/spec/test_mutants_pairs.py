"""Pairs of extensions: the core holds with both, within bounds that show the bugs which need both.

The searches are declared in the tables of ``docs/reference/pairs.md``.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping
from dataclasses import asdict, replace
from itertools import combinations, product
from typing import Any, NamedTuple

import pytest

from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.mutants import MUTANTS
from tests.support.paths import ROOT

EXTENSIONS: dict[str, tuple[Mapping[str, tuple[object, ...]], set[str]]] = {
    "pre-vote": (
        dict.fromkeys(("pre_vote", "sticky", "check_quorum"), (True,)),
        {"pre_vote_won", "quorum_lost"},
    ),
    "transfer": ({"transfer": (True,)}, {"transfer"}),
    "snapshots": ({"snapshots": (True,)}, {"snapshot_installed"}),
    "reads": ({"reads": ("index",)}, {"read"}),
    "leases": ({"reads": ("lease",)}, {"lease_read"}),
    "asynchronous disks": ({"disk": ("async",)}, {"lost_write"}),
    "membership": ({"membership": ("single", "joint", "both")}, {"configuration_committed"}),
}
"""By name: the values of the bounds that turn it on, and the milestones that show its use."""


class Row(NamedTuple):
    pair: tuple[str, ...]
    options: list[str]
    states: int
    milestones: set[str]
    bugs: list[str]


PAGE = (ROOT / "docs/reference/pairs.md").read_text("utf-8")
ROWS = {
    name: Row(
        tuple(name.partition(" (")[0].split(", ")),
        shlex.split(options),
        int(states.replace(",", "")),
        set(re.findall("`(.*?)`", milestones)),
        re.findall("`(.*?)`", bugs),
    )
    for name, options, states, milestones, bugs in re.findall(
        r"^\| (.*) \| `(--.*)` \| ([\d,]+) \| (.*) \| (.*) \|$", PAGE, re.MULTILINE
    )
}
BUGS = {bug: row.pair for row in ROWS.values() for bug in row.bugs}
CHECK = shlex.split("check --rules --eager --values 1 --workers 1 --json -")


def extensions_of(bounds: Mapping[str, Any]) -> tuple[str, ...]:
    return tuple(
        name
        for name, (switches, _) in EXTENSIONS.items()
        if all(bounds[each] in values for each, values in switches.items())
    )


def test_the_page_has_each_pair_with_milestones_of_both() -> None:
    assert {row.pair for row in ROWS.values()} == set(combinations(EXTENSIONS, 2))
    for name, row in ROWS.items():
        assert all(EXTENSIONS[each][1] <= row.milestones for each in row.pair), name


def test_the_page_has_each_variant_of_membership() -> None:
    others = EXTENSIONS.keys() - {"membership"}
    for other, kind, effective in product(others, ("single", "joint"), ("append", "apply")):
        row = ROWS[f"{other}, membership ({kind}, on {effective})"]
        assert kind in row.options
        assert ("apply" in row.options) == (effective == "apply")
        assert ("joint_left" in row.milestones) == (kind == "joint")


def test_the_page_has_each_bug_that_needs_two_extensions() -> None:
    needs = {each.id: extensions_of(asdict(each.bounds)) for each in MUTANTS.values()}
    assert {bug: pair for bug, pair in needs.items() if len(pair) == 2} == BUGS


@pytest.mark.slow
@pytest.mark.parametrize("name", ROWS)
def test_the_core_holds_where_the_bugs_show(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    pair, options, states, milestones, bugs = ROWS[name]
    assert run([*CHECK, "--forget", *options]) == 0
    report = json.loads(capsys.readouterr().out)
    assert extensions_of(report["bounds"]) == (("leases",) if pair == ("reads", "leases") else pair)
    assert report["states"] == states
    assert [each for each in milestones if report["reached"].get(each) is None] == []
    for bug in bugs:  # A message that is dead for the core may affect a mutant: no --forget.
        with MUTANTS[bug].in_force():  # --mutant would bring its own bounds
            assert run([*CHECK, *options]) == 1
        assert json.loads(capsys.readouterr().out)["violation"]["property"] == MUTANTS[bug].breaks


def without(bounds: Bounds, extension: str) -> Bounds:
    """The most similar bounds in which an extension is off."""
    script = [*bounds.script]

    def lines_but(word: str) -> tuple[str, ...]:
        return tuple(line for line in script if not line.startswith(word))

    match extension:
        case "leases":  # reads remain, each with a round
            return replace(bounds, reads="index")
        case "reads":
            return replace(bounds, reads="none", script=lines_but("read"))
        case "transfer":  # an election takes its place
            place = script.index("request 2") if "request 2" in script else len(script)
            script.insert(place, "timeout 2")
            return replace(bounds, transfer=False, script=tuple(script))
        case "snapshots":
            if bounds.disk == "async":  # nor is the snapshot written
                assert script.pop(script.index("compact 1") + 1) == "write 1"
            return replace(bounds, snapshots=False, script=lines_but("compact"))
        case "membership":  # commands take the place of configurations
            requests = tuple(line.replace("change", "request") for line in script)
            return replace(bounds, membership="none", effective="append", script=requests)
        case _:
            assert extension == "asynchronous disks"
            return replace(bounds, disk="sync", script=lines_but("write"))


@pytest.mark.slow
@pytest.mark.parametrize(("bug", "off"), [(bug, off) for bug in BUGS for off in BUGS[bug]])
def test_with_either_extension_off_the_mutant_holds(bug: str, off: str) -> None:
    setup = Setup(bounds=without(MUTANTS[bug].bounds, off), mutant=bug)
    found = check(setup, means=Means(eager=True, workers=1)).exploration
    assert found.verdict == "holds"
    # The second candidate wins, or is refused because it lacks the committed entry.
    assert "commit" in found.reached
    assert found.reached.keys() & {"leader_change", "vote_refused_for_log"}
