"""The most general server does everything that the rules allow, and nothing else."""

import json
from collections.abc import Iterator
from dataclasses import asdict, replace
from functools import cache
from itertools import product
from random import Random
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from model_check.cli import series
from model_check.cli.main import run
from model_check.kernel.explore import Budget
from model_check.raft.check import Means, explore_system
from model_check.raft.most_general import Forged, most_general_system
from model_check.rules import necessity
from model_check.rules.necessity import (
    NECESSITY,
    Necessity,
    SearchScope,
    explore_most_general,
    find_need,
    find_sufficiency,
)
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    IndexMap,
    Message,
    NodeState,
    PersistentState,
    Receive,
    RequestVote,
    Restart,
    Send,
)
from raft_ref.types import Members
from spec import formats
from spec.milestones import milestones_of
from spec.most_general.scope import Scope
from spec.most_general.server import FIELDS, GUARDS, ROLES, MostGeneralServer
from spec.observation.evidence import Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe
from spec.properties import PROPERTIES, PROPERTY_NAMES
from spec.rule_forms import Rule
from spec.rules import RULES, RULES_BY_ID, SAFETY_RULES
from tests.support.interrupts import interrupting
from tests.support.observed_steps import snapshot

SERVERS = frozenset({1, 2})
MEMBERS = Members.all_voting(SERVERS)
WORLD = Scope(servers=2, max_term=2, max_log=1)
BASIC_GUARDS = [rule for rule in GUARDS if rule.group not in ("snapshot", "read", "membership")]


def all_states() -> Iterator[NodeState]:
    """Every state of `WORLD`."""
    for term, vote, role, log, commit in product(
        WORLD.terms, (None, 1, 2), ROLES, WORLD.logs, range(WORLD.max_log + 1)
    ):
        yield NodeState(PersistentState(term, vote, log), role, commit)


EVERY = list(all_states())
BEFORE = EVERY[::7]
KNOWING = [
    Evidence(),
    Evidence(frozenset({2}), IndexMap(((2, 1),)), confirmed_index=1, leader_commit=1),
]


def events() -> Iterator[Event]:
    yield HeartbeatTimeout()
    yield ElectionTimeout()
    yield Restart()
    yield from map(Receive, messages())


def messages() -> Iterator[Message]:
    way = {"source": 2, "destination": 1}
    (first, second) = WORLD.entries
    yield RequestVote(source=2, destination=1, term=1, last_log_index=0, last_log_term=0)
    yield RequestVote(source=2, destination=1, term=2, last_log_index=1, last_log_term=1)
    yield AppendEntries(
        **way, term=2, prev_log_index=0, prev_log_term=0, entries=(second,), leader_commit=1
    )
    yield AppendEntries(
        **way, term=1, prev_log_index=0, prev_log_term=0, entries=(first,), leader_commit=0
    )
    yield AppendEntries(
        **way, term=2, prev_log_index=1, prev_log_term=1, entries=(), leader_commit=1
    )


@pytest.mark.expensive
def test_with_snapshots_it_tries_all_logs_that_the_rules_allow() -> None:
    scope = replace(WORLD, max_log=2, snapshots=True)
    # Under another id, a rule justifies no shortcut.
    renamed = [replace(rule, id="X") if rule.id == "SNAPSHOT-KEEPS" else rule for rule in GUARDS]
    quick, plain = MostGeneralServer(scope), MostGeneralServer(scope, renamed)
    snapshots = [snapshot(*position, term=2) for position in scope.positions[1:]]
    for log in scope.logs[1::2]:
        state = NodeState(PersistentState(2, 2, log), commit_index=1)
        before = MonitorState(1, MEMBERS, state)
        for event in (*quick.events(before), *map(Receive, [*messages(), *snapshots])):
            assert {*quick.choices(before, event)} == {*plain.choices(before, event)}


