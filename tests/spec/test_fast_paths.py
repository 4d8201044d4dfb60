"""The code for long logs and many reads agrees with the plain definitions."""

import pickle
from dataclasses import replace
from itertools import product
from operator import itemgetter
from random import Random

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Log,
    Members,
    PersistentState,
    ReadIndexReply,
    codec,
)
from raft_ref.disk import AsyncDisk, Write
from spec.observation.extensions import pending_reads as pending
from spec.observation.extensions.begun_reads import BegunRead, _with_answer
from spec.observation.extensions.pending_reads import PendingRead
from spec.observation.long_log import LONG, LongLog, indexed
from spec.observation.observed_step import first_conflict
from spec.observation.sequences import without_ids
from spec.observation.shared_log import differences
from spec.observation.variables import log_contains
from spec.observation.writes import is_waiting, new_stages, no_longer_waiting, stages
from spec.properties import LeaderCompleteness, LogMatching, StateMachineSafety, figure_3
from spec.properties.figure_3 import CommitHistory, CommittedEntry, ElectedLeader
from spec.properties.sorted_sets import SetKey, SortedSet
from spec.rules.message import _is_long_and_well_formed

ENTRIES = tuple(
    Entry(1 + each // 8, f"v{each}", None if each % 11 != 3 else Members(frozenset({each})))
    for each in range(LONG + 12)
)


@pytest.fixture
def dice():
    return Random(1)  # noqa: S311 - no secret


def some_log(dice):
    """A part of `ENTRIES`, perhaps with another entry or another tail."""
    entries = [*ENTRIES[: dice.choice([len(ENTRIES), dice.randint(1, len(ENTRIES))])]]
    place = dice.randrange(len(entries))
    match dice.randrange(5):
        case 0:
            entries[place] = replace(entries[place], payload="other")
        case 1:
            entries[place:] = [Entry(dice.choice([1, 9]), "tail")] * dice.randrange(9)
    return Log(tuple(entries)).compacted(dice.choice([0, dice.randint(0, len(entries))]))


def test_two_logs(dice):
    seen = set()
    for _ in range(250):
        one, other = some_log(dice), some_log(dice)
        base = max(one.snapshot_index, other.snapshot_index)
        unequal = [it for it in range(base + 1, 60) if one.entry_at(it) != other.entry_at(it)]
        assert [*differences(one, other)] == unequal
        first = min(unequal, default=60) if one.term_at(base) == other.term_at(base) else base + 1
        is_wrong = any(one.term_at(it) == (other.term_at(it) or -1) for it in range(first, 60))
        defined = figure_3.LogMatching().violation(1, one, 2, other)
        assert (LogMatching().violation(1, one, 2, other), bool(defined)) == (defined, is_wrong)
        seen.add(is_wrong)
    assert seen == {True, False}


def test_a_log_and_a_request(dice):
    for _ in range(250):
        log, sent = some_log(dice), some_log(dice)
        first, term = sent.base
        header = {"source": 1, "destination": 2, "term": 9, "leader_commit": 0}
        request = AppendEntries(
            **header, prev_log_index=first, prev_log_term=term, entries=sent.entries
        )
        held = range(max(first, log.snapshot_index) + 1, sent.last_index + 1)
        conflicts = (it for it in held if log.term_at(it) not in (None, sent.term_at(it)))
        assert first_conflict(log, request) == next(conflicts, None)
        matches = first < log.snapshot_index or log.term_at(first) == term
        has_all = all(log.entry_at(it) == sent.entry_at(it) for it in held)
        assert log_contains(log, request) == (matches and has_all)


def test_a_long_log_is_the_same_value(dice):
    plain = Log(ENTRIES, 2**32, 1)
    long = indexed(plain)
    for _ in range(12):
        assert type(long) is LongLog
        assert plain == long == pickle.loads(pickle.dumps(long))  # noqa: S301
        assert all(each(long) == each(plain) for each in (hash, repr, codec.encode))
        for index in range(2**32 - 1, plain.last_index + 2):
            assert long.configuration_index(index) == plain.configuration_index(index)
        end, new = plain.last_index - dice.randrange(8), dice.sample(ENTRIES, 5)
        plain, long = (each.truncate_from(end).append(*new) for each in (plain, long))


def test_a_long_log_hides_no_bug_of_the_search(monkeypatch):
    search = Log.configuration_index

    def short_sighted(log, until):
        return found if (found := search(log, until)) > until - 64 else 0

    log = indexed(Log(ENTRIES[3:4] + ENTRIES[:1] * 99))
    assert log.configuration_index(100) == 1
    monkeypatch.setattr(Log, "configuration_index", short_sighted)
    assert log.configuration_index(100) == 0


def test_a_sorted_set(dice):
    by, items, plain, seen = SetKey(itemgetter(0)), frozenset(), frozenset(), set()
    for _ in range(200):
        removed = dice.sample(sorted(plain), len(plain) // 8)
        added = {(dice.randrange(150), dice.randrange(3)) for _ in range(dice.randrange(5))} - plain
        items, plain = by.updated(items, added, removed), plain.difference(removed) | added
        assert (items, hash(items)) == (plain, hash(plain))
        assert by.is_unique(items) == (len(dict(plain)) == len(plain))
        assert {*by.between(items, 20, 90)} == {each for each in plain if 20 <= each[0] <= 90}
        seen.add((type(items), by.is_unique(items)))
    assert seen >= {(SortedSet, True), (SortedSet, False)}


def test_leader_completeness_step_by_step(dice):
    item, definition, seen = LeaderCompleteness(), figure_3.LeaderCompleteness(), set()
    for _ in range(60):
        memory, plain, earliest = item.initial(), definition.initial(), {}
        for _ in range(4):
            log, term = some_log(dice), dice.randint(1, 4)
            held = [*enumerate(log.entries[:24], log.snapshot_index + 1)] * dice.randrange(2)
            earliest |= {each: min(term, earliest.get(each, term)) for each in held}
            committed = frozenset(CommittedEntry(*each, term) for each in held)
            elected = frozenset(() if held else [ElectedLeader(term, log)])
            memory = item.remember(memory, CommitHistory(committed, elected))
            assert {(it.index, it.entry): it.term for it in memory.committed} == earliest
            plain = definition.remember(plain, CommitHistory(committed, elected))
            defined = definition.violation(plain)
            assert (memory, item.violation(memory)) == (plain, defined)
            assert memory.is_checked == (not defined)
            seen.add(memory.is_checked)
    assert seen == {True, False}


def test_state_machine_safety_step_by_step(dice):
    item, definition, seen = StateMachineSafety(), figure_3.StateMachineSafety(), set()
    for _ in range(40):
        memory = plain = definition.initial()
        for log in (some_log(dice) for _ in range(3)):
            fact = frozenset(enumerate(log.entries, log.snapshot_index + 1))
            memory, plain = item.remember(memory, fact), definition.remember(plain, fact)
            defined = definition.violation(plain)
            assert (memory, item.violation(memory)) == (plain, defined)
            seen.add((type(memory), bool(defined)))
    assert seen >= {(SortedSet, True), (SortedSet, False)}


@pytest.mark.expensive
def test_all_short_logs():
    entries = Entry(1, "a"), Entry(1, "b"), Entry(2, "a")
    whole = [Log(each) for length in range(4) for each in product(entries, repeat=length)]
    logs = {log.compacted(index) for log in whole for index in range(log.last_index + 1)}
    item, definition = LogMatching(), figure_3.LogMatching()
    for one, other in product(logs, repeat=2):
        assert item.violation(1, one, 2, other) == definition.violation(1, one, 2, other)


def test_waiting_reads(dice):
    queue, sent, term = (), 0, 1
    for number in range(1, 400):
        match dice.randrange(8):
            case 0:
                plain, sent, term = [each.in_next_term() for each in queue], 0, term + 1
                queue = pending.begun_anew(queue)
            case 1:
                below = dice.choice([0, 0, *range(sent + 2)])
                plain = [
                    it
                    if it.is_confirmed
                    else replace(it, inherited_index=term, is_confirmed=it.round < below)
                    for it in queue
                ]
                queue = pending.with_confirmed(queue, below, term)
            case 2:
                asked, index = number - dice.randrange(9), dice.randint(1, 9)
                plain = [
                    replace(it, given_index=min(index, it.given_index or index))
                    if it.last_request < asked
                    else it
                    for it in queue
                ]
                reply = ReadIndexReply(source=1, destination=2, term=1, id=asked, index=index)
                queue = pending.given(queue, reply)
            case 3:
                ended = {0, *(each.id for each in queue if dice.random() < 0.15)}
                plain, queue = [it for it in queue if it.id not in ended], without_ids(queue, ended)
            case _:
                plain = queue = (*queue, PendingRead(number, sent, last_request=number))
                sent += dice.randrange(2)
        assert queue == tuple(plain)


def test_outstanding_writes(dice):
    def writes(most):
        return tuple(
            Write(PersistentState(dice.randrange(6)), tuple(dice.sample(range(12), 2)))
            for _ in range(dice.randint(0, most))
        )

    for _ in range(300):
        before, made = AsyncDisk(PersistentState(), writes(5)), [(dice.randrange(12), None)]
        kept = before.writes[dice.randrange(3) : dice.randint(2, 6)]
        after = AsyncDisk(dice.choice(stages(before)), kept + writes(2))
        every = [(it, each.persistent) for each in before.writes for it in each.messages] + made
        some = no_longer_waiting(before.writes, made, after.writes)
        left = [[it for it in each if not is_waiting(it[0], after)] for each in (some, every)]
        assert left[0] == left[1]
        old, new = stages(before), stages(after)
        pairs = new_stages(old, new), zip((old[0], *new), new, strict=False)
        stored = [[it for it in each if it[1] not in old] for each in pairs]
        assert stored[0] == stored[1]


def test_begun_reads(dice):
    begun, term = (), 1
    for number in range(60):
        term += dice.random() < 0.1
        begun += (BegunRead(number, term, number // 2, 0, Members(frozenset()), frozenset({1})),)
        drawn = {"source": dice.randint(2, 4), "round": number // 2 + dice.randint(-3, 1)}
        reply = AppendEntriesReply(
            **drawn, destination=1, term=term - dice.randrange(2), success=True, match_index=0
        )
        plain = [
            it.confirmers | {reply.source} if it.counts(reply) else it.confirmers for it in begun
        ]
        begun = _with_answer(begun, reply)
        assert [each.confirmers for each in begun] == plain


def test_long_requests_are_judged_as_short_ones():
    seen = set()
    for place, term in product([0, 20, -1], range(8)):
        entries = [*ENTRIES]
        entries[place] = Entry(term, "")
        header = {"source": 1, "destination": 2, "term": 6, "leader_commit": 0}
        request = AppendEntries(**header, prev_log_index=0, prev_log_term=0, entries=(*entries,))
        terms = [1, *(each.term for each in entries), 6]
        seen.add(is_right := terms == sorted(terms))
        assert _is_long_and_well_formed(request) == is_right
    assert seen == {True, False}
