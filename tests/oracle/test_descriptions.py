"""Different values have different descriptions, and a change names the fields that it touches."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

from model_check.oracle import describe
from raft_ref import Entry, Receive, ResetElectionTimer, Restore
from tests.support.arbitrary_steps import CONFIGURATIONS
from tests.support.step_facts import arbitrary_facts


def assert_tells_apart(text, values) -> None:
    values = set(values)
    assert len({text(each) for each in values}) == len(values) > 1


def test_different_events_outputs_and_logs_have_different_texts() -> None:
    steps = [each.step for each in arbitrary_facts()[:1500]]
    outputs = {each for step in steps for each in step.outputs}
    assert_tells_apart(lambda event: describe.describe_event(1, event), (s.event for s in steps))
    assert_tells_apart(describe.describe_output, outputs)
    assert [each for each in outputs if not describe.describe_output(each)] == [
        ResetElectionTimer()
    ]
    assert_tells_apart(
        describe.describe_log, (s.after.log for s in steps if s.after.log.snapshot_index)
    )
    assert_tells_apart(describe.describe_members, CONFIGURATIONS)
    assert {Receive, Restore} <= {type(each) for each in (*outputs, *(s.event for s in steps))}


def test_entries_are_listed_up_to_a_limit_and_the_others_are_counted() -> None:
    for count in range(describe.MOST_ENTRIES + 3):
        entries = tuple(Entry(number, "a") for number in range(count))
        listed, _, more = describe.describe_entries(entries)[1:-1].partition(" and ")
        assert listed.split() == [f"{n}:a" for n in range(min(count, describe.MOST_ENTRIES))]
        left = count - len(listed.split())
        assert more == (f"{left} more" if left else "")


def test_the_changes_of_a_step_are_the_fields_that_differ() -> None:
    for s in arbitrary_facts()[1:1000:2]:
        old, new = s.old, s.new
        pairs = {
            "role": (old.role, new.role),
            "current_term": (old.term, new.term),
            "voted_for": (old.vote, new.vote),
            "log": tuple(
                (e.entries, e.base and replace(e.state.log, entries=())) for e in (old, new)
            ),
            "commit_index": (old.commit, new.commit),
        }
        roles = old.state.role, new.state.role
        if old.role == new.role == "follower":
            pairs["leader"] = tuple(each.leader for each in roles)
        if old.leads and new.leads:
            for name, peer in product(("next_index", "match_index"), roles[1].next_index):
                pairs[f"{name}[S{peer}]"] = tuple(getattr(each, name).get(peer) for each in roles)
        named = [each.partition(": ")[0] for each in describe.changes(old.state, new.state)]
        assert sorted(named) == sorted(name for name, (one, other) in pairs.items() if one != other)
