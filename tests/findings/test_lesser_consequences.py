"""A finding is named for the consequence that its run shows."""

from dataclasses import replace

import pytest

from model_check.findings import lesser_consequences
from model_check.findings.consequence import DATA_DAMAGE, Consequence
from model_check.findings.stall import Stall
from model_check.kernel.monitor import Violation
from model_check.plan.consequences import with_consequences
from model_check.plan.core import CoreSubject
from model_check.plan.plan import SEARCHES
from model_check.plan.results import SearchResult
from model_check.plan.verdict import PlanResult
from model_check.simulator.run import RunMove
from model_check.simulator.shorten import shortened
from model_check.support.deadline import Deadline
from raft_ref import (
    Apply,
    ClientRequest,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
)
from raft_ref.disk import AsyncDisk
from spec.observation.events import UnknownMessage
from spec.observation.extensions.disk import with_disk
from spec.property_forms import Step
from tests.support.given_runs import unwritten
from tests.support.healing_runs import ALL, COMMAND_1, led
from tests.support.observed_steps import LEADER, A, B, append, compacted, server

READS, TICK = "LinearizableReads", HeartbeatTimeout()


def shown(name, *steps):
    return lesser_consequences.lesser_consequence(Violation(name, ""), steps)


def at(node, event, *outputs, after=None):
    return Step(node, server(), event, after or server(), outputs)


def commits(entry):
    return at(2, ClientRequest("a"), after=server(log=(entry,), commit=1))


@pytest.mark.parametrize(
    ("earlier", "expected"),
    [
        ([commits(A)], None),
        ([commits(Entry(1, None))], lesser_consequences.LOW_READ_INDEX),
        ([commits(Entry(1, "internal"))], lesser_consequences.LOW_READ_INDEX),
        ([commits(A), at(1, TICK, Apply(1, A))], lesser_consequences.LOW_READ_INDEX),
        ([commits(A), at(2, TICK, Apply(1, A))], None),
        ([commits(A), at(1, TICK, Apply(1, A)), at(1, Restart())], None),
    ],
)
def test_a_read_is_stale_only_if_a_command_is_missing(earlier, expected):
    assert shown(READS, *earlier, at(1, ReadRequest(1), ReadReady(1, 0))) == expected


@pytest.mark.parametrize(
    ("entry", "expected"), [(A, None), (Entry(1, None), lesser_consequences.HIGH_READ_INDEX)]
)
def test_a_read_has_uncommitted_data_only_with_a_command(entry, expected):
    answer = at(1, ReadRequest(1), ReadReady(1, 1), after=server(log=(entry,)))
    assert shown(READS, at(1, ClientRequest("a")), answer) == expected


@pytest.mark.parametrize(
    ("between", "expected"),
    [
        ([], None),
        ([at(2, Restart())], lesser_consequences.UNSEEN_LEADER),
        ([at(2, Restart()), at(1, Receive(append()))], None),
        ([at(2, Restart()), at(1, Receive(append(term=2)))], lesser_consequences.UNSEEN_LEADER),
        ([at(2, Restart()), at(1, UnknownMessage(2, "Other"))], None),
        ([at(2, Restart()), at(1, UnknownMessage(3, "Other"))], lesser_consequences.UNSEEN_LEADER),
        ([at(2, TICK, after=server(2, 2, LEADER))], lesser_consequences.UNSEEN_LEADER),
        ([at(1, TICK, after=server(1, 1, LEADER)), at(2, Restart())], None),
        ([at(2, TICK, ReadReady(1, 0), after=server(1, 2, LEADER)), at(2, Restart())], None),
        ([at(2, TICK, after=server(1, 2, LEADER, (A,), commit=1)), at(2, Restart())], None),
    ],
)
def test_a_first_leader_counts_if_it_still_leads_or_has_left_a_trace(between, expected):
    first, second = (at(node, TICK, after=server(1, node, LEADER)) for node in (2, 3))
    assert shown("ElectionSafety", first, *between, second) == expected


