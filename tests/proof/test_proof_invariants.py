"""Each invariant forbids what its statement forbids, and allows the states next to that.

A solver would tell that, too, but only after its timeouts, and only if the proof needs it.
"""

import pytest

from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import CONSEQUENCES
from spec.proof.invariants.invariant import Invariant
from spec.proof.state import PRE
from tests.support.facts import Example, assert_is_boundary

APPEND = "sent(1) kind(1)=APPEND_ENTRIES"
REPLY = "sent(1) kind(1)=APPEND_ENTRIES_REPLY"
SNAPSHOT = "sent(1) kind(1)=INSTALL_SNAPSHOT"
CHOOSABLE = (
    "term_star=1 index_star=1 has_leader(1) leader_length(1)=1 leader_entry(1,1)=1 entry_term(1)=1"
)
READ = "read_is_pending(1,1) required_index(1,1)=1"
DEPOSED = f"{READ} is_member(2,0) required_term(1,1)=2"

EXAMPLES: dict[str, list[Example]] = {
    # --- election --------------------------------------------------------------------------------
    "votes-are-of-terms-reached": [("voted(1,1,2)", "current_term(1)=1 current_term(2)=1")],
    "one-vote-per-term": [("voted(1,1,2) voted(1,1,3)", "voted(1,1,3)=0")],
    "voted-for-is-vote-of-term": [
        ("voted(1,0,2)", "has_voted(1) voted_for(1)=2"),
        ("has_voted(1)", "voted(1,0,0)"),
    ],
    "candidates-vote-for-themselves": [("role(1)=CANDIDATE", "has_voted(1) voted_for(1)=1")],
    "received-votes-were-given": [("votes_granted(1,2)", "current_term(1)=1 voted(2,1,1)")],
    "leaders-have-majority": [
        ("was_leader(1,1)", "is_electing(0)"),
        ("was_leader(1,1) is_member(2,0)", "is_electing(0) voted(2,1,1)"),
        ("was_leader(1,1) is_member(1,0)", "is_electing(0) is_majority_alone(1)"),
    ],
    "leaders-have-reached-term": [("was_leader(1,1)", "current_term(1)=1 has_leader(1)")],
    "leader-of-term-was-leader": [("has_leader(1)", "leader(1)=2 was_leader(2,1)")],
    "leaders-are-recorded": [("role(1)=LEADER", "current_term(1)=1 was_leader(1,1)")],
    "terms-are-nonnegative": [("current_term(1)=-1", "current_term(1)=0")],
    "sent-votes-were-given": [
        ("sent(1) kind(1)=REQUEST_VOTE_REPLY vote_granted(1)", "destination(1)=2 voted(0,0,2)")
    ],
    "vote-requests-are-of-terms-reached": [
        ("sent(1) message_term(1)=1", "source(1)=1 current_term(1)=1"),
        ("sent(1) message_term(1)=1", "kind(1)=PRE_VOTE"),
    ],
    "vote-requests-do-not-overstate-log": [
        ("sent(1) last_log_index(1)=1", "start_length(0,0)=1"),
        ("sent(1) last_log_term(1)=1", "start_length(0,0)=1 entry_term(0)=1"),
        ("sent(1) last_log_index(1)=1", "has_leader(0)"),
        ("sent(1) last_log_index(1)=1", "kind(1)=PRE_VOTE"),
    ],
    "one-leader-per-term": [("was_leader(1,1) was_leader(2,1)", "was_leader(2,1)=0")],
    # --- log matching ----------------------------------------------------------------------------
    "logs-have-leader-prefixes": [
        ("log_length(1)=1 log_entry(1,1)=1", "has_leader(0) leader_length(0)=1 leader_entry(0,1)=1")
    ],
    "leader-logs-have-leader-prefixes": [
        ("has_leader(1) leader_length(1)=1", "has_leader(0) leader_length(0)=1")
    ],
    "start-logs-have-leader-prefixes": [
        ("start_length(1,1)=1", "has_leader(0) leader_length(0)=1")
    ],
    "entries-are-of-terms-reached": [("log_length(1)=1 entry_term(0)=1", "current_term(1)=1")],
    "leader-entries-are-of-terms-reached": [
        ("has_leader(1) leader_length(1)=1 entry_term(0)=2", "entry_term(0)=1"),
        ("has_leader(1) leader_length(1)=1 entry_term(0)=-1", "entry_term(0)=0"),
    ],
    "lengths-are-nonnegative": [
        (f"{length}=-1", f"{length}=0")
        for length in ("log_length(1)", "leader_length(1)", "start_length(1,1)")
    ],
    "logs-are-unchanged-without-leader": [
        ("log_length(1)=1 log_entry(1,1)=1", "start_length(1,0)=1 start_entry(1,0,1)=1"),
        ("log_length(1)=1", "has_leader(0)"),
    ],
    "leader-logs-are-recorded": [
        (
            "was_leader(1,0) log_length(1)=1 log_entry(1,1)=1",
            "leader_length(0)=1 leader_entry(0,1)=1",
        )
    ],
    "matches-are-in-leader-log": [
        ("matched(1,1,1)", "has_leader(1) current_term(1)=1 leader_length(1)=1")
    ],
    "matches-last-for-their-term": [
        ("matched(1,0,1) leader_entry(0,1)=1", "log_length(1)=1 log_entry(1,1)=1")
    ],
    "leaders-match-themselves": [("was_leader(1,0) log_length(1)=1", "matched(1,0,1)")],
    "confirmed-is-matched": [("confirmed_index(1)=2", "matched(1,0,1) matched(1,0,2)")],
    "received-acknowledgements-are-matched": [
        ("acknowledged_index(1,2)=2", "matched(2,0,1) matched(2,0,2)")
    ],
    "append-entries-are-from-leaders": [(APPEND, "message_term(1)=1 was_leader(0,1)")],
    "append-entries-match-leader-log": [
        (
            f"{APPEND} last_new_index(1)=1 sent_entry(1,1)=1",
            "leader_length(0)=1 leader_entry(0,1)=1",
        ),
        (f"{APPEND} prev_log_index(1)=1", "leader_length(0)=1 last_new_index(1)=1"),
        (f"{APPEND} prev_log_term(1)=1", "prev_log_term(1)=0"),
    ],
    "sent-acknowledgements-are-matched": [
        (f"{REPLY} success(1) match_index(1)=2", "matched(0,0,1) matched(0,0,2)")
    ],
    "bases-are-in-whole-log": [
        ("log_base(1)=1 entry_term(0)=1", "log_length(1)=1 log_base_term(1)=1")
    ],
    "sent-snapshots-match-leader-log": [
        (
            f"{SNAPSHOT} last_included_index(1)=1 entry_term(0)=1",
            "has_leader(0) leader_length(0)=1 last_included_term(1)=1",
        )
    ],
    # --- completeness ----------------------------------------------------------------------------
    "choosable-entries-are-kept": [
        (f"{CHOOSABLE} matched(2,1,1)", "log_length(2)=1 log_entry(2,1)=1")
    ],
    "candidates-have-choosable-entries": [
        (f"{CHOOSABLE} matched(2,1,1) voted(2,2,3)", repair)
        for repair in ("start_length(3,2)=1 start_entry(3,2,1)=1", "has_leader(2)")
    ],
    "later-leaders-have-choosable-entries": [
        (f"{CHOOSABLE} has_leader(2)", "leader_length(2)=1 leader_entry(2,1)=1"),
        (f"{CHOOSABLE} has_leader(2)", "is_member(3,0) current_term(3)=2"),
    ],
    "majorities-reach-terms-with-leader": [
        ("has_leader(1)", "common_member(0,0)=2 is_member(2,0) current_term(2)=1")
    ],
    # --- commit ----------------------------------------------------------------------------------
    "committed-is-on-majority": [
        (
            "committed_index(1)=1 is_member(2,0)",
            "has_leader(1) leader_length(1)=1 entry_term(0)=1 matched(2,1,1)",
        )
    ],
    "known-index-is-committed": [
        (
            "known_index(1)=1 leader_entry(1,1)=1",
            "commit_term(1)=1 committed_index(1)=1 current_term(1)=1 "
            "log_length(1)=1 log_entry(1,1)=1",
        )
    ],
    "commit-index-is-known": [("commit_index(1)=1", "known_index(1)=1")],
    "ever-applied-is-known": [("ever_applied(1)=1", "known_index(1)=1")],
    "known-committed-is-committed": [
        ("known_committed(1,1,0)", "committed_index(0)=1 leader_entry(0,1)=1"),
        ("known_committed(0,0,0)", "known_committed(0,0,0)=0"),
    ],
    "leader-commit-index-is-committed": [
        ("has_leader(1) leader_commit_index(1)=1", "committed_index(0)=1 leader_length(1)=1")
    ],
    "no-leader-commit-index-without-leader": [("leader_commit_index(1)=1", "has_leader(1)")],
    "leader-commit-index-is-recorded": [
        ("role(1)=LEADER known_index(1)=1", "leader_commit_index(0)=1")
    ],
    "sent-leader-commit-is-known": [(f"{APPEND} leader_commit(1)=1", "leader_commit_index(0)=1")],
    "received-leader-commit-is-known": [
        ("received_leader_commit(1)=1", "leader_commit_index(0)=1")
    ],
    "applied-is-committed": [
        ("applied(1,1)", "committed_index(0)=1 leader_entry(0,1)=1"),
        ("applied(0,0)", "applied(0,0)=0"),
    ],
    "bases-are-known": [("log_base(1)=1", "known_index(1)=1")],
    "sent-snapshots-are-known": [
        (f"{SNAPSHOT} last_included_index(1)=1", "leader_commit_index(0)=1")
    ],
    "known-entries-were-held": [
        ("known_index(1)=2", "committed_while_held(1,0) committed_while_held(2,0)")
    ],
    "known-leader-entries-were-held": [("leader_commit_index(1)=1", "committed_while_held(1,0)")],
    "later-leaders-have-committed-entries": [
        (
            "committed_index(1)=1 has_leader(2) leader_entry(1,1)=1",
            "leader_length(2)=1 leader_entry(2,1)=1",
        )
    ],
    # --- read ------------------------------------------------------------------------------------
    "last-applied-is-known": [("last_applied(1)=1", "known_index(1)=1")],
    "highest-commit-covers-known": [
        ("known_index(1)=1", "highest_commit=1"),
        ("leader_commit_index(1)=1", "highest_commit=1"),
    ],
    "highest-commit-is-a-leaders": [
        ("highest_commit=1 was_leader(1,0)", "committed_index(0)=1 led_commit_index(1)=1"),
        ("highest_commit=1 was_leader(1,0)", "committed_index(0)=1 current_term(1)=1"),
    ],
    "earlier-entries-are-inherited": [
        ("current_term(1)=1 was_leader(1,1) leader_length(1)=1", repair)
        for repair in ("inherited_index(1)=1", "entry_term(0)=1")
    ],
    "rounds-are-sent-by-leaders": [
        ("leader_round(0)=1 was_leader(1,0)", "has_leader(0) sent_round(1)=1"),
        ("leader_round(1)=-1 sent_round(1)=-1", "leader_round(1)=0 sent_round(1)=0"),
    ],
    "rounds-in-messages-are-recorded": [
        (f"{APPEND} round(1)=1", "leader_round(0)=1"),
        (f"{REPLY} round(1)=1", "answered_round(0,0)=1"),
    ],
    "received-rounds-were-sent": [("received_round(1)=1", "leader_round(0)=1")],
    "answered-rounds-were-sent": [
        ("answered_round(1,1)=1", "leader_round(1)=1"),
        ("answered_round(1,1)=-1", "answered_round(1,1)=0"),
    ],
    "received-answers-were-given": [("acknowledged_round(1,2)=1", "answered_round(2,0)=1")],
    "required-index-is-committed": [
        (f"{READ} was_leader(1,0)", "committed_index(0)=1 read_commit_index(1,1)=1"),
        (READ, "read_is_confirmed(1,1)"),
    ],
    "deposed-leaders-get-no-answers": [
        (READ, "is_electing(0)"),
        (f"{DEPOSED} answered_round(2,0)=1", "is_electing(0) current_term(2)=2 read_round(1,1)=1"),
        (f"{DEPOSED} answered_round(2,0)=1", "is_electing(0) current_term(2)=2 current_term(1)=1"),
        (f"{DEPOSED} answered_round(2,1)=1", "is_electing(0) current_term(2)=2 has_leader(1)"),
        (
            f"{DEPOSED} answered_round(2,1)=1",
            "is_electing(0) current_term(2)=2 required_term(1,1)=1",
        ),
    ],
    "confirmed-reads-cover-required-index": [
        (f"{READ} read_is_confirmed(1,1)", "read_commit_index(1,1)=1"),
        (f"{READ} read_is_confirmed(1,1)", "read_inherited_index(1,1)=1"),
    ],
}


@pytest.mark.parametrize("invariant", [*INVARIANTS, *CONSEQUENCES], ids=lambda each: each.name)
def test_an_invariant_forbids_exactly_what_it_states(invariant: Invariant) -> None:
    for example in EXAMPLES[invariant.name]:
        assert_is_boundary(invariant.formula(PRE), example)
