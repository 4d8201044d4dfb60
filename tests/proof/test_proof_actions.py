"""Each action of the proof records what happens and nothing else, and excludes no legal step."""

from collections.abc import Iterator
from dataclasses import fields
from itertools import product

import pytest

from model_check.proof.replay import action_named
from spec.proof.actions import ACTIONS
from spec.proof.actions.action import EVENT, is_single_event
from spec.proof.logic.formulas import And, Expr, constant
from spec.proof.state import PRE, ClusterState
from tests.support.facts import NUMBERS, Example, assert_is_boundary, evaluator, place_of, values_of

# --- effects -------------------------------------------------------------------------------------

ACTS = "server=1 current_term(1)=2"
"""Server 1 acts, in term 2."""
HISTORY = (
    "voted(2,1,2) was_leader(2,1) has_leader(1) matched(2,1,1) sent(3) applied(1,3) "
    "answered(1,1,1) known_committed(1,3,1) committed_while_held(1,3) votes_granted(2,3) "
    "read_is_pending(2,1) read_has_led(2,1) read_round(2,1)=1 read_commit_index(2,1)=1 "
    "acknowledged_index(2,3)=1 acknowledged_round(2,3)=1"
)
"""Facts about the past and about server 2, which no action of server 1 changes."""
LOG = "log_length(1)=2 log_entry(1,1)=1 log_entry(1,2)=2 entry_term(1)=1 entry_term(2)=2"
LEADER_COMMITS = f"{LOG} role(1)=LEADER new_commit_index=1 replicated_index=2 replicas=3"
COMMITTED = (
    "commit_index(1)=1 known_index(1)=1 known_committed(1,1,2) committed_while_held(1,1) "
    "highest_commit=1 highest_commit_term=2"
)
COMMITTED_BY_LEADER = (
    f"{COMMITTED} commit_term(1)=2 known_committed_in(1,1,2)=2 led_commit_index(1)=1 "
    "leader_commit_index(2)=1 leader_commit_term(2)=2"
)
ELECTED = "role(1)=LEADER has_leader(2) leader(2)=1"
INSTALLS = (
    "received kind(0)=INSTALL_SNAPSHOT message_term(0)=2 last_included_index(0)=1 new_base=1 "
    "leader_commit_term(2)=1"
)

