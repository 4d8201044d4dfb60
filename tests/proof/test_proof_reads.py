"""The proof of the core with leases and follower reads, in cases that take a moment."""

from dataclasses import replace

import pytest

from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.cases import interpreted
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.goals import CaseGoals
from model_check.proof.core.queries import Effort, GoalQueries
from model_check.proof.core.side_cases import crash_cases
from model_check.proof.core.subject import ProofSubject
from model_check.proof.prove import STRATEGIES, ProofQuestion, Strategy, discharge
from spec.proof.leases import lease_obligations
from tests.proof import test_proof_changes as changes
from tests.support.core_proofs import CORE, case_named
from tests.support.proof_subjects import CHAIN, HEAD, subject_of
from tests.support.sizes import each_value_once

LEASES, FORWARDING = (
    frozenset({"lease_reads", "transfer"}),
    frozenset({"read_index", "follower_reads"}),
)
CHANGES = frozenset({"single_server_changes", "lease_reads", "follower_reads"})
OBLIGATIONS = {each.name: each for each in lease_obligations(with_changes=True)}


@pytest.mark.expensive
@pytest.mark.parametrize("solver", ["z3", "cvc5"])
@pytest.mark.parametrize("is_extended", [False, True])
@each_value_once
def test_reads_by_lease_keep_the_invariants(solver, is_extended):
    own = [each for name, each in OBLIGATIONS.items() if name.startswith("extended") is is_extended]
    assert {"time-out", "expire-lease", "check-lease", "send"} < {each.action for each in own}
    for each in own:
        assert discharge(ProofQuestion.of(each), solver, 0, STRATEGIES[:1]).verdict == "proved"


@pytest.mark.parametrize(
    ("name", "hypothesis"),
    [
        ("consecution/time-out/leases-are-protected/0", "timer-may-fire"),
        ("consecution/enter-term/leases-are-protected/0", "LEASE-KEPT"),
        ("consecution/send/transfers-end-leases/0", "LEASE-TRANSFER"),
        ("lemma/win-election/is-first-leader/0", "a-term-is-led-once"),
        ("lemma/check-lease/is-not-superseded/0", "no-transfer"),
    ],
)
@pytest.mark.parametrize("prefix", ["", "extended/"])
@each_value_once
def test_each_assumption_about_leases_is_needed(name, hypothesis, prefix):
    own = OBLIGATIONS[prefix + name]
    others = replace(own, hypotheses=own.only(own.hypotheses.keys() - {hypothesis}))
    assert len(others.hypotheses) < len(own.hypotheses)
    assert discharge(ProofQuestion.of(others), "z3", 0, (Strategy(True, 50),)).verdict == "unknown"


def holds(case, subject, goal):
    step = interpreted(case, subject, contracts=CONTRACTS if case.stage else ())
    goals = [each for each in CaseGoals(step).all() if each.name == goal]
    return all(GoalQueries("z3", 0, step.config.id).hold([each], Effort(0, 500)) for each in goals)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("case", "features", "function", "source", "goal"),
    [
        (
            "ReadRequest at a Leader",
            LEASES,
            "holds_lease",
            "def holds_lease(config, reads): return config.lease_reads and reads.confirmed > 0",
            "READ-CONFIRMED",
        ),
        (
            "TransferRequest at a Leader",
            LEASES,
            "give_up_lease",
            "def give_up_lease(config, leader): return leader",
            "a leader knows that a lease has ended",
        ),
        (
            "RequestVote at a Follower",
            LEASES,
            "protects_lease",
            "def protects_lease(config, state, message): return False",
            "LEASE-KEPT",
        ),
        (
            "Restart at a Follower",
            LEASES,
            "wait_after_restart",
            "def wait_after_restart(config, state): return state",
            "a server that is bound is in contact",
        ),
        (
            "AppendEntries at a Follower",
            LEASES,
            "handle_append_entries",
            "from raft_ref.replication import handle_append_entries as original\n"
            "def handle_append_entries(*given):\n"
            "    taken = original(*given)\n"
            "    kept = (it for it in taken.outputs if not isinstance(it, ResetElectionTimer))\n"
            "    return Transition(taken.state, tuple(kept))",
            "a server that answers a round resets its timer",
        ),
        (
            "ReadIndexReply at a Follower",
            FORWARDING,
            "is_reply_for",
            "def is_reply_for(state, read, reply): return read.index is None",
            "forwarded reads are pending",
        ),
        (
            "ReadIndex at a Leader",
            FORWARDING,
            "is_served",
            "def is_served(leader, request): return request.source in leader.reads.served",
            "READ-REPLY",
        ),
        (
            "recount_rounds at a Leader",
            CHANGES,
            "revoke_lease",
            "def revoke_lease(config, reads): return reads",
            "a quorum has given the lease",
        ),
    ],
)
def test_a_bug_in_reads_is_not_proved(case, features, function, source, goal, tmp_path):
    own = (changes.case_named if features is CHANGES else case_named)(case, features)
    assert holds(own, CORE, goal)
    assert not holds(own, subject_of(function, source, tmp_path), goal)


@pytest.mark.expensive
def test_a_step_with_leases_must_count_its_rounds_again(tmp_path):
    source = changes.FOLLOW_UP.format(f"return {changes.JOINED}")
    subject, case = subject_of("follow_up", source, tmp_path), changes.case_named(HEAD, CHANGES)
    assert (holds(case, CORE, CHAIN), holds(case, subject, CHAIN)) == (True, False)


@pytest.mark.expensive
def test_a_restart_must_keep_the_number_that_the_driver_gives_it():
    (crash,) = crash_cases(FORWARDING)
    assert prove_case(crash, CORE).open_goals == ()
    assert prove_case(crash, ProofSubject("read-requests-renumbered-after-restart")).open_goals


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("mutant", "features", "case"),
    [
        ("follower-read-before-index-applied", FORWARDING, "RequestVote at a Follower"),
        ("lease-not-protected", LEASES, "RequestVote at a Follower"),
    ],
)
def test_such_a_bug_is_shown_by_a_run(mutant, features, case, monkeypatch):
    """The run comes from a model. tests/proof/prover has bugs that need random runs."""
    monkeypatch.setattr("model_check.proof.core.case_proofs.FEW_RUNS", 0)
    subject = ProofSubject(mutant)
    assert prove_case(case_named(case, features), subject).breach.rule == subject.record.breaks