@pytest.mark.expensive
@pytest.mark.parametrize("rule", BASIC_GUARDS, ids=lambda rule: rule.id)
def test_more_evidence_forbids_nothing(rule: Rule) -> None:
    """On this rests that evidence may arrive at once. COMMIT-CURRENT-TERM is held against what is
    counted, and so needs COMMIT-QUORUM beside it."""
    guards = [rule, RULES_BY_ID["COMMIT-QUORUM"]]
    for little, much in with_little_and_much_evidence():
        if all(each.predicate(little) is None for each in guards):
            assert all(each.predicate(much) is None for each in guards)


def observed(before: NodeState, evidence: Evidence, *rest: Any) -> ObservedStep:
    return observe(MonitorState(1, MEMBERS, before, evidence), *rest)


@cache
def with_little_and_much_evidence() -> list[list[ObservedStep]]:
    return [
        [observed(before, evidence, event, after, sent()) for evidence in KNOWING]
        for before, after, event in product(BEFORE[::3], BEFORE[::3], events())
    ]


def sent() -> tuple[Send, ...]:
    reply = AppendEntriesReply(source=1, destination=2, term=1, success=True, match_index=1)
    return (Send(reply),)


@pytest.mark.expensive
@pytest.mark.parametrize("rule", [*RULES], ids=lambda rule: rule.id)
def test_a_rule_looks_at_nothing_but_what_it_says(rule: Rule) -> None:
    """Two steps that differ in nothing that it observes are the same to it."""
    assert not tells_apart(rule, frozenset(FIELDS) - rule.observes)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("rule_id", "field"),
    [
        ("LEADER-ENTRY-TERM", "current_term"),
        ("VOTE-ONCE", "voted_for"),
        ("ELECT-QUORUM", "role"),
        ("VOTE-UP-TO-DATE", "log"),
        ("COMMIT-QUORUM", "commit_index"),
    ],
)
def test_a_rule_that_looks_at_more_than_it_says_is_found(rule_id: str, field: str) -> None:
    assert tells_apart(RULES_BY_ID[rule_id], frozenset({field}))


def tells_apart(rule: Rule, hidden: frozenset[str]) -> bool:
    """Whether a rule allows only one of two steps that differ only in the ``hidden`` fields."""
    return any(
        (rule.predicate(seen) is None) != (rule.predicate(unlike) is None)
        for seen, unlike in differing_in(hidden)
    )


@cache
def sample() -> list[tuple[ObservedStep, NodeState]]:
    """Steps, each with a state from which to take other values of fields."""
    chosen = Random(0)  # noqa: S311 - a sample, always the same
    drawn = ((event, *chosen.choices(EVERY, k=3)) for event in [*events()] * 150)
    return [
        (observed(before, KNOWING[1], event, after, ()), other)
        for event, before, after, other in drawn
    ]


@cache
def differing_in(hidden: frozenset[str]) -> list[tuple[ObservedStep, ObservedStep]]:
    pairs = []
    for seen, other in sample():
        before, after = (mixed(each.state, other, hidden) for each in (seen.before, seen.after))
        unlike = observed(before, KNOWING[1], seen.event, after, ())
        if seen.after.evidence == unlike.after.evidence:
            pairs.append((seen, unlike))
    return pairs


def mixed(state: NodeState, other: NodeState, hidden: frozenset[str]) -> NodeState:
    """``state``, with the ``hidden`` fields of ``other``."""
    term, vote, log = (
        getattr(other if name in hidden else state, name)
        for name in ("current_term", "voted_for", "log")
    )
    return NodeState(
        PersistentState(term, vote, log),
        (other if "role" in hidden else state).role,
        (other if "commit_index" in hidden else state).commit_index,
    )


