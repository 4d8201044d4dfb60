"""The formulas that are proved are equivalent to the properties of `spec.properties`."""

import random
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import cache
from itertools import combinations, product
from typing import Any

import pytest

from model_check.proof.replay import action_named, after, initial_state
from raft_ref import (
    Entry,
    Event,
    Follower,
    HeartbeatTimeout,
    IndexMap,
    Leader,
    Log,
    NodeState,
    PersistentState,
    Restart,
)
from raft_ref.events import ReadReady
from spec.proof.induction import PROPERTY_LAYERS
from spec.proof.logic.evaluation import Interpretation, compiled
from spec.proof.logic.formulas import Expr, FunctionSymbol, Sort, is_number, subexpressions
from spec.proof.properties import ACTION_PROPERTIES, STATE_PROPERTIES
from spec.proof.state import PRE
from spec.properties import (
    CommitStability,
    ElectionSafety,
    LeaderAppendOnly,
    LeaderCompleteness,
    LinearizableReads,
    LogMatching,
    LogTermOrder,
    MonotonicTerm,
    RaftStep,
    SnapshotsAreCommitted,
    StateMachineSafety,
    VoteOncePerTerm,
)
from spec.properties.figure_3 import CommitHistory, CommittedEntry, ElectedLeader
from spec.properties.reads import ReadFact, ReadHistory
from spec.properties.snapshots import SnapshotHistory
from spec.property_forms import Step

Comparison = Iterator[tuple[Interpretation, bool]]
"""States, and whether a property holds in each."""

SERVERS = (1, 2, 3)
TERMS = (1, 2, 7)
ENTRIES = tuple(Entry(term, command) for term in (1, 7) for command in "ab")
MAX_LOG = 3
DOMAINS: dict[Sort, tuple[object, ...]] = {
    "Node": SERVERS,
    "Int": tuple(sorted({0, *TERMS, *range(MAX_LOG + 1)})),
    "Entry": ENTRIES,
}
SAMPLES = 400

POST = replace(
    PRE,
    **{
        name: FunctionSymbol(f"after_{name}", getattr(PRE, name).sort, getattr(PRE, name).arity)
        for name in (
            "current_term",
            "has_voted",
            "voted_for",
            "role",
            "log_entry",
            "log_length",
            "commit_index",
            "answered",
        )
    },
)
"""The state after an unconstrained step."""


# --- random states
# ----------------------------------------------------------------------------------


def random_log(dice: random.Random) -> Log:
    return Log(tuple(dice.choices(ENTRIES, k=dice.randint(0, MAX_LOG))))


def random_state(dice: random.Random) -> NodeState:
    log = random_log(dice)
    role = dice.choice((Follower(), Leader(IndexMap(), IndexMap())))
    vote = dice.choice((None, *SERVERS))
    persistent = PersistentState(dice.choice(TERMS), vote, log)
    return NodeState(persistent, role, commit_index=dice.randint(0, log.last_index))


def mostly_the_same(dice: random.Random, before: NodeState) -> NodeState:
    """A state that mostly differs in few parts, if any."""
    other = random_state(dice)
    term = dice.choice((before, before, other)).current_term
    vote = dice.choice((before, before, other)).voted_for
    log = dice.choice((before, before, other)).log
    role = dice.choice((before, before, other)).role
    commit = dice.choice((before, before, other)).commit_index
    persistent = PersistentState(term, vote, log)
    return NodeState(persistent, role, commit_index=min(commit, log.last_index))


def server_symbols(states: Mapping[int, NodeState], prefix: str = "") -> dict[str, object]:
    """The symbols of the states of servers."""
    return {
        f"{prefix}current_term": lambda n: states[n].current_term,
        f"{prefix}has_voted": lambda n: states[n].voted_for is not None,
        f"{prefix}voted_for": lambda n: states[n].voted_for or 1,
        f"{prefix}role": lambda n: 2 if isinstance(states[n].role, Leader) else 0,
        f"{prefix}log_entry": lambda n, i: states[n].log.entry_at(i) or ENTRIES[0],
        f"{prefix}log_length": lambda n: states[n].log.last_index,
        f"{prefix}log_base": lambda n: states[n].log.snapshot_index,
        f"{prefix}log_base_term": lambda n: states[n].log.snapshot_term,
        f"{prefix}commit_index": lambda n: states[n].commit_index,
        "entry_term": lambda entry: entry.term,
    }


