"""Every diagnosis is one line of plain text, in which the expected and the observed value
differ."""

from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    ClientRequest,
    ElectionTimeout,
    Entry,
    Event,
    Follower,
    HeartbeatTimeout,
    IndexMap,
    Leader,
    Log,
    MalformedEvent,
    Message,
    NodeState,
    NotLeader,
    PersistentState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Send,
)
from raft_ref.types import Members
from raft_ref.wellformed import check_contents
from spec import describe
from spec.describe import describe_undecidable
from spec.observation.evidence import Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe
from spec.rules import RULES
from tests.support.diagnoses import assert_reads_well
from tests.support.observed_steps import BREACHES

SERVERS = st.integers(1, 5)
"""Some of them have no vote."""
NUMBERS = st.integers(0, 3)
ODD_NUMBERS = st.integers(-1, 3)
ENTRIES = st.builds(Entry, NUMBERS, st.sampled_from(["a", "b", "", "it's", "two\nlines"]))
SOME_ENTRIES = st.lists(ENTRIES, max_size=3).map(tuple)
LOGS = st.builds(Log, SOME_ENTRIES, NUMBERS, NUMBERS) | st.builds(Log, SOME_ENTRIES)
ROLES = st.sampled_from([Follower(), Candidate(frozenset()), Leader(IndexMap(), IndexMap())])
STATES = st.builds(
    NodeState,
    st.builds(PersistentState, NUMBERS, st.none() | SERVERS, LOGS),
    ROLES,
    commit_index=st.integers(0, 5),
)
MESSAGES: st.SearchStrategy[Message] = st.one_of(
    st.builds(
        RequestVote,
        source=SERVERS,
        destination=SERVERS,
        term=NUMBERS,
        last_log_index=ODD_NUMBERS,
        last_log_term=NUMBERS,
    ),
    st.builds(
        RequestVoteReply,
        source=SERVERS,
        destination=SERVERS,
        term=NUMBERS,
        vote_granted=st.booleans(),
    ),
    st.builds(
        AppendEntries,
        source=SERVERS,
        destination=SERVERS,
        term=NUMBERS,
        prev_log_index=ODD_NUMBERS,
        prev_log_term=NUMBERS,
        entries=SOME_ENTRIES,
        leader_commit=ODD_NUMBERS,
    ),
    st.builds(
        AppendEntriesReply,
        source=SERVERS,
        destination=SERVERS,
        term=NUMBERS,
        success=st.booleans(),
        match_index=ODD_NUMBERS,
    ),
)
OUTPUTS = st.one_of(
    MESSAGES.map(Send),
    st.builds(Apply, st.integers(1, 5), ENTRIES),
    st.builds(NotLeader, st.none() | SERVERS),
)
EVENTS: st.SearchStrategy[Event] = st.one_of(
    st.sampled_from([ElectionTimeout(), HeartbeatTimeout(), ClientRequest("a"), Restart()]),
    MESSAGES.map(Receive),
)
KNOWN = st.builds(
    Evidence,
    votes_granted=st.frozensets(SERVERS),
    match_index=st.dictionaries(SERVERS, NUMBERS).map(
        lambda known: IndexMap(tuple(sorted(known.items())))
    ),
    confirmed_index=NUMBERS,
    leader_commit=NUMBERS,
    leaders=st.frozensets(SERVERS),
    last_applied=NUMBERS,
    highest_applied=NUMBERS,
    applied_unseen=NUMBERS,
    snapshot_at_start=NUMBERS,
)


@st.composite
def conducts(draw: st.DrawFn) -> ObservedStep:
    """Steps of any kind; often only one part of the state changes."""
    before, after = draw(STATES), draw(STATES)
    if draw(st.booleans()):
        after = NodeState(
            PersistentState(
                draw(st.sampled_from([before.current_term, after.current_term])),
                draw(st.sampled_from([before.voted_for, after.voted_for])),
                draw(st.sampled_from([before.log, after.log])),
            ),
            draw(st.sampled_from([before.role, after.role])),
            draw(st.sampled_from([before.commit_index, after.commit_index])),
        )
    voters = draw(st.frozensets(st.integers(1, 4), min_size=1))
    monitored = MonitorState(draw(SERVERS), Members.all_voting(voters), before, draw(KNOWN))
    outputs = tuple(draw(st.lists(OUTPUTS, max_size=2)))
    return observe(monitored, draw(EVENTS), after, outputs)


def assert_diagnoses_read_well(seen: ObservedStep) -> None:
    for rule in RULES:
        broken = rule.predicate(seen)
        if broken is not None:
            assert_reads_well(str(broken))
            assert broken.expected != broken.observed, rule.id


@pytest.mark.expensive
@given(conducts())
@settings(max_examples=40, deadline=None)
def test_the_diagnosis_of_any_broken_rule_reads_well(seen: ObservedStep) -> None:
    assert_diagnoses_read_well(seen)


@pytest.mark.parametrize("seen", [seen for _, seen in BREACHES])
def test_a_breach_of_every_rule_reads_well(seen: ObservedStep) -> None:
    assert_diagnoses_read_well(seen)


def refusal(message: Message) -> MalformedEvent | None:
    try:
        check_contents(message)
    except MalformedEvent as error:
        return error
    return None


@given(MESSAGES)
def test_a_malformed_message_is_explained_by_its_field(message: Message) -> None:
    error = refusal(message)
    if error is not None:
        assert_reads_well(str(error))
        assert error.allowed != error.found


type Shown = tuple[Callable[..., str], st.SearchStrategy[tuple[Any, ...]]]
SHOWN: list[Shown] = [
    (describe.servers_text, st.tuples(st.frozensets(SERVERS))),
    (describe.entry_text, st.tuples(st.none() | ENTRIES)),
    (describe.position_text, st.tuples(ODD_NUMBERS, ODD_NUMBERS)),
    (describe.term_text, st.tuples(st.none() | ODD_NUMBERS)),
]


@pytest.mark.expensive
@pytest.mark.parametrize(("shown", "values"), SHOWN, ids=lambda each: getattr(each, "__name__", ""))
@given(data=st.data())
@settings(max_examples=50)
def test_values_that_differ_are_shown_differently(
    data: st.DataObject, shown: Callable[..., str], values: st.SearchStrategy[tuple[Any, ...]]
) -> None:
    one, other = data.draw(values), data.draw(values)
    assert (shown(*one) == shown(*other)) == (one == other)
    assert_reads_well(shown(*one))


def test_an_undecidable_rule_names_hidden_fields_and_unknown_messages() -> None:
    fields = frozenset({"voted_for"})
    assert describe_undecidable(["voted_for"], fields) == "voted_for cannot be observed"
    assert describe_undecidable(["PreVoteReply"], fields) == (
        "messages of the unknown kind PreVoteReply may have allowed the step"
    )
    assert describe_undecidable(["A", "voted_for", "B"], fields) == (
        "voted_for cannot be observed, and messages of the unknown kinds A, B may have allowed "
        "the step"
    )
