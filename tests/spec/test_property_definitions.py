"""Each property is violated by exactly the steps and runs that a second definition of it rejects.

The second definitions keep the whole run, and search it; the properties keep as little as they can.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache, reduce
from itertools import combinations, pairwise, product

import pytest

from raft_ref import Entry, Follower, IndexMap, Leader, Log, NodeState, PersistentState, Receive
from raft_ref.events import ContactLost, ElectionTimeout, LeaseExpired
from spec import describe
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.properties import properties_of
from spec.properties.progress import PROGRESS
from spec.property_forms import HistoryProperty, Renaming, Step, StepProperty
from spec.renaming import rename
from tests.support.arbitrary_steps import CONFIGURATIONS, Arbitrary
from tests.support.sizes import sized
from tests.support.step_facts import StateFacts, StepFacts, arbitrary_facts

EXPLORED = properties_of({"snapshots", "read_index"})
BY_NAME = {each.name: each for each in (*EXPLORED, *PROGRESS, BoundedClockDrift())}

# --- steps ---------------------------------------------------------------------------------------


def applies_out_of_order(s: StepFacts) -> bool:
    """The state machine is at one of ``places``. A snapshot may have been loaded unseen."""
    last, base = s.step.before.last_applied, s.new.base
    places, now = range(0 if s.on == "Restart" else last, max(last, base) + 1), None
    for output in s.step.outputs:
        kind = type(output).__name__
        if kind == "Apply" and output.index - 1 not in places:
            return True
        if kind == "Restore" and output.index < places[0]:
            return True
        if kind in ("Apply", "Restore"):
            places, now = [output.index], output.index
    if now is None and s.on == "Restart":
        return s.step.after.last_applied not in places
    now = last if now is None else now
    return (now < base > s.old.base) or s.step.after.last_applied not in (now, max(now, base))


def refuses_repeated_request(s: StepFacts) -> bool:
    return (
        s.on == "RequestVote"
        and (s.old.state.role, s.old.term, s.old.vote)
        == (Follower(), s.message.term, s.message.source)
        and s.old.terms[s.old.last] != s.old.term
        and True not in [each.vote_granted for each in s.out("RequestVoteReply")]
    )


def leaves_uncommitted(s: StepFacts) -> bool:
    new, members = s.new, s.new.members(s.new.last)
    if not (new.leads and members) or max(new.base, new.last_change) > new.state.last_applied:
        return False
    holds = dict(new.state.role.match_index.pairs) | {1: new.last}
    quorums = (
        i for i in range(9) if members.is_quorum(frozenset(n for n in holds if holds[n] >= i))
    )
    held = max(quorums, default=0)
    return held > new.commit and new.terms.get(held) == new.term


def is_unordered(state: StateFacts) -> bool:
    return any(low > high for low, high in pairwise(state.terms.values()))


def goes_back(s: StepFacts) -> bool:
    role = s.new.state.role
    return s.new.leads and any(role.next_index[n] - 1 < i for n, i in role.match_index.pairs)


OF_STEPS = {
    "MonotonicTerm": lambda s: s.new.term < s.old.term,
    "VoteOncePerTerm": lambda s: (
        s.old.term == s.new.term and s.old.vote and s.old.vote != s.new.vote
    ),
    "CommitStability": lambda s: (
        s.loses(s.old.commit) or (s.new.commit < s.old.commit and s.on != "Restart")
    ),
    "StateMachineOrder": applies_out_of_order,
    "LeaderAppendOnly": lambda s: s.keeps_leading and s.loses(s.old.last),
    "LogTermOrder": lambda s: is_unordered(s.new),
    "ReplyTermAdopted": lambda s: (
        s.on in ("RequestVoteReply", "AppendEntriesReply") and s.message.term > s.new.term
    ),
    "VoteRepeated": refuses_repeated_request,
    "NextIndexAboveMatch": goes_back,
    "LeaderResetsTimer": lambda s: (
        s.on_current("AppendEntries") and not s.out("ResetElectionTimer")
    ),
    "ReplicatedEntryCommitted": leaves_uncommitted,
}


def has_both_indexes(state: StateFacts) -> bool:
    role = state.state.role
    return not state.leads or role.match_index.keys() <= role.next_index.keys()


@pytest.mark.expensive
@pytest.mark.parametrize("name", [n for n, p in BY_NAME.items() if isinstance(p, StepProperty)])
def test_a_property_of_steps_rejects_what_it_says(name: str) -> None:
    steps = [each for each in arbitrary_facts() if has_both_indexes(each.new)]
    violating = [each.step for each in steps if BY_NAME[name].violation(each.step) is not None]
    assert violating == [each.step for each in steps if OF_STEPS[name](each)]
    assert 5 <= len(violating) < len(steps) - 5


def test_two_logs_match_if_they_are_equal_up_to_each_index_with_the_same_term() -> None:
    entries = (Entry(1, "a"), Entry(1, "b"), Entry(2, "a"))
    whole = [Log(each) for length in range(4) for each in product(entries, repeat=length)]
    logs = {log.compacted(index) for log in whole for index in range(log.last_index + 1)}
    states = [StateFacts(NodeState().with_log(log)) for log in logs]
    for one, other in product(states, repeat=2):
        shared = one.terms.keys() & other.terms.keys()
        differ = [i for i in shared if one.terms[i] != other.terms[i]]
        differ += [
            i
            for i in shared
            if one.entries.get(i, 0) != other.entries.get(i, 0) and i > min(shared)
        ]
        is_violated = any(one.terms[i] == other.terms[i] and j <= i for i in shared for j in differ)
        found = BY_NAME["LogMatching"].violation(1, one.state.log, 2, other.state.log)
        assert (found is not None) == is_violated, (one.state.log, other.state.log)


# --- runs ----------------------------------------------------------------------------------------

SWAP = Renaming((2, 1, 3), (("a", "b"), ("b", "a")))
Run = list[StepFacts]


def renamed(step: Step, renaming: Renaming) -> Step:
    parts = (rename(each, renaming) for each in (step.before, step.event, step.after))
    outputs = tuple(rename(each, renaming) for each in step.outputs)
    return Step(renaming.node(step.node), *parts, outputs)


@cache
def runs() -> list[Run]:
    """Some steps of two servers. A snapshot is taken only in a step that commits nothing."""
    steps = [
        each.step
        for each in arbitrary_facts()
        if each.new.base <= each.old.base or not each.commits
    ]
    own = list(map(StepFacts, steps[:2500]))
    others = [StepFacts(replace(each, node=2)) for each in steps[2500:5000]]
    chance = Arbitrary(1).chance
    drawn = [chance.sample(chance.choice((own, others)), 1)[0] for _ in range(10000)]
    return [drawn[start : start + 2 + start % 7] for start in range(0, 9990, 5)]


def two_leaders(run: Run) -> bool:
    led = {(s.new.term, s.step.node) for s in run if s.is_elected}
    return len(led) > len(dict(led))


def shown_as_committed(s: StepFacts) -> dict:
    if s.new.base < s.old.base:
        return {index: entry for index, entry in s.new.entries.items() if index <= s.new.commit}
    return s.committed


def two_entries(run: Run) -> bool:
    applied = {(a.index, a.entry) for s in run for a in s.out("Apply")}
    applied |= {each for s in run for each in shown_as_committed(s).items()}
    return len(applied) > len(dict(applied))


def incomplete_leader(run: Run) -> bool:
    def lacks(leader: StateFacts, index: int, entry: Entry) -> bool:
        if index < leader.base:
            return leader.terms[leader.base] < entry.term
        return leader.terms.get(index) != entry.term or leader.entries.get(index, entry) != entry

    return any(
        lacks(elected.new, *each)
        for s, elected in product(run, repeat=2)
        if elected.is_elected and elected.new.term > s.new.term
        for each in shown_as_committed(s).items()
    )


def false_redirection(run: Run) -> bool:
    return any(
        not any(
            t.is_elected and (t.new.term, t.step.node) == (s.new.term, named.leader)
            for t in run[: n + 1]
        )
        for n, s in enumerate(run)
        for named in s.out("NotLeader")
        if named.leader
    )


def uncommitted_snapshot(run: Run) -> bool:
    committed = set()
    for s in run:
        committed |= {(index, entry.term) for index, entry in s.committed.items()}
        if s.new.state.log.base != s.old.state.log.base:
            known = max(s.old.commit, s.old.base)
            committed |= {(i, term) for i, term in s.old.terms.items() if i <= known}
            if s.new.base and s.new.state.log.base not in committed:
                return True
    return False


def stale_read(run: Run) -> bool:
    """Only steps that concern reads, or commit, show a commit index."""
    highest, began = 0, {}
    for s in run:
        before, after = (max(each.commit, each.base) for each in (s.old, s.new))
        answers = [o for o in s.step.outputs if type(o).__name__ in ("ReadReady", "ReadLost")]
        if s.on not in ("ReadRequest", "Restart") and not answers and after <= before:
            continue
        if s.on == "ReadRequest":
            began = {(s.step.node, s.step.event.id): max(highest, before)} | began
        if s.on == "Restart":
            began = {read: index for read, index in began.items() if read[0] != s.step.node}
        highest = max(highest, before, after)
        for answer in answers:
            least = began.pop((s.step.node, answer.id), 0)
            if getattr(answer, "index", least) not in range(least, highest + 1):
                return True
    return False


def early_timeout(run: Run) -> bool:
    def expires(s: StepFacts, term: int, number: int) -> bool:
        if s.old.leads and not s.keeps_leading:
            return s.old.term == term
        is_timer = s.on == "LeaseExpired" and s.new.leads and s.new.term == term
        return is_timer and s.step.event.round >= number

    return any(
        not any(expires(s, heard.new.term, heard.message.round) for s in run[: end + 1])
        for (_, heard), (end, timeout) in combinations(enumerate(run), 2)
        if heard.on_current("AppendEntries") and heard.message.round
        if timeout.on in ("ContactLost", "ElectionTimeout") and timeout.step.node == heard.step.node
    )


OF_RUNS = {
    "ElectionSafety": two_leaders,
    "StateMachineSafety": two_entries,
    "LeaderCompleteness": incomplete_leader,
    "ClientRedirection": false_redirection,
    "SnapshotsAreCommitted": uncommitted_snapshot,
    "LinearizableReads": stale_read,
    "BoundedClockDrift": early_timeout,
}
each_of_runs = pytest.mark.parametrize(
    "name", [name for name, each in BY_NAME.items() if isinstance(each, HistoryProperty)]
)


def memory_after(steps: Iterator[Step], of: HistoryProperty) -> object:
    facts = (fact for step in steps if (fact := of.fact(step)) is not None)
    return reduce(of.remember, facts, of.initial())


def is_violated_by(run: Run, of: HistoryProperty) -> bool:
    return of.violation(memory_after((each.step for each in run), of)) is not None


@pytest.mark.expensive
@each_of_runs
def test_a_property_of_runs_rejects_what_it_says(name: str) -> None:
    found = [is_violated_by(run, BY_NAME[name]) for run in runs()]
    assert found == list(map(OF_RUNS[name], runs()))
    assert 20 < sum(found) < len(found) - 20


def test_a_timeout_is_early_until_the_lease_of_each_round_received_has_expired() -> None:
    leading = NodeState(PersistentState(1), Leader(IndexMap(), IndexMap()))
    following = NodeState(PersistentState(1))
    request = next(s.message for s in arbitrary_facts() if s.on == "AppendEntries")
    steps = [
        *(Step(1, leading, LeaseExpired(number), leading, ()) for number in (1, 2)),
        Step(1, leading, ElectionTimeout(), following, ()),
        *(
            Step(2, following, Receive(replace(request, term=1, round=n)), following, ())
            for n in (1, 2)
        ),
        Step(2, following, ContactLost(), following, ()),
    ]
    for run in map(list, product(map(StepFacts, steps), repeat=4)):
        assert is_violated_by(run, BY_NAME["BoundedClockDrift"]) == early_timeout(run)


@pytest.mark.expensive
@each_of_runs
def test_the_memory_of_a_renamed_run_is_the_renamed_memory(name: str) -> None:
    of = BY_NAME[name]
    for run in runs()[: sized(30, full=100)]:
        memory = memory_after((each.step for each in run), of)
        assert memory_after((renamed(each.step, SWAP) for each in run), of) == of.rename(
            memory, SWAP
        )


# --- renamings and texts -------------------------------------------------------------------------


def test_renamings_compose_and_form_a_group() -> None:
    group = list(Renaming.all_of(3, ("a", "b")))
    assert len(set(group)) == 12
    steps = [each.step for each in arbitrary_facts()[1:9]]
    assert [renamed(step, group[0]) for step in steps] == steps
    for (one, other), step in zip(product(group, repeat=2), steps * 18, strict=True):
        values = tuple((old, other.value(new)) for old, new in one.values)
        both = Renaming(tuple(map(other.node, one.nodes)), values)
        assert both in group
        assert renamed(renamed(step, one), other) == renamed(step, both)


def test_different_values_have_different_texts() -> None:
    entries = [
        None,
        *(Entry(*e) for e in product((1, 2), ("a", "None", None), (None, *CONFIGURATIONS))),
    ]
    bases = [Log((), *each) for each in product((1, 2), (1, 2), (None, *CONFIGURATIONS))]
    servers = [each for size in range(3) for each in combinations((1, 2, 3), size)]
    for text, values in (
        (describe.entry_text, zip(entries)),
        (describe.indexed_entry, product((1, 2), entries)),
        (describe.base_text, zip(bases)),
        (describe.entry_at, [(log, log.snapshot_index) for log in bases]),
        (describe.entry_at, [(Log((each,)), 1) for each in entries[1:]]),
        (describe.servers_text, zip(servers)),
        (describe.position_text, product(range(3), repeat=2)),
        (describe.term_text, zip((None, 0, 1))),
    ):
        texts = [text(*each) for each in values]
        assert len(set(texts)) == len(texts)
        assert all(each and "None" not in each.replace("'None'", "") for each in texts)