EFFECTS: dict[str, tuple[str, str, str]] = {
    "a restart ends reads": (
        "forget",
        "read_is_pending(1,1) last_applied(1)=1",
        "read_is_pending(1,1)=0 last_applied(1)=0",
    ),
    "a read requires the highest commit index": (
        "begin-read",
        "read=1 sent_round(1)=3 led_commit_index(1)=1 read_has_led(1,1) read_is_confirmed(1,1) "
        "highest_commit=2 highest_commit_term=1 election_quorum(1)=3",
        "read_is_pending(1,1) read_round(1,1)=3 read_commit_index(1,1)=1 read_has_led(1,1)=0 "
        "read_is_confirmed(1,1)=0 required_index(1,1)=2 required_term(1,1)=1 "
        "required_quorum(1,1)=3",
    ),
    "a new term resets the evidence": (
        "enter-term",
        f"{LOG} new_term=3 has_voted(1) role(1)=LEADER votes_granted(1,2) confirmed_index(1)=2 "
        "acknowledged_index(1,2)=2 received_leader_commit(1)=2 sent_round(1)=2 received_round(1)=2 "
        "led_commit_index(1)=2 acknowledged_round(1,2)=2",
        "current_term(1)=3 has_voted(1)=0 role(1)=FOLLOWER votes_granted(1,2)=0 "
        "confirmed_index(1)=0 acknowledged_index(1,2)=0 received_leader_commit(1)=0 "
        "sent_round(1)=0 received_round(1)=0 led_commit_index(1)=0 acknowledged_round(1,2)=0 "
        "start_length(1,3)=2 start_entry(1,3,1)=1 start_entry(1,3,2)=2",
    ),
    "in a new term only unconfirmed reads begin anew": (
        "enter-term",
        "new_term=3 read_round(1,1)=2 read_commit_index(1,1)=2 read_has_led(1,1) "
        "read_is_confirmed(1,2) read_round(1,2)=2 read_commit_index(1,2)=2 read_has_led(1,2)",
        "current_term(1)=3 read_round(1,1)=0 read_commit_index(1,1)=0 read_has_led(1,1)=0",
    ),
    "a vote": ("vote", "has_new_vote new_vote=3", "has_voted(1) voted_for(1)=3 voted(1,2,3)"),
    "no vote": ("vote", "", ""),
    "a leader appends": (
        "propose",
        "new_length=1 new_entry(1)=2",
        "log_length(1)=1 log_entry(1,1)=2 leader_length(2)=1 leader_entry(2,1)=2 matched(1,2,1)",
    ),
    "a snapshot of its own": (
        "compact",
        "new_base=1 new_base_term=2 highest_commit=1",
        "log_base(1)=1 log_base_term(1)=2",
    ),
    "a snapshot from the leader": (
        "compact",
        INSTALLS,
        "log_base(1)=1 known_index(1)=1 commit_term(1)=1 highest_commit=1",
    ),
    "a snapshot of known entries": (
        "compact",
        f"{INSTALLS} known_index(1)=1 highest_commit=1",
        "log_base(1)=1",
    ),
    "a request confirms the log": (
        "receive",
        f"{LOG} kind(0)=APPEND_ENTRIES last_new_index(0)=1 sent_entry(0,1)=1 leader_commit(0)=3",
        "confirmed_index(1)=1 received_leader_commit(1)=3 matched(1,2,1)",
    ),
    "a request does not match": ("receive", "kind(0)=APPEND_ENTRIES last_new_index(0)=1", ""),
    "a leader is elected": (
        "win-election",
        f"{LOG} voters=3 last_inherited=1 known_index(1)=1 commit_term(1)=1",
        f"{ELECTED} was_leader(1,2) election_quorum(2)=3 inherited_index(1)=1 leader_length(2)=2 "
        "leader_entry(2,1)=1 leader_entry(2,2)=2 matched(1,2,1) matched(1,2,2) "
        "leader_commit_index(2)=1 leader_commit_term(2)=1",
    ),
    "a leader is elected again": (
        "win-election",
        "was_leader(1,2) last_inherited=1 known_index(1)=1 commit_term(1)=1 "
        "leader_commit_index(2)=1",
        ELECTED,
    ),
    "a leader commits": (
        "commit",
        LEADER_COMMITS,
        f"{COMMITTED_BY_LEADER} committed_index(2)=2 commit_quorum(2)=3",
    ),
    "a leader counts replicas that were counted": (
        "commit",
        f"{LEADER_COMMITS} committed_index(2)=2",
        COMMITTED_BY_LEADER,
    ),
    "a follower commits": (
        "commit",
        f"{LOG} new_commit_index=1 replicated_index=2 leader_commit_term(2)=1",
        f"{COMMITTED} commit_term(1)=1 known_committed_in(1,1,2)=1",
    ),
    "the commit index stays": (
        "commit",
        f"{LOG} commit_index(1)=1 new_commit_index=1 known_index(1)=1 highest_commit=1 "
        "leader_commit_term(2)=1",
        "",
    ),
    "a request is sent": (
        "send",
        "sent_message=1 kind(1)=APPEND_ENTRIES message_term(1)=2 round(1)=3",
        "sent(1) sent_round(1)=3 leader_round(2)=3",
    ),
    "a reply is sent": (
        "send",
        "sent_message=1 kind(1)=APPEND_ENTRIES_REPLY message_term(1)=2 round(1)=3",
        "sent(1) answered_round(1,2)=3",
    ),
    "an entry is applied": (
        "apply",
        "applied_index=1 applied_entry=2 commit_term(1)=1",
        "applied(1,2) applied_term(1,2)=1 ever_applied(1)=1 last_applied(1)=1",
    ),
    "a read is answered": (
        "answer-read",
        "read=1 read_is_pending(1,1) required_index(1,1)=1 answered_index=2 highest_commit=3",
        "read_is_pending(1,1)=0 answered(1,2,3)",
    ),
}
"""By what happens: the action, facts before it, and all facts that it changes."""


def changes(post: ClusterState, facts: str) -> Iterator[tuple[str, object]]:
    """The places in which a state differs from the one of these facts, with their new values."""
    before = values_of(facts)
    for name in (each.name for each in fields(ClusterState)):
        part, symbol = getattr(post, name), getattr(PRE, name)
        if part is symbol:
            continue
        variables = [constant(f"argument_{number}", "Int") for number in range(symbol.arity)]
        value_of = evaluator(part(*variables))
        for arguments in product(NUMBERS, repeat=symbol.arity):
            bound = " ".join(f"argument_{number}={each}" for number, each in enumerate(arguments))
            place, value = place_of(name, arguments), value_of(f"{facts} {bound}")
            if value != before.get(place, 0):
                yield place, value


@pytest.mark.parametrize("case", EFFECTS)
def test_an_action_records_what_happens_and_nothing_else(case: str) -> None:
    action, before, changed = EFFECTS[case]
    found = changes(action_named(action).post, f"{ACTS} {HISTORY} {before}")
    assert dict(found) == values_of(changed)


# --- hypotheses ----------------------------------------------------------------------------------


