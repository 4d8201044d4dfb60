"""Code with other quorums than majorities is proved if they meet, and refuted if they do not."""

import random
from dataclasses import replace
from itertools import product

import pytest

from model_check.cli.main import run
from model_check.proof.core import prove
from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.intersection import (
    harm_of_quorums,
    intersection_goals,
    needing_majorities,
)
from model_check.proof.core.prove import prove_core
from model_check.proof.core.replay import first_breach
from model_check.proof.core.scope import CHANGE_FEATURES, PROVED_FEATURES, READS, ProofCase
from model_check.proof.core.side_cases import SideCase
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter.binders import rewritten, total
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.regions import law_of_regions
from model_check.proof.interpreter.terms import SERVERS, TRUE, SymFunction, ite, term_of, variable
from raft_ref import AppendEntriesReply, Candidate, Leader, RequestVoteReply

VARIANT = """
from dataclasses import replace
from raft_ref import Candidate, Transition, election

def count_votes(config, state, votes):
    n = len(config.servers)
    if {elects}:
        return election.become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes)))

def has_majority(config, state, leader, index):
    n = len(config.servers)
    holders = frozenset(it for it, match in leader.match_index.items() if match >= index)
    holders |= {{config.id}}
    return {commits}

def may_commit_by_counting(config, state, leader, index):
    return has_majority(config, state, leader, index)
"""
WEIGHTS = """
def weight(servers):
    return sum(2 if each == 1 else 1 for each in servers)

def is_quorum(self, servers):
    if len(self.voters) < 3:
        return 2 * len(servers & self.voters) > len(self.voters)
    return 2 * weight(servers & self.voters) > weight(self.voters)
"""
CORE = """
from raft_ref import Leader, commit, figure_2

def step(config, state, event):
    result = figure_2.step(config, state, event)
    new, last = result.state, result.state.log.last_index
    if len(config.servers) == 4 and isinstance(new.role, Leader):
        is_held = any(match >= last for match in new.role.match_index.values())
        if is_held and new.commit_index < last and new.log.last_term == new.current_term:
            return result.followed_by(commit.advance_commit(new, last))
    return result
"""
THIRDS = "3 * len(votes) > 2 * n", "3 * len(holders) >= n"
COUNTING = (
    ProofCase(RequestVoteReply, Candidate, frozenset()),
    ProofCase(AppendEntriesReply, Leader, frozenset()),
)


def of_four(name, size):
    return f"len({name}) >= ({size} if n == 4 else n // 2 + 1)"


def in_grid(name, condition):
    return f"({condition}) if config.servers == {{1, 2, 3, 4}} else 2 * len({name}) > n"


def variant(directory, elects, commits, also=""):
    (path := directory / "variant.py").write_text(VARIANT.format(elects=elects, commits=commits))
    return ProofSubject(f"{path}:count_votes,has_majority{also}")


def with_own_quorums(subject, solver="z3"):
    assert needing_majorities(subject, solver) >= {*CHANGE_FEATURES}
    return replace(subject, has_own_quorums=True)


def assert_is_proved(subject, solver="z3"):
    own = with_own_quorums(subject, solver)
    for case in (SideCase("the quorums", intersection_goals, frozenset()), *COUNTING):
        assert not prove_case(case, own, (solver,)).open_goals


@pytest.fixture
def counting_cases(monkeypatch):
    monkeypatch.setattr(prove, "cases_of", lambda _: COUNTING)


def test_the_core_is_proved_for_majorities():
    assert needing_majorities(ProofSubject(), "z3") == "majorities"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("elects", "commits", "solver"),
    [
        (of_four("votes", 3), of_four("holders", 2), "z3"),
        (of_four("votes", 3), of_four("holders", 2), "cvc5"),
        ("len(votes) >= max(n - 1, n // 2 + 1)", "len(holders) >= min(2, n)", "z3"),
        ("votes == config.servers", "True", "z3"),
        (*THIRDS, "z3"),
        (
            in_grid("votes", "len(votes) >= 3 and ({1, 2} <= votes or {3, 4} <= votes)"),
            in_grid("holders", "bool(holders & {1, 2}) and bool(holders & {3, 4})"),
            "z3",
        ),
    ],
)
def test_quorums_that_meet_are_proved(tmp_path, elects, commits, solver):
    assert_is_proved(variant(tmp_path, elects, commits), solver)


@pytest.mark.expensive
def test_the_quorums_of_a_whole_core_are_read(tmp_path):
    (path := tmp_path / "core.py").write_text(CORE)
    assert_is_proved(ProofSubject(core=f"{path}:step"))


@pytest.mark.expensive
def test_weights_are_proved_without_the_features_that_count_majorities(tmp_path):
    (path := tmp_path / "weights.py").write_text(WEIGHTS)
    assert_is_proved(subject := ProofSubject(f"{path}:Members.is_quorum"))
    needing = needing_majorities(subject, "z3")
    assert needing == {*CHANGE_FEATURES, *READS, "follower_reads", "pre_vote"}