# --- claims --------------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    "scope",
    [
        Scope(servers=2, max_term=2, max_log=0, candidates=(1, 2)),
        Scope(servers=2, max_term=1, values=2, restarts=False, candidates=(1,)),
    ],
)
def test_both_explorers_find_as_much(scope: Scope) -> None:
    system = most_general_system(scope, PROPERTIES)
    plain = explore_system(system, Budget(), Means(engine="reference"))
    compiled = explore_system(system, Budget(), Means(engine="compiled"))
    assert (plain.verdict, plain.states, plain.transitions, plain.depth) == (
        compiled.verdict,
        compiled.states,
        compiled.transitions,
        compiled.depth,
    )
    assert compiled.notes == []
    assert plain.verdict == "holds"


ONE_LEADER = SearchScope(servers=2, max_term=1, restarts=False, candidates=(1,))


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("bounds", "milestone"),
    [
        ({"restarts": True}, "restart_after_commit"),
        ({"max_term": 2, "candidates": (1, 2)}, "election_with_entries"),
        ({"servers": 3, "max_log": 0}, "election"),
        ({"election_extensions": True}, "noop_committed"),
        ({"snapshots": True}, "snapshot_sent"),
        ({"max_log": 0, "rounds": 1, "leases": True}, "read"),
    ],
)
def test_the_rules_are_enough(bounds: dict[str, Any], milestone: str) -> None:
    scope = replace(ONE_LEADER, **bounds, reduced=True)
    wanted = [each for each in milestones_of({"noop", *scope.features}) if each.name == milestone]
    found = explore_most_general(scope, GUARDS, PROPERTY_NAMES, milestones=wanted).exploration
    assert (found.verdict, found.notes, [*found.reached]) == ("holds", [], [milestone])


@pytest.mark.expensive
def test_the_rules_are_found_to_be_enough() -> None:
    assert find_sufficiency(replace(ONE_LEADER, max_log=0)).exploration.verdict == "holds"


SMALLEST = {
    "ELECT-QUORUM": {"max_log": 0, "candidates": ()},
    "LOG-SOURCE": {"values": 2},
    "APPLY-COMMITTED": {"max_term": 2, "candidates": ()},
    "SNAPSHOT-SOURCE": {"snapshots": True},
}
"""By rule: how a scope that shows the need for it differs from `ONE_LEADER`."""


@pytest.mark.expensive
@pytest.mark.parametrize("rule_id", SMALLEST)
def test_a_rule_is_needed(rule_id: str) -> None:
    found = find_need(RULES_BY_ID[rule_id], searches=(replace(ONE_LEADER, **SMALLEST[rule_id]),))
    assert found.need == "needed"
    assert found.is_as_known


def test_something_is_known_of_each_rule_and_redundancy_was_searched_for_widely() -> None:
    assert NECESSITY.keys() == {rule.id for rule in SAFETY_RULES}
    for known in NECESSITY.values():
        widest = {(each.servers, each.max_term) for each in known.searches}
        assert known.need == "needed" or (5, 4) in widest


@pytest.mark.expensive
def test_without_several_rules_a_property_of_one_server_breaks_too() -> None:
    """So that the sufficiency of all of them is no accident of the search."""
    guards = [rule for rule in GUARDS if rule.id not in {"COMMIT-MONOTONIC", "TERM-MONOTONIC"}]
    found = explore_most_general(SearchScope(**asdict(WORLD)), guards, PROPERTY_NAMES).exploration
    assert found.violation is not None
    assert found.violation.property in {"MonotonicTerm", "CommitStability"}


def test_a_message_may_be_in_anothers_name_where_no_rule_is_against_it() -> None:
    guards = [rule for rule in GUARDS if rule.id != "MESSAGE-WELL-FORMED"]
    system = most_general_system(Scope(servers=3, max_term=1, max_log=0), PROPERTIES, guards)
    state = system.initial()
    seen: list[Forged] = []
    for _ in range(2):
        for _, after, *_ in system.successors(state):
            carried = [each for own in after.in_flight for each in system.network.messages(own)]
            seen += [each for each in carried if isinstance(each, Forged)]
        state = after
    assert seen
    assert all(each.source != each.sender for each in seen)