def leaderships(dice: random.Random) -> Comparison:
    for size in range(SAMPLES):
        pairs = [(term, server) for term in TERMS for server in SERVERS]
        led = frozenset(dice.sample(pairs, size % 5))
        holds = ElectionSafety().violation(led) is None
        yield {"was_leader": lambda n, t, led=led: (t, n) in led}, holds


def logs(dice: random.Random) -> Comparison:
    for _ in range(SAMPLES):
        base = random_log(dice)
        kept = dice.randint(0, base.last_index)
        states = {server: random_state(dice) for server in SERVERS}
        beginning = base.entries[:kept]
        rest = tuple(dice.choices(ENTRIES, k=MAX_LOG - kept))
        states[2] = replace(
            states[2], persistent=PersistentState(1, None, Log((*beginning, *rest)))
        )
        states[1] = replace(states[1], persistent=PersistentState(1, None, base))
        holds = all(
            LogMatching().violation(one, states[one].log, two, states[two].log) is None
            for one, two in combinations(SERVERS, 2)
        )
        yield server_symbols(states), holds


def histories(dice: random.Random) -> Comparison:
    for _ in range(SAMPLES):
        committed = frozenset(
            CommittedEntry(dice.randint(1, MAX_LOG), dice.choice(ENTRIES), dice.choice(TERMS))
            for _ in range(dice.randint(0, 2))
        )
        led = {term: random_log(dice) for term in dice.sample(TERMS, dice.randint(0, 2))}
        for known in committed:  # so that some leaders have it
            for term in led:
                if dice.random() < 0.6:
                    log = led[term].entries[: known.index - 1]
                    filled = (*log, *dice.choices(ENTRIES, k=known.index - 1 - len(log)))
                    led[term] = Log((*filled, known.entry))
        elected = frozenset(ElectedLeader(term, log) for term, log in led.items())
        holds = LeaderCompleteness().violation(CommitHistory(committed, elected)) is None
        found = {(known.index, known.entry, known.term) for known in committed}
        yield (
            {
                "known_committed": lambda i, e, t, found=found: (i, e, t) in found,
                "has_leader": lambda t, led=led: t in led,
                "leader_length": lambda t, led=led: led.get(t, Log()).last_index,
                "leader_entry": lambda t, i, led=led: led.get(t, Log()).entry_at(i) or ENTRIES[0],
            },
            holds,
        )


def applications(dice: random.Random) -> Comparison:
    pairs = [(index, entry) for index in range(1, MAX_LOG + 1) for entry in ENTRIES]
    for size in range(SAMPLES):
        applied = frozenset(dice.sample(pairs, size % 4))
        holds = StateMachineSafety().violation(applied) is None
        terms = {pair: dice.choice(TERMS) for pair in pairs}
        yield (
            {
                "applied": lambda i, e, applied=applied: (i, e) in applied,
                "applied_term": lambda i, e, terms=terms: terms.get((i, e), 0),
            },
            holds,
        )


def compacted_state(dice: random.Random) -> NodeState:
    state = random_state(dice)
    return state.with_log(state.log.compacted(dice.randint(0, state.log.last_index)))


