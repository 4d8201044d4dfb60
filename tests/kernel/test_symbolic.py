"""The symbolic explorer is exact, and simpler reductions of bounded queues would not be."""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass
from typing import cast

import pytest

from model_check.cli.main import run
from model_check.kernel.actions import Lose
from model_check.kernel.contracts import ContractError
from model_check.kernel.explore import UNLIMITED, Budget
from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Fifo, Network, Once
from model_check.kernel.node import Node, Outcome
from model_check.kernel.symbolic import search
from model_check.kernel.symbolic.control import MOST_SYMBOLIC_NODES
from model_check.kernel.symbolic.search import explore
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.system import RaftNode
from model_check.support.deadline import INTERRUPT, OutOfTime
from spec.property_forms import Step, StepProperty
from tests.support.engines import assert_replays, by_reference
from tests.support.interrupts import interrupt
from tests.support.same_verdicts import EVERY_NETWORK, assert_same_verdict

DEFAULT = Setup(bounds=Bounds(), network="fifo")
TWO = Setup(bounds=Bounds(servers=2, restarts=True, values=1), network="fifo")


@pytest.mark.expensive
@pytest.mark.parametrize("network", dict.fromkeys(EVERY_NETWORK), ids=str)
def test_it_takes_the_same_steps_however_often_vertices_are_freed(
    network: Hashable, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search, "SPARE_VERTICES", 0)
    system = TWO.system()
    monkeypatch.setattr(system, "network", network)
    full, found = by_reference(system), explore(system)
    assert_same_verdict(system, full, found)
    assert (found.core_calls, found.frontier) == (full.core_calls, 0)


@pytest.mark.expensive
def test_it_stores_far_less() -> None:
    found = explore(DEFAULT.system())
    assert (found.states, found.transitions) == (899_482, 7_360_407)
    assert 200 * found.orbits < found.states


def test_a_start_with_messages_in_flight() -> None:
    system = TWO.system()
    _, system.start, _, _ = next(system.successors(system.initial()))
    assert any(system.start.in_flight)
    assert_same_verdict(system, by_reference(system), explore(system))


# --- bounded queues ----------------------------------------------------------------------------


@dataclass(frozen=True)
class Dictation(Node[str, str, None, str]):
    """Node 1 sends one word a step, letter by letter. Node 2 writes down all but ``-``.

    With ``is_late``, node 2 takes no letter before node 1 has sent all, and told it through node 3.
    """

    words: tuple[str, ...]
    is_late: bool = True
    count = 3

    def initial(self, node: int) -> str:
        return "asleep" if node == 2 and self.is_late else ""

    def events(self, node: int, state: str) -> Iterator[str]:
        if node == 1 and len(state) < len(self.words):
            yield self.words[len(state)]

    def outcomes(self, node: int, state: str, event: str) -> tuple[Outcome[str, None, str], ...]:
        if node == 1:
            done = ["done"] * (self.is_late and len(state) + 1 == len(self.words))
            return (Outcome(state + ".", messages=(*event, *done)),)
        if node == 3:
            return (Outcome(state, messages=("wake",)),)
        if state == "asleep":
            return (Outcome(""),) if event == "wake" else ()
        return (Outcome(state + event.strip("-")),)

    def arrival(self, message: str) -> tuple[int, str]:
        return 3 if message == "done" else 2, message

    def sender(self, message: str) -> int:
        return 3 if message == "wake" else 1

    def is_restart(self, event: str) -> bool:
        return False


@dataclass(frozen=True)
class NeverWritten(StepProperty[str, str, None]):
    """No node writes down this text."""

    text: str

    def violation(self, step: Step[str, str, None]) -> str | None:
        return self.text if step.after == self.text else None


type DictationSystem = System[str, str, None, str, Hashable, Memory]


def dictation(node: Dictation, text: str, network: object) -> DictationSystem:
    links = cast("Network[str, Hashable]", network)
    return System(node, links, PropertyMonitor([NeverWritten(text)]))


def can_write(node: Dictation, text: str, *, loss: bool) -> bool:
    system = dictation(node, text, Fifo(2, loss))
    full = by_reference(system)
    assert_same_verdict(system, full, explore(system))
    return full.verdict == "violated"


