"""Symmetry reduction with large groups: generators and canonical labelling."""

from collections.abc import Callable, Iterable, Iterator
from itertools import combinations
from typing import cast

import pytest

from model_check.kernel.engine import symmetry
from model_check.kernel.explore import AsymmetryError, Budget
from model_check.kernel.node import Outcome
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup, check
from spec.property_forms import Milestone, Renaming
from tests.kernel.test_engine_symmetry import ASYMMETRIC, SETUPS, ToySystem, toy
from tests.support.engines import compiled, orbits, summary
from tests.support.sizes import sampled
from tests.support.toys import Counters, Ping


def label_all(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(symmetry, "LARGEST_SMALL_GROUP", 1)


class Pointers(Counters):
    """Each node points at itself, and may once choose another. So the states are all functions from
    the nodes to the nodes. The nodes of a long cycle have equal colours, but are no twins."""

    def __init__(self, count: int, allows: Callable[[tuple[int, ...]], bool] = bool) -> None:
        super().__init__(count=count)
        self._allows = allows

    def initial(self, node: int) -> int:
        return node

    def events(self, node: int, state: int) -> Iterator[str]:
        return (str(other) for other in range(1, self.count + 1) if state == node)

    def step(self, node: int, state: int, event: str | Ping) -> Outcome[int, str, Ping]:
        return Outcome(int(str(event)))

    def renamings(self) -> Iterable[Renaming]:
        return (each for each in Renaming.all_of(self.count) if self._allows(each.nodes))

    def rename[T](self, value: T, renaming: Renaming) -> T:
        renamed = renaming.node(int(str(value)))
        return cast(T, str(renamed) if isinstance(value, str) else renamed)


def pointers(node: Pointers) -> ToySystem:
    return toy(node, milestone=Milestone("moved", "a node chose", lambda step: True))


@pytest.mark.expensive
@pytest.mark.parametrize(("nodes", "unlabelled"), [(6, 130)])
def test_functions_are_counted_up_to_isomorphism(nodes: int, unlabelled: int) -> None:
    found = compiled(pointers(Pointers(nodes)), symmetry=True, workers=2)
    assert (found.states, found.orbits) == (nodes**nodes, unlabelled)


GROUPS: dict[str, Callable[[tuple[int, ...]], bool]] = {
    "cyclic": lambda nodes: all((nodes[at] - nodes[at - 1]) % 4 == 1 for at in range(4)),
    "dihedral": lambda nodes: (nodes[0] - nodes[2]) % 2 == 0,
    "alternating": lambda nodes: sum(a > b for a, b in combinations(nodes, 2)) % 2 == 0,
    "two pairs": lambda nodes: {nodes[0], nodes[2]} == {1, 3},
    "one fixed": lambda nodes: nodes[1] == 2,
}


@pytest.mark.expensive
@pytest.mark.parametrize("name", GROUPS)
def test_any_group_can_be_used(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    label_all(monkeypatch)
    system = pointers(Pointers(4, GROUPS[name]))
    found = compiled(system, symmetry=True)
    assert (found.states, found.orbits) == (4**4, orbits(system))


def test_a_large_group_must_be_closed() -> None:
    with pytest.raises(AsymmetryError, match="not closed under composition"):
        symmetry.RenamingGroup(6, list(Renaming.all_of(6))[:-1])


def test_one_asymmetric_step_is_found_although_no_stored_state_may_have_it() -> None:
    class Shy(Pointers):
        def step(self, node: int, state: int, event: str | Ping) -> Outcome[int, str, Ping]:
            return super().step(node, state, "5" if (node, event) == (5, "3") else event)

    with pytest.raises(AsymmetryError, match="does something else"):
        compiled(pointers(Shy(6)), symmetry=True)


@pytest.mark.expensive
@pytest.mark.parametrize(("system", "complaint"), ASYMMETRIC)
def test_an_asymmetric_system_is_refused(
    system: ToySystem, complaint: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    label_all(monkeypatch)
    with pytest.raises(AsymmetryError, match=complaint):
        compiled(system, symmetry=True)


@pytest.mark.expensive
@pytest.mark.parametrize("setup", sampled([SETUPS[2], SETUPS[5]], 2))
def test_labelling_finds_the_same_orbits_as_tables(
    setup: Setup, monkeypatch: pytest.MonkeyPatch
) -> None:
    expected = compiled(setup.system(), symmetry=True)
    label_all(monkeypatch)
    found = compiled(setup.system(), symmetry=True, workers=2)
    assert (summary(found), found.orbits) == (summary(expected), expected.orbits)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("bounds", "renamings"),
    [
        (Bounds(servers=7, max_election_timeouts=2, max_client_requests=1), 5040 * 2),
        (Bounds(servers=7, only_timeout=(2, 5)), 2 * 120 * 2),
        (Bounds(servers=7, script=("timeout 3", "request 3")), 720 * 2),
    ],
)
def test_bounds_keep_the_symmetry_that_they_leave(bounds: Bounds, renamings: int) -> None:
    found = check(Setup(bounds=bounds), Budget(max_states=10)).exploration
    assert (found.renamings, found.notes) == (renamings, [])
