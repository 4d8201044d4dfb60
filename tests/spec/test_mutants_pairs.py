"""Pairs of extensions: the core holds with both, within bounds that show the bugs which need both.

The searches are declared in the tables of ``docs/reference/bugs.md``.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from dataclasses import asdict
from itertools import combinations, product
from typing import Any, NamedTuple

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


PAGE = (ROOT / "docs/reference/bugs.md").read_text("utf-8")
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