def test_any_one_event_may_happen_but_no_two() -> None:
    holds, events = evaluator(is_single_event(EVENT)), ("timed_out", "restarted", "received")
    for values in product((0, 1), repeat=len(events)):
        facts = " ".join(f"{name}={value}" for name, value in zip(events, values, strict=True))
        assert bool(holds(facts)) is (sum(values) <= 1), facts


@pytest.mark.parametrize(
    ("facts", "action"),
    [
        ("", None),
        ("new_base=1 new_base_term=1", "compact"),
        ("new_base=1 new_base_term=2", "replace-log"),
        ("new_base_term=1", "replace-log"),
    ],
)
def test_a_change_of_the_base_is_a_compaction_or_a_replacement(
    facts: str, action: str | None
) -> None:
    conditions = {"compact": "shortens-log", "replace-log": "moves-base-otherwise"}
    for name, condition in conditions.items():
        holds = evaluator(action_named(name).hypotheses()[condition])
        assert bool(holds(f"{ACTS} {LOG} {facts}")) is (name == action)


@pytest.mark.parametrize(
    ("facts", "inherited"),
    [("", 1), ("current_term(1)=3", 2), ("current_term(1)=1", 0), ("log_base(1)=2", 2)],
)
def test_a_leader_inherits_up_to_its_last_entry_of_an_earlier_term(
    facts: str, inherited: int
) -> None:
    holds = evaluator(And(*action_named("win-election").definitions.values()))
    found = [each for each in NUMBERS if holds(f"{ACTS} {LOG} {facts} last_inherited={each}")]
    assert found == [inherited]


# --- lemmas --------------------------------------------------------------------------------------

KNOWN: list[Example] = [
    ("log_base(0)=1", "known_index(0)=1"),
    ("has_leader(0) known_index(0)=1 log_entry(0,1)=1", "leader_length(0)=1 leader_entry(0,1)=1"),
]
NEW_ENTRY = "new_length=1 new_entry(1)=1"
IS_OLD = "first_removed=2 log_length(0)=1 log_entry(0,1)=1"
IS_LEADERS = "leader_length(0)=1 leader_entry(0,1)=1"
INSTALLED = "received kind(0)=INSTALL_SNAPSHOT new_base=1 last_included_index(0)=1"

LEMMAS: dict[str, list[Example]] = {
    "leader-has-known-entries": KNOWN,
    "log-matches-before-sent-entries": [
        (
            "new_length=2 prev_log_index(0)=1 leader_entry(0,1)=1",
            "first_removed=2 log_length(0)=1 log_entry(0,1)=1",
        )
    ],
    "entries-are-old-or-sent": [
        (NEW_ENTRY, IS_OLD),
        (NEW_ENTRY, f"{IS_LEADERS} last_new_index(0)=1"),
    ],
    "prefixes-are-old-or-leaders": [(NEW_ENTRY, IS_OLD), (NEW_ENTRY, IS_LEADERS)],
    "only-appends": [("log_length(0)=1 log_entry(0,1)=1", NEW_ENTRY)],
    "received-prefix-is-leaders": [
        (f"{INSTALLED} leader_entry(0,1)=1", "log_length(0)=1 log_entry(0,1)=1")
    ],
    "new-log-is-leaders": [
        ("new_entry(1)=1", f"{INSTALLED} has_leader(0) new_length=1 {IS_LEADERS}")
    ],
    "old-log-lacks-base": [("new_base=1 log_length(0)=1", "leader_entry(0,1)=1")],
    "no-other-leader": [("has_leader(0)", "was_leader(0,0)")],
    "commits-from-leader-log": [
        ("new_commit_index=1 leader_entry(0,1)=1", "log_length(0)=1 log_entry(0,1)=1")
    ],
    "no-later-term-is-required": [
        ("required_index(0,0)=1 required_term(0,0)=1 is_confirming(0)", "current_term(0)=1"),
        ("required_index(0,0)=1 required_term(0,0)=1 is_confirming(0)", "is_member(1,0)"),
    ],
    "earlier-commit-is-in-log": [
        (
            "required_index(0,0)=1 current_term(0)=1 entry_term(0)=1",
            "committed_index(0)=1 leader_length(1)=1 leader_entry(1,1)=1",
        ),
        ("required_index(0,0)=1 current_term(0)=1", "required_term(0,0)=1"),
    ],
}
"""By name. Server 0 acts."""


@pytest.mark.parametrize(
    ("name", "lemma"),
    [
        pytest.param(name, lemma, id=f"{action.name}/{name}")
        for action in ACTIONS
        for name, lemma in action.lemmas.items()
    ],
)
def test_a_lemma_forbids_exactly_what_it_states(name: str, lemma: Expr) -> None:
    for example in LEMMAS[name]:
        assert_is_boundary(lemma, example)
