"""Different values have different descriptions, and a change names the fields that it touches."""

from dataclasses import replace
from itertools import combinations, product
from operator import ne

import pytest

from model_check.stepped import describe
from model_check.stepped.state_changes import changes
from model_check.trace import describe as of_traces
from model_check.trace.belief import Belief
from model_check.trace.steps import LogBase, LogChange, ObservedFields
from raft_ref import Entry, Receive, ResetElectionTimer, Restore
from spec.observation.shared_log import Chains
from tests.support.arbitrary_steps import CONFIGURATIONS
from tests.support.step_facts import arbitrary_facts


def assert_tells_apart(text, values) -> None:
    values = set(values)
    assert len({text(each) for each in values}) == len(values) > 1


@pytest.mark.expensive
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
        words = [f"{number}:a" for number in range(count)]
        if count > describe.MOST_ENTRIES:
            words[4:-4] = [f"... {count - 8} more ..."]
        assert describe.describe_entries(entries) == f"[{' '.join(words)}]"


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
        named = [each.partition(": ")[0] for each in changes(old.state, new.state)]
        assert sorted(named) == sorted(name for name, (one, other) in pairs.items() if one != other)


def test_the_fields_of_a_trace_are_described_if_and_only_if_they_were_observed() -> None:
    values = {
        "current_term": (0, 1),
        "voted_for": (None, 1),
        "role": ("follower", "leader"),
        "commit_index": (0, 1),
        "log": (LogChange(1), LogChange(2), LogChange(1, (Entry(1, "a"),))),
        "last_log_index": (0, 1),
        "last_log_term": (0, 1),
        "base": (LogBase(1, 1), LogBase(1, 2), LogBase(2, 1)),
        "members": CONFIGURATIONS,
    }
    single = [{name: value} for name, some in values.items() for value in some]
    text = lambda fields: of_traces.describe_observed_fields(ObservedFields(**dict(fields)))  # noqa: E731
    assert_tells_apart(text, [(), *(tuple(each.items()) for each in single)])
    assert text(()) == "nothing"
    for one, other in combinations(single, 2):
        assert one.keys() == other.keys() or text(one | other) == f"{text(one)}, {text(other)}"


def test_a_belief_is_described_by_all_its_fields_and_a_change_by_those_that_differ() -> None:
    chains = Chains()
    entries = [(), (Entry(1, "a"),), (Entry(2, "a"),), (Entry(1, None, CONFIGURATIONS[0]),)]
    logs = [chains.extended(chains.beginning(), *each) for each in entries]
    values = product(logs, (0, 1), (None, 1), ("follower", "leader"), (0, 1), (0, 1))
    beliefs = {each: Belief(*each[:-1], base=each[-1]) for each in values}
    assert_tells_apart(lambda each: of_traces.describe_belief(beliefs[each]), beliefs)
    first, *others = beliefs
    changes = {each: of_traces.describe_change(beliefs[first], beliefs[each]) for each in beliefs}
    assert_tells_apart(changes.get, beliefs)
    assert changes[first] == "no change"
    for each in others:
        assert changes[each].count(", ") + 1 == sum(map(ne, first, each, strict=False))
