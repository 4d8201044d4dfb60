"""Pairs of extensions: the core holds with both, within bounds that show the bugs which need both.

The searches are declared in ``tests/support/pairs.toml``.
"""

from collections.abc import Mapping
from dataclasses import asdict
from itertools import combinations, product
from typing import Any

from model_check.raft.mutants import MUTANTS
from tests.support.recorded_searches import PAIRS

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

BUGS = {bug: row.pair for row in PAIRS.values() for bug in row.bugs}


def extensions_of(bounds: Mapping[str, Any]) -> tuple[str, ...]:
    return tuple(
        name
        for name, (switches, _) in EXTENSIONS.items()
        if all(bounds[each] in values for each, values in switches.items())
    )


def test_each_pair_is_searched_with_milestones_of_both() -> None:
    assert {row.pair for row in PAIRS.values()} == set(combinations(EXTENSIONS, 2))
    for name, row in PAIRS.items():
        assert all(EXTENSIONS[each][1] <= {*row.milestones} for each in row.pair), name


def test_each_variant_of_membership_is_searched() -> None:
    others = EXTENSIONS.keys() - {"membership"}
    for other, kind, effective in product(others, ("single", "joint"), ("append", "apply")):
        row = PAIRS[f"{other}, membership ({kind}, on {effective})"]
        assert kind in row.options.split()
        assert ("apply" in row.options.split()) == (effective == "apply")
        assert ("joint_left" in row.milestones) == (kind == "joint")


def test_each_bug_that_needs_two_extensions_has_a_search() -> None:
    bugs = (each for each in MUTANTS.values() if each.kind == "bug")
    needs = {each.id: extensions_of(asdict(each.bounds)) for each in bugs}
    assert {bug: pair for bug, pair in needs.items() if len(pair) == 2} == BUGS