@pytest.mark.parametrize(
    ("written_term", "later", "expected"),
    [
        (1, [], lesser_consequences.UNWRITTEN_LEADER),
        (3, [], None),
        (1, [at(2, TICK, after=server(3, 2, LEADER)), at(2, TICK, after=server(4))], None),
        (1, [at(1, Receive(replace(append(), term=3)))], None),
        (1, [at(3, TICK, after=server(4, 3, LEADER))], None),
    ],
)
def test_no_entry_is_lost_by_a_leader_that_a_crash_has_undone(written_term, later, expected):
    leader, written = server(3, 2, LEADER), server(written_term)
    crash = Step(2, with_disk(leader, AsyncDisk(written.persistent)), Restart(), written, ())
    commit = at(1, TICK, after=server(1, log=(A,), commit=1))
    assert shown("LeaderCompleteness", at(2, TICK, after=leader), crash, *later, commit) == expected


def test_a_snapshot_counts_as_a_command_and_is_loaded_once_it_is_written():
    def consequence_at(reader):
        answer = at(1, ReadRequest(1), ReadReady(1, 0), after=reader)
        return shown(READS, Step(2, old, TICK, old, ()), answer)

    old = compacted(server(log=(A,)), 1)
    readers = server(), unwritten(old, server()), with_disk(old, AsyncDisk(old.persistent)), old
    assert [*map(consequence_at, readers)] == [
        None,
        None,
        lesser_consequences.LOW_READ_INDEX,
        lesser_consequences.LOW_READ_INDEX,
    ]


@pytest.mark.parametrize(
    ("index", "expected"),
    [(1, lesser_consequences.LOW_READ_INDEX), (2, lesser_consequences.HIGH_READ_INDEX)],
)
def test_a_read_index_is_too_high_only_beyond_the_commit(index, expected):
    noop = Entry(1, None)
    answers = at(
        1, ReadRequest(1), ReadReady(1, 0), ReadReady(2, index), after=server(log=(noop,) * 2)
    )
    assert shown(READS, commits(noop), answers) == expected


def test_an_unseen_leader_is_harmless_only_if_nothing_else_is_wrong():
    lesser = (("ElectionSafety", lesser_consequences.UNSEEN_LEADER.words),)
    consequence = Consequence(
        rules=(), violated=("ElectionSafety",), lesser=lesser, fail_on="safety"
    )
    assert (consequence.kind, consequence.fails) == ("none", False)
    assert replace(consequence, lesser=()).fails
    assert replace(consequence, rules=("VOTE-ONCE",)).fails
    assert replace(consequence, violated=("ElectionSafety", "LogMatching")).fails


def test_entries_are_said_to_be_applied_only_if_both_are():
    first = at(1, TICK, Apply(1, A))
    assert shown("StateMachineSafety", first, commits(B)) == lesser_consequences.NOT_YET_APPLIED
    assert shown("StateMachineSafety", first, at(2, TICK, Apply(1, B))) is None


def test_a_read_that_hangs_does_not_stop_the_cluster():
    stall = Stall("Progress", "", begins=0, timeouts=1, key="read-pending")
    words = lesser_consequences.lesser_consequence(stall, ()).words
    consequence = Consequence(rules=(), violated=("Progress",), lesser=(("Progress", words),))
    assert (consequence.worst_text, consequence.kind) == ("leaves a read unanswered", "progress")
    assert lesser_consequences.lesser_consequence(replace(stall, key="no-leader"), ()) is None


@pytest.mark.expensive
def test_shortening_keeps_the_command_that_a_read_misses():
    steps = (2, ElectionTimeout(), ALL[1:]), (2, COMMAND_1, ALL[1:])
    run = led(["noop", "read_index"], *steps, mutant="read-without-round")
    run.take(RunMove(1, ReadRequest(1)))
    short = shortened(run)
    assert (short.violated, len(short.moves) < len(run.moves)) == (READS, True)
    assert shown(READS, *short.steps) is None


@pytest.mark.expensive
def test_the_search_for_consequences_goes_on_from_a_low_index_to_stale_data():
    subject, search = CoreSubject(mutant="read-without-round"), SEARCHES["core"][0]
    run = led(["noop", "read_index"], (2, ElectionTimeout(), ALL[1:]), mutant=subject.mutant)
    run.take(RunMove(1, ReadRequest(1)))
    weak = shortened(run)
    assert weak.is_unconvincing
    found = SearchResult(search=search, findings=(subject.confirmed(weak),))
    result = with_consequences(
        PlanResult(subject=subject, planned=[search], results=(found,)), Deadline()
    )
    assert [consequence.worst_text for consequence in result.consequences] == [DATA_DAMAGE[READS]]