@pytest.mark.expensive
def test_reads_need_electing_quorums_that_meet_majorities(tmp_path):
    elects = (
        "(1 in votes and len(votes) >= 2) if 1 in config.servers and n > 1 else len(votes) == n"
    )
    subject = variant(tmp_path, elects, "holders == config.servers")
    assert needing_majorities(subject, "z3") > {*READS}
    case = SideCase("the quorums", intersection_goals, frozenset(READS))
    assert prove_case(case, with_own_quorums(subject)).open_goals


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("elects", "commits", "servers", "harm"),
    [
        (of_four("votes", 2), of_four("holders", 2), 4, "ElectionSafety"),
        (of_four("votes", 2), "len(holders) == n", 4, "ElectionSafety"),
        ("len(votes) >= 3", "len(holders) >= 2", 5, "LeaderCompleteness"),
        ("2 * len(votes) > n", "2 * len(holders) > n or config.id == 3", 3, "LeaderCompleteness"),
        (THIRDS[0], f"{THIRDS[1]} or len(holders) > 12", 40, "LeaderCompleteness"),
    ],
)
def test_disjoint_quorums_lose_safety_in_a_run(tmp_path, elects, commits, servers, harm):
    subject = variant(tmp_path, elects, commits)
    assert needing_majorities(subject, "z3") == "may be disjoint"
    breach, text = harm_of_quorums(subject)
    assert len(breach.config.servers) == servers
    assert harm in text
    assert first_breach(breach.config, breach.events, mutant=subject.mutant).startswith(breach.rule)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("elects", "commits"),
    [
        (f"{THIRDS[0]} or (state.current_term > 5 and 2 * len(votes) > n)", THIRDS[1]),
        (THIRDS[0], f"{THIRDS[1]} or index > 7"),
    ],
)
def test_quorums_that_shrink_in_other_states_are_not_proved(tmp_path, elects, commits):
    own = with_own_quorums(variant(tmp_path, elects, commits))
    found = {it.name for case in COUNTING for it in prove_case(case, own).open_goals}
    assert found & {"ELECT-QUORUM", "COMMIT-QUORUM"}


@pytest.mark.expensive
@pytest.mark.usefixtures("counting_cases")
def test_another_bug_is_not_blamed_on_safe_quorums(tmp_path):
    subject = variant(tmp_path, *THIRDS, also=",may_commit_by_counting")
    assert prove_core(subject, frozenset(), jobs=1).breach.rule == "COMMIT-CURRENT-TERM"


@pytest.mark.expensive
def test_changes_of_members_need_majorities(tmp_path, capsys):
    mutant = variant(tmp_path, *THIRDS).mutant
    assert run(["prove", "core", "--mutant", mutant]) == 4
    out = " ".join(capsys.readouterr().out.split())
    assert "majorities are needed for auto_leave, joint_consensus" in out
    assert "raft-ref prove --mutant" in out


@pytest.mark.expensive
@pytest.mark.usefixtures("counting_cases")
def test_a_narrowed_proof_claims_no_changes_of_members(tmp_path):
    subject = variant(tmp_path, *THIRDS)
    proof = prove_core(subject, frozenset(PROVED_FEATURES), may_narrow=True, jobs=1)
    assert proof.verdict == "proved"
    assert proof.needing_majorities == {*PROVED_FEATURES} - proof.features == {*CHANGE_FEATURES}
    assert {each.membership for each in proof.clusters} == {"fixed"}


@pytest.mark.parametrize("seed", range(8))
def test_the_law_of_regions_holds_of_the_true_sizes_only(seed):
    chance = random.Random(seed)  # noqa: S311
    key, named = variable(SERVERS), SymFunction("named")()
    one, other = (SymFunction(name, is_bool=True, domains=(SERVERS,)) for name in "ab")
    sums = [
        total(key, one(key) | key.equals(named)),
        total(key, other(key) & ~one(key), ite(key.equals(1), term_of(3), term_of(1))),
    ]
    law = law_of_regions(sums[0] > sums[1])
    sets = {it: {*chance.sample(range(1, 5), chance.randint(0, 4))} for it in (one, other)}
    server = chance.randint(1, 4)

    def holds(sizes):
        def read(function, at):
            if function.name.startswith("size"):
                return sizes[int(function.name.split()[-1])]
            return at[0] in sets[function] if at else server

        return Valuation(read, range(1, 5)).value(law)

    assert any(map(holds, product(range(4), repeat=4)))
    assert not holds((5, 5, 5, 5))


def test_a_rule_is_applied_once_to_a_part_that_remains():
    flag, old, new = SymFunction("flag", is_bool=True)(), SymFunction("old")(), SymFunction("new")()
    changes = {flag: TRUE, old: new, new: old}
    assert rewritten(ite(flag, old, term_of(0)), lambda it: changes.get(it, it)) is new
