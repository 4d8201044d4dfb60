"""Bugs that show only after a history, such as an earlier leadership of the same server.

Each keeps a value beyond the term to which it belongs. They are model-labelled as unsafe.
"""

import pytest

from model_check.proof.core.prove import prove_core
from model_check.proof.core.random_runs import breach_in_cluster
from model_check.proof.core.replay import first_breach
from model_check.proof.core.subject import ProofSubject
from tests.support.core_proofs import CORE
from tests.support.proof_subjects import EVERY_FEATURE

pytestmark = pytest.mark.slow("prover")


HEAD = """\
from dataclasses import dataclass, replace
from raft_ref import *
from raft_ref import commit, election
from raft_ref.{module} import {function} as original

@dataclass(frozen=True, slots=True)
class Remembering(NodeState):
    old: object = None

def recalled(state):
    return state.old if isinstance(state, Remembering) else None

def keeping(state, old):
    return Remembering(state.persistent, state.role, state.commit_index, state.last_applied, old)
"""
BUGS = {
    "votes-of-an-earlier-candidacy": (
        "election.count_votes",
        (),
        """
def count_votes(config, state, votes):
    old = recalled(state)
    every = votes | old if old is not None and len(votes) > 1 else votes
    return original(config, keeping(state, votes if len(votes) > 1 else old), every)
""",
    ),
    "next-index-of-an-earlier-leadership": (
        "election.become_leader",
        (),
        """
def become_leader(config, state):
    old, taken = recalled(state), original(config, state)
    role = taken.state.role
    own = replace(taken.state, role=role if old is None else replace(role, next_index=old))
    return Transition(keeping(own, role.next_index), taken.outputs)
""",
    ),
    "confirmed-index-of-an-earlier-leader": (
        "replication.handle_append_entries",
        (),
        """
def handle_append_entries(config, state, request):
    taken, old = original(config, state, request), recalled(state) or 0
    after = taken.state
    if request.term < state.current_term or isinstance(after.role, Leader):
        return taken
    index = min(old, request.leader_commit, after.log.last_index)
    if index > after.commit_index:
        taken = taken.followed_by(commit.advance_commit(after, index))
    confirmed = request.prev_log_index + len(request.entries)
    own = taken.state if after.log == state.log else keeping(taken.state, confirmed)
    return replace(taken, state=own)
""",
    ),
    "no-check-of-the-log-of-an-earlier-candidate": (
        "election.handle_request_vote",
        (),
        """
def handle_request_vote(config, state, request):
    if recalled(state) == request.source:
        request = replace(request, last_log_term=request.term)
    taken = original(config, state, request)
    is_granted = taken.state.voted_for == request.source
    return replace(taken, state=keeping(taken.state, request.source)) if is_granted else taken
""",
    ),
    "own-term-commit-of-an-earlier-leadership": (
        "replication.record_match",
        (),
        """
def record_match(config, state, leader, peer, index):
    taken = original(config, state, leader, peer, index)
    after = taken.state
    if after.commit_index > state.commit_index:
        return replace(taken, state=keeping(after, True))
    is_held = index > after.commit_index and commit.has_majority(config, after, after.role, index)
    if recalled(state) and is_held:
        return taken.followed_by(commit.advance_commit(after, index))
    return taken
""",
    ),
    "confirmed-round-of-an-earlier-leadership": (
        "extensions.reads.handle_read_request",
        ("read_index",),
        """
def handle_read_request(config, state, request):
    taken = original(config, state, request)
    role = taken.state.role
    if not isinstance(role, Leader):
        return taken
    reads = role.reads
    if reads.round <= (recalled(state) or 0):
        reads = replace(reads, confirmed=reads.round, answered=IndexMap())
    own = replace(taken.state, role=replace(role, reads=reads))
    return replace(taken, state=keeping(own, max(reads.round, recalled(state) or 0)))
""",
    ),
}


@pytest.mark.parametrize("name", BUGS)
def test_a_bug_with_a_history_is_refuted_by_a_run_that_can_be_repeated(name, tmp_path):
    (place, features, source), path = BUGS[name], tmp_path / "mine.py"
    module, _, function = place.rpartition(".")
    path.write_text(HEAD.format(module=module, function=function) + source, "utf-8")
    mutant = f"{path}:{function}"
    breach = prove_core(ProofSubject(mutant), frozenset(features), jobs=1).breach
    assert first_breach(breach.config, breach.events, mutant=mutant) is not None
    assert first_breach(breach.config, breach.events) is None


@pytest.mark.parametrize("is_asynchronous", [False, True])
def test_random_runs_do_not_accuse_the_core(is_asynchronous):
    assert breach_in_cluster(CORE, EVERY_FEATURE, is_asynchronous=is_asynchronous) is None