@pytest.mark.parametrize(
    "bounds",
    [{"servers": 0}, {"max_term": 0}, {"values": 0}, {"candidates": (4,)}, {"candidates": (0,)}],
)
def test_a_scope_that_makes_no_sense_is_refused(bounds: dict[str, int]) -> None:
    with pytest.raises(ValueError, match=r"must be at least|there is no server"):
        Scope(**bounds)  # type: ignore[arg-type] # of any of these types


# --- the commands --------------------------------------------------------------------------------


def validated(text: str) -> dict[str, Any]:
    report: dict[str, Any] = json.loads(text)
    Draft202012Validator(formats.schema("claims_report")).validate(report)
    return report


@pytest.fixture
def small_searches(monkeypatch: pytest.MonkeyPatch) -> None:
    """The commands search one election of two servers."""
    searches = (replace(ONE_LEADER, **SMALLEST["ELECT-QUORUM"]),) * 2
    small = {name: replace(known, searches=searches) for name, known in NECESSITY.items()}
    monkeypatch.setattr(necessity, "NECESSITY", small)
    monkeypatch.setattr("model_check.cli.rules.SUFFICIENT", searches)


@pytest.mark.expensive
@pytest.mark.usefixtures("small_searches")
def test_an_interrupt_ends_it_all(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(series, "live_progress", interrupting)
    ids = ["--id", "COMMIT-QUORUM", "--id", "ELECT-QUORUM"]
    assert run(["rules", "necessary", *ids, "--json", "-"]) == 4
    assert len(validated(capsys.readouterr().out)["rules"]) == 1
    assert run(["rules", "sufficient", "--json", "-"]) == 4
    assert len(validated(capsys.readouterr().out)["searches"]) == 1


@pytest.mark.expensive
@pytest.mark.usefixtures("small_searches")
def test_necessary_fails_where_something_else_is_known(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    wrong = replace(necessity.NECESSITY["ELECT-QUORUM"], steps=3)
    monkeypatch.setattr(necessity, "NECESSITY", {**NECESSITY, "ELECT-QUORUM": wrong})
    assert run(["rules", "necessary", "--id", "ELECT-QUORUM", "--json", "-"]) == 1
    assert validated(capsys.readouterr().out)["rules"][0]["as_known"] is False


@pytest.mark.usefixtures("counted_budgets")
def test_a_budget_that_runs_out_is_inconclusive(capsys: pytest.CaptureFixture[str]) -> None:
    limit = ["--budget", "0.01", "--json", "-"]
    assert run(["rules", "necessary", "--id", "COMMIT-QUORUM", *limit]) == 4
    assert validated(capsys.readouterr().out)["rules"][0]["need"] == "inconclusive"
    assert run(["rules", "sufficient", *limit]) == 4
    searches = validated(capsys.readouterr().out)["searches"]
    assert [each["verdict"] for each in searches] == ["inconclusive"]


@pytest.mark.parametrize(
    "arguments",
    [
        ["--id", "VOTE-ONCE", "necessary"],
        ["sufficient", "--id", "VOTE-ONCE"],
        ["--budget", "1"],
    ],
)
def test_what_does_not_go_together_is_refused(arguments: list[str]) -> None:
    assert run(["rules", *arguments]) == 2


@pytest.mark.expensive
def test_what_is_known_is_said_in_words() -> None:
    assert str(NECESSITY["VOTE-ONCE"]) == "needed: ElectionSafety breaks in 7 steps"
    assert str(NECESSITY["APPEND-COMMIT"]).endswith("in ≤ 14 steps")
    assert str(NECESSITY["TERM-ADOPT"]).startswith("redundant: ")
    redundant = str(Necessity((SearchScope(participants=((1, 2),)),)))
    assert redundant == (
        "redundant: nothing breaks within servers 3, max term 2, max log 1, values 1, restarts, "
        "participants 1+2"
    )