def snapshots(dice: random.Random) -> Comparison:
    item, empty = SnapshotsAreCommitted(), NodeState(PersistentState(0, None, Log()))
    for _ in range(SAMPLES):
        state = compacted_state(dice)
        held = frozenset(dice.sample(list(product(range(1, MAX_LOG + 1), TERMS)), 4))
        fact = item.fact(Step(1, empty, HeartbeatTimeout(), state, ())) or SnapshotHistory()
        symbols = server_symbols({**dict.fromkeys(SERVERS, empty), dice.choice(SERVERS): state})
        symbols["committed_while_held"] = lambda i, t, held=held: (i, t) in held
        yield symbols, item.violation(item.remember(SnapshotHistory(held), fact)) is None


def compacted_logs(dice: random.Random) -> Comparison:
    for _ in range(SAMPLES):
        state = compacted_state(dice)
        step: RaftStep = Step(1, state.with_log(Log()), HeartbeatTimeout(), state, ())
        yield server_symbols(dict.fromkeys(SERVERS, state)), LogTermOrder().violation(step) is None


def answers(dice: random.Random) -> Comparison:
    for _ in range(SAMPLES):
        least, index, most = answer = tuple(dice.choices(range(MAX_LOG + 1), k=3))
        history = ReadHistory(most, frozenset({(1, 0, least)}))
        history = LinearizableReads().remember(
            history, ReadFact(1, None, 0, 0, (ReadReady(0, index),))
        )
        symbols = {
            "answered": lambda *_: False,
            "after_answered": lambda *each, answer=answer: each == answer,
        }
        yield symbols, LinearizableReads().violation(history) is None


FOR_STATES: dict[str, Callable[[random.Random], Comparison]] = {
    "ElectionSafety": leaderships,
    "LogMatching": logs,
    "LeaderCompleteness": histories,
    "StateMachineSafety": applications,
    "SnapshotsAreCommitted": snapshots,
    "LogTermOrder": compacted_logs,
    "LinearizableReads": answers,
}
FOR_STEPS = {
    "LeaderAppendOnly": LeaderAppendOnly(),
    "MonotonicTerm": MonotonicTerm(),
    "VoteOncePerTerm": VoteOncePerTerm(),
    "CommitStability": CommitStability(),
}


def steps(name: str, dice: random.Random) -> Comparison:
    """Steps of server 1, while the others do nothing."""
    for _ in range(SAMPLES):
        before = random_state(dice)
        later = mostly_the_same(dice, before)
        if name == "LeaderAppendOnly":  # the formula covers all steps in a term once led
            later = replace(later, role=before.role)
        event: Event = dice.choice((Restart(), HeartbeatTimeout()))
        holds = FOR_STEPS[name].violation(Step(1, before, event, later, ())) is None
        states = dict.fromkeys(SERVERS, before)
        yield (
            {
                **server_symbols(states),
                **server_symbols({**states, 1: later}, "after_"),
                "restarted": isinstance(event, Restart),
                "was_leader": lambda n, t, before=before: (
                    isinstance(before.role, Leader) and t == before.current_term
                ),
            },
            holds,
        )


def formula_of(name: str) -> Expr:
    if name in STATE_PROPERTIES:
        return STATE_PROPERTIES[name](PRE)
    return ACTION_PROPERTIES[name](POST)


@cache
def finite(name: str) -> Any:
    return compiled(formula_of(name), DOMAINS)


# --- equivalence ---------------------------------------------------------------------------------


def test_every_property_has_a_formula() -> None:
    assert (
        {*STATE_PROPERTIES, *ACTION_PROPERTIES} == {*FOR_STATES, *FOR_STEPS} == set(PROPERTY_LAYERS)
    )


@pytest.mark.expensive
@pytest.mark.parametrize("name", PROPERTY_LAYERS)
def test_a_formula_holds_if_and_only_if_its_property_does(name: str) -> None:
    dice = random.Random(name)  # noqa: S311 - no secret
    samples = FOR_STATES[name](dice) if name in FOR_STATES else steps(name, dice)
    seen: Counter[bool] = Counter()
    for symbols, holds in samples:
        assert finite(name)(symbols) is holds
        seen[holds] += 1
    assert min(seen[True], seen[False]) > SAMPLES // 20, seen