@pytest.mark.parametrize("loss", [True, False])
def test_a_queue_does_not_simulate_its_subwords(loss: bool) -> None:
    """So sending ``-`` eagerly would hide a violation, and dropping it as dead would invent one."""
    assert can_write(Dictation(("a", "c")), "ac", loss=loss)
    assert not can_write(Dictation(("a", "-", "c")), "ac", loss=loss)


def test_a_dead_message_matters_even_at_the_head_of_a_queue() -> None:
    assert can_write(Dictation(("-", "a", "b", "c")), "ac", loss=True)
    assert not can_write(Dictation(("a", "b", "c")), "ac", loss=True)


def test_a_send_and_a_delivery_on_a_full_link_do_not_commute() -> None:
    """Each text needs one order of sending ``c`` and delivering ``a``."""
    node = Dictation(("ab", "c", "d"), is_late=False)
    assert can_write(node, "abc", loss=False)
    assert can_write(node, "abd", loss=False)


def test_a_run_has_the_losses_that_it_needs_and_no_others() -> None:
    system = dictation(Dictation(("ab", "c", "d")), "d", Fifo(2))
    found = explore(system)
    assert_replays(system, found)
    assert [each.message for each in found.actions if isinstance(each, Lose)] == ["a", "b"]


# --- limits ------------------------------------------------------------------------------------


def test_a_search_that_is_stopped_is_inconclusive() -> None:
    system = DEFAULT.system()
    for found, reason in (
        (explore(system, Budget(max_states=9)), "9 states"),
        (explore(system, Budget(max_memory=1)), "of memory"),
        (explore(system, on_progress=interrupt), INTERRUPT),
    ):
        assert found.verdict == "inconclusive"
        assert reason in (found.stopped_by or "")


def test_a_violation_without_a_run_is_only_a_note(monkeypatch: pytest.MonkeyPatch) -> None:
    def too_slow(*_: object) -> None:
        raise OutOfTime

    monkeypatch.setattr(search, "run_within", too_slow)
    found = explore(dictation(Dictation(("a",)), "a", Fifo(2)))
    assert found.verdict == "inconclusive"
    assert found.notes == ["NeverWritten is violated, but no run to that was built"]


def test_systems_that_it_cannot_explore_are_refused() -> None:
    class SharedMedium(Once[str]):
        has_independent_links = False

    with pytest.raises(ValueError, match="links are independent"):
        explore(dictation(Dictation(()), "a", SharedMedium()))
    largest = Setup(bounds=Bounds(servers=MOST_SYMBOLIC_NODES, restarts=True), network="fifo")
    assert explore(largest.system(), Budget(max_states=50)).control_states == 50
    with pytest.raises(ContractError, match="at most 10 nodes"):
        explore(Setup(bounds=Bounds(servers=11)).system())
    assert run(["check", "--servers", "11", "--engine", "symbolic"]) == 2


# --- the choice of reductions ------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("options", "engine", "choice"),
    [
        ("", "compiled", "--eager --forget --subsume"),
        ("--network once", "symbolic", "--engine symbolic"),
        ("--network once --symmetry", "compiled", "--eager --forget"),
        ("--network fifo --no-loss", "symbolic", "--engine symbolic"),
        ("--network fifo --symmetry", "compiled", "nothing"),
    ],
)
def test_reduce_says_what_it_chose(
    options: str, engine: str, choice: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert (
        run(
            [
                "check",
                "--max-term=1",
                "--servers",
                "2",
                "--max-log",
                "0",
                "--reduce",
                *options.split(),
            ]
        )
        == 0
    )
    out = capsys.readouterr().out
    assert f"--reduce chose {choice}" in out
    assert f"{engine} engine" in out


@pytest.mark.expensive
def test_reduce_keeps_messages_that_are_not_dead(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RaftNode, "is_dead_message", lambda *_: True)
    found = check(Setup(bounds=Bounds(servers=2)), UNLIMITED, Means(reduce=True)).exploration
    assert found.verdict == "holds"
    assert found.notes[1].startswith("no RequestVote was dropped: ")
