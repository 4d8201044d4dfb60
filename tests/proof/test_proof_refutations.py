"""A failed proof gives a run also for an edit of the types, a backlog, or a slip in a file."""

from itertools import combinations, product
from types import SimpleNamespace as Fake

import pytest

from model_check.proof.core import refutation
from model_check.proof.core.answer import core_answer
from model_check.proof.core.backlogs import breach_in_backlog
from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.history import led_to
from model_check.proof.core.monitor_methods import monitor_methods
from model_check.proof.core.replay import MonitoredServerRun, first_breach
from model_check.proof.core.result import CoreProof
from model_check.proof.core.subject import ProofSubject
from raft_ref import (
    AppendEntries,
    Config,
    ElectionTimeout,
    Entry,
    Log,
    Members,
    NodeState,
    PersistentState,
    Receive,
    RequestVote,
    RequestVoteReply,
    log_types,
)
from raft_ref.types import IndexMap, Leader, Reads, WaitingRead
from tests.support.answers import verbose_text
from tests.support.core_proofs import CORE, case_named
from tests.support.proof_subjects import subject_of
from tests.support.rewrites import APPEND, VOTE

FOUR = Config(id=1, servers=frozenset({1, 2, 3, 4}))


def test_the_definitions_of_the_monitor_are_those_of_the_core():
    sets = [frozenset(each) for size in range(5) for each in combinations(range(4), size)]
    entries = (Entry(2, "a"), Entry(2, None, Members(sets[1])), Entry(3, "b"))
    bases = [(0, 0, None), (2, 1, Members(sets[2]))]
    logs = [Log(entries[:size], *base) for size in range(4) for base in bases]

    def answers():
        for log, index in product(logs, range(-1, 7)):
            yield log.base, log.last_index, log.last_term, log.entry_at(index), log.term_at(index)
            yield log.configuration_index(index), log.members_at(index), log.truncate_from(index)
            yield [log.between(index, until) for until in range(-1, 7)]
        for voters, outgoing, some in product(sets, repeat=3):
            yield Members(voters, outgoing).is_quorum(some), Members(voters, outgoing).is_voter(0)

    with monitor_methods():
        of_monitor = list(answers())
    assert of_monitor == list(answers())


def test_the_monitor_does_not_repeat_a_wrong_majority(monkeypatch):
    grant = RequestVoteReply(source=2, destination=1, term=1, vote_granted=True)
    events = [ElectionTimeout(), Receive(grant)]
    assert first_breach(FOUR, events) is None
    monkeypatch.setattr(log_types, "is_majority", lambda some, every: 2 * len(some) >= len(every))
    assert first_breach(FOUR, events).startswith("ELECT-QUORUM")


def test_the_monitor_does_not_repeat_a_wrong_last_term(monkeypatch):
    log = {"prev_log_index": 0, "prev_log_term": 0, "entries": (Entry(2, "a"),), "leader_commit": 0}
    vote = RequestVote(source=3, destination=1, term=3, last_log_index=1, last_log_term=1)
    events = [Receive(AppendEntries(source=2, destination=1, term=2, **log)), Receive(vote)]
    assert first_breach(FOUR, events) is None
    monkeypatch.setattr(Log, "last_term", property(lambda log: log.snapshot_term))
    assert first_breach(FOUR, events).startswith("VOTE-UP-TO-DATE")


@pytest.mark.parametrize(
    ("function", "body"),
    [
        ("submit", "return (own, sent) if len(disk.writes) > 16 else (own, left)"),
        ("complete", "return own, (own.writes[0].messages if len(disk.writes) > 16 else left)"),
    ],
)
def test_a_bug_of_the_disk_that_needs_a_backlog_is_found(function, body, tmp_path):
    source = f"""
    from raft_ref.disk import {function} as original
    def {function}(disk, *others):
        (own, left), sent = original(disk, *others), others[-1:] and others[-1]
        {body}
    """
    breach = breach_in_backlog(subject_of(function, source, tmp_path))
    assert "DURABLE" in breach.rule
    assert first_breach(breach.config, breach.events, disk="async") is None


def test_a_leader_is_led_to_as_many_waiting_reads_as_a_model_has():
    config = Config(id=1, servers=frozenset({1, 2}), read_index=True)
    reads = Reads(waiting=(WaitingRead(0, 1),) * 25, round=1)
    role = Leader(IndexMap(((2, 1),)), IndexMap(((2, 0),)), reads=reads)
    run = led_to(MonitoredServerRun.start(CORE, config), NodeState(PersistentState(1, 1), role))
    assert len(run.state.role.reads.waiting) == 25


@pytest.mark.expensive
def test_a_run_has_one_leader_in_a_term_and_names_the_lines_of_the_types(tmp_path):
    source = "def merge(log, index, new): return log.truncate_from(index + 1).append(*new)"
    subject = subject_of("merge", source, tmp_path)
    result = prove_case(case_named(APPEND), subject)
    sent = [each.message for each in result.breach.events if isinstance(each, Receive)]
    leaders = {(each.term, each.source) for each in sent if isinstance(each, AppendEntries)}
    assert len(leaders) == len(dict(leaders))
    lines = verbose_text(
        core_answer(CoreProof(subject, frozenset(), ("z3",), (result,)))
    ).splitlines()
    assert any(each.split()[:2] == ["raft_ref/log_types.py", "also"] for each in lines)


def test_a_function_with_other_parameters_counts_as_called(tmp_path):
    subject = subject_of("is_up_to_date", "def is_up_to_date(log): return True", tmp_path)
    breach = prove_case(case_named(VOTE), subject, only_if_mutated=True).breach
    assert breach.diagnosis.startswith("TypeError: is_up_to_date() takes 1 positional argument")


def test_a_cached_function_is_refused_with_its_line(tmp_path):
    source = "import functools\n@functools.cache\ndef is_up_to_date(*_): return True"
    assert "mine.py:7" in subject_of("is_up_to_date", source, tmp_path).obstacle(frozenset())
    assert ProofSubject().obstacle(frozenset()) is None


def test_a_refused_case_is_tested_on_its_own_paths_with_the_refused_features(monkeypatch):
    case = case_named(VOTE)
    refused = case._replace(features=frozenset({"pre_vote"}))
    offered = (
        ("branches", refused),
        ("paths", case_named(APPEND)),
        ("paths", case),
        ("paths", refused),
    )
    questions, asked = [Fake(cover=cover, case=own) for cover, own in offered], []
    monkeypatch.setattr(refutation, "questions_for", lambda _: questions)
    monkeypatch.setattr(refutation, "_has_refusal", lambda _, own: own is not case)
    monkeypatch.setattr(refutation, "paths_of", lambda question, *_, **__: asked.append(question))
    for name in ("interpreted", "CaseGoals"):
        monkeypatch.setattr(refutation, name, lambda *_, **__: None)
    assert refutation.tested(ProofSubject(mutant="vote-not-recorded"), case) is None
    assert asked == questions[-1:]