@pytest.mark.parametrize("name", PROPERTY_LAYERS)
def test_a_formula_has_no_bounds(name: str) -> None:
    """So it means the same beyond the small terms and indexes above: its only numbers are 0 and
    1, where logs begin."""
    assert {part.head for part in subexpressions(formula_of(name)) if is_number(part)} <= {"0", "1"}


# --- ghost variables -----------------------------------------------------------------------------

LOG = Log((ENTRIES[0], ENTRIES[1]))


def state_after(action: str, role: int, **constants: object) -> dict[str, Any]:
    """The state after server 2, in term 7 with a log of two entries, has taken an action."""
    server = NodeState(PersistentState(7, None, LOG))
    state = {**initial_state(), **server_symbols(dict.fromkeys(SERVERS, server))}
    state["role"] = lambda n: role if n == 2 else 0
    defaults = {
        "restarted": False,
        "timed_out": False,
        "received": False,
        "replicas": frozenset({2}),
        "replicated_index": 0,
    }
    return after(action_named(action), {**state, **defaults, "server": 2, **constants})


@pytest.mark.parametrize("role", [0, 1, 2])
def test_all_entries_up_to_the_commit_index_of_any_server_are_recorded(role: int) -> None:
    state = state_after("commit", role, new_commit_index=2)
    found = {
        (index, entry, term)
        for index in range(4)
        for entry in ENTRIES
        for term in range(9)
        if state["known_committed"](index, entry, term)
    }
    assert found == {(1, ENTRIES[0], 7), (2, ENTRIES[1], 7)}


def test_a_commit_of_a_discarded_entry_does_not_justify_a_snapshot() -> None:
    state = state_after("commit", 0, new_commit_index=2, log_base=lambda n: 1)
    found = [each for each in product(range(4), range(9)) if state["committed_while_held"](*each)]
    assert found == [(2, 1)]


@pytest.mark.parametrize("is_pending", [False, True])
def test_every_answer_is_recorded_with_its_limits(is_pending: bool) -> None:
    state = state_after(
        "answer-read",
        0,
        read=5,
        answered_index=2,
        highest_commit=3,
        read_is_pending=lambda n, r: is_pending,
        required_index=lambda n, r: 1,
    )
    found = [each for each in product(range(4), repeat=3) if state["answered"](*each)]
    assert found == [(1 if is_pending else 0, 2, 3)]


def test_all_applied_entries_are_recorded() -> None:
    state = state_after("apply", 0, applied_index=2, applied_entry=ENTRIES[1])
    found = [(i, e) for i in range(4) for e in ENTRIES if state["applied"](i, e)]
    assert found == [(2, ENTRIES[1])]


def test_a_new_leader_is_recorded_with_its_log() -> None:
    state = state_after("win-election", 1, voters=frozenset({1, 2}))
    assert [(n, t) for n in SERVERS for t in range(9) if state["was_leader"](n, t)] == [(2, 7)]
    assert [t for t in range(9) if state["has_leader"](t)] == [7]
    assert state["leader_length"](7) == 2
    assert [state["leader_entry"](7, i) for i in (1, 2)] == list(LOG.entries)


def test_entries_that_a_leader_appends_are_recorded() -> None:
    longer = (*LOG.entries, Entry(7, "a"))
    state = state_after(
        "propose", 2, new_length=3, new_entry=lambda i: longer[i - 1], first_removed=3
    )
    assert state["leader_length"](7) == state["log_length"](2) == 3
    assert state["leader_entry"](7, 3) == state["log_entry"](2, 3) == longer[2]


def test_initially_nothing_is_recorded() -> None:
    state: dict[str, Any] = initial_state()
    terms = range(3)
    assert not any(
        state["was_leader"](n, t) or state["has_leader"](t) for n in SERVERS for t in terms
    )
    assert not any(state["applied"](i, e) for i in range(3) for e in ENTRIES)
    assert not any(
        state["known_committed"](i, e, t) for i in range(3) for e in ENTRIES for t in terms
    )
