"""The proof of the core with membership changes and asynchronous disks, in cases that take a
moment. `.ci/slow proofs` has all of it, and `tests/proof/prover` the bugs that it must refute."""

import random
import runpy
from collections import defaultdict
from dataclasses import replace

import pytest

import raft_ref
from model_check.cli.main import run
from model_check.proof.core import prove
from model_check.proof.core.case_proofs import prove_case, proved_contracts
from model_check.proof.core.cases import interpreted
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.goals import CaseGoals
from model_check.proof.core.queries import GoalQueries
from model_check.proof.core.scope import cases_with_changes
from model_check.proof.core.side_cases import disk_cases
from model_check.proof.core.stages import STAGES
from model_check.proof.core.subject import ProofSubject
from model_check.proof.prove import ProofQuestion, Strategy, discharge
from raft_ref import (
    Apply,
    ClientRequest,
    Config,
    ElectionTimeout,
    HeartbeatTimeout,
    NodeState,
    Receive,
    Restart,
    Send,
)
from raft_ref.disk import AsyncDisk, complete, submit
from spec.proof import on_apply
from spec.proof.extended.guards import STEP_CONDITIONS
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.logic.smtlib import is_alpha_equivalent
from spec.proof.received import of_received, received_obligations
from spec.proof.step import ANY_STEP
from tests.support.core_proofs import CORE, reported
from tests.support.proof_subjects import CHAIN, CHANGES, EVERY_FEATURE, HEAD, subject_of
from tests.support.sizes import sized


def case_named(name, features=CHANGES):
    cases = (*cases_with_changes(features), *disk_cases(features))
    (case,) = (each for each in cases if each.name == name)
    return case


def open_goals(name, subject, features=CHANGES):
    """The names of the goals of a step that z3 does not prove."""
    step = interpreted(case_named(name, features), subject, contracts=CONTRACTS)
    queries = GoalQueries("z3", 0, step.config.id)
    return {each.name for each in queries.open_goals(queries.open_batches(CaseGoals(step).all()))}


# --- membership changes --------------------------------------------------------------------------


def test_every_guard_of_the_extended_proof_is_a_goal():
    step = interpreted(case_named("leave_joint at a Leader", EVERY_FEATURE), CORE)
    names = {each.name for each in CaseGoals(step).all() if each.kind == "rule"}
    assert names >= {*STEP_CONDITIONS, "members-follow-entries"}


def test_the_facts_about_received_messages_rest_on_invariants_of_the_extended_proof_too():
    of_states = (
        each for each in ExtendedTheory(actions=()).obligations() if each.kind == "property"
    )
    known = next(of_states).hypotheses
    of_the_core = of_received(ANY_STEP.before, ANY_STEP.event)
    for obligation in (each for each in received_obligations() if each.about in of_the_core):
        for name, formula in obligation.hypotheses.items():
            assert name == "delivery" or is_alpha_equivalent(formula, known[name]), name


@pytest.mark.expensive
@pytest.mark.parametrize("name", [HEAD, "leave_joint at a Leader", "answer_reads at a Follower"])
def test_a_case_with_changes_is_proved(name):
    assert prove_case(case_named(name), CORE).open_goals == ()


def test_each_stage_that_the_head_leaves_out_has_cases():
    called = interpreted(case_named(HEAD, EVERY_FEATURE), CORE).machine.called
    assert {each.__name__ for each in called}.isdisjoint(STAGES)
    assert {each.stage for each in cases_with_changes(EVERY_FEATURE)} == {*STAGES, "head"}


FOLLOW_UP = """
    from raft_ref import reconfiguration as stages
    from raft_ref.extensions.membership import step_down_if_removed

    def follow_up(config, before, transition):
        first = stages.commit_again(config, transition.state)
        {}
    """
JOINED = "transition.followed_by(first)"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("end", "is_right"),
    [
        (f"return {JOINED}", True),
        (
            f"return {JOINED} if first.outputs else Transition(first.state, transition.outputs)",
            True,
        ),
        ("return Transition(first.state, transition.outputs)", False),
        ("return Transition(transition.state, first.outputs)", False),
        ("return Transition(first.state, first.outputs + first.outputs)", False),
        ("return Transition(first.state, first.outputs[1:])", False),
        ("return Transition(first.state, tuple(each for each in first.outputs))", True),
        ("return Transition(first.state, tuple(first.outputs[0] for _ in first.outputs))", False),
        (f"return {JOINED}.then(ResetElectionTimer())", False),
        (f"return {JOINED}.followed_by(stages.leave_joint(config, transition.state))", False),
        (
            "second = stages.leave_joint(config, first.state); "
            "return Transition(second.state, second.outputs + first.outputs)",
            False,
        ),
        (
            "second = step_down_if_removed(config, first.state); "
            f"return {JOINED}.followed_by(second)"
            ".followed_by(stages.leave_joint(config, second.state))",
            False,
        ),
    ],
)
def test_a_step_must_pass_on_the_results_of_its_stages(end, is_right, tmp_path):
    found = open_goals(HEAD, subject_of("follow_up", FOLLOW_UP.format(end), tmp_path))
    assert (found == set()) if is_right else (CHAIN in found)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("function", "source", "goal"),
    [
        (
            "answer_reads",
            "def answer_reads(before, transition): return Transition(transition.state)",
            "this stage keeps the earlier outputs",
        ),
        (
            "leave_joint",
            "from raft_ref import MalformedEvent\n"
            "def leave_joint(config, state): raise MalformedEvent('a', 'b', 'c')",
            "MalformedEvent",
        ),
        (
            "leave_joint",
            "def leave_joint(config, state): return Transition(replace(state, role=Follower()))",
            "this stage leaves a leader in its role",
        ),
    ],
)
def test_a_stage_must_keep_its_promise(function, source, goal, tmp_path):
    assert open_goals(f"{function} at a Leader", subject_of(function, source, tmp_path)) == {goal}


@pytest.mark.expensive
def test_a_contract_is_used_only_if_it_is_proved(tmp_path):
    assert proved_contracts(CORE, CHANGES, ("z3",), 0).keys() == CONTRACTS.keys()
    source = "def members_as_of(config, log, index): return Members(config.servers)"
    subject = subject_of("members_as_of", source, tmp_path)
    assert list(proved_contracts(subject, CHANGES, ("z3",), 0)) == ["configuration_index"]


# --- changes on apply ----------------------------------------------------------------------------

KNOWS = "all configurations but the last are committed"
RESTART = "Restart at a Follower, with changes"


@pytest.mark.expensive
@pytest.mark.parametrize("name", [RESTART, "leave_joint at a Leader", "commit_again at a Leader"])
def test_a_case_on_apply_is_proved(name):
    assert open_goals(f"{name}, on apply", CORE) == set()


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("index", "goal"), [("state.commit_index", KNOWS), ("state.log.last_index", "COMMIT-CLAIMED")]
)
def test_a_restart_on_apply_must_recover_just_what_is_committed(index, goal, tmp_path):
    source = f"""
    from raft_ref.commit import advance_commit

    def recover_commit_index(config, state):
        return advance_commit(state, {index}) if config.members_on_apply else Transition(state)
    """
    subject = subject_of("recover_commit_index", source, tmp_path)
    assert open_goals(RESTART, subject) == set()
    assert goal in open_goals(f"{RESTART}, on apply", subject)


@pytest.mark.expensive
def test_requests_commit_earlier_configurations_only_by_their_guard():
    every = {each.action: each for each in on_apply.on_apply_obligations()}
    assert {discharge(ProofQuestion.of(it), "z3", 0).verdict for it in every.values()} == {"proved"}
    del every["send"].hypotheses[on_apply.GUARD]
    brief = (Strategy(from_core=False, milliseconds=100),)
    assert discharge(ProofQuestion.of(every["send"]), "z3", 0, brief).verdict == "unknown"


# --- asynchronous disks --------------------------------------------------------------------------

DISK = "from raft_ref.disk import AsyncDisk, Write\n"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("function", "source", "goal"),
    [
        ("submit", "return AsyncDisk(state, disk.writes), ()", "submit leaves the durable"),
        ("submit", "return AsyncDisk(disk.durable, (Write(state),)), ()", "submit keeps the"),
        ("submit", "return disk, ()", "a change of the state is written"),
        ("submit", "return disk", "the result is a disk"),
        ("complete", "return replace(disk, writes=disk.writes[1:]), ()", "the oldest write"),
        ("complete", "return AsyncDisk(disk.writes[0].persistent), ()", "complete keeps"),
        (
            "complete",
            "return AsyncDisk(disk.writes[0].persistent, disk.writes[1:]), "
            "disk.writes[-1].messages",
            "only the messages of the oldest",
        ),
    ],
)
def test_a_disk_must_keep_its_promise(function, source, goal, tmp_path):
    name, parameters = (
        ("submitted", ", state, messages") if function == "submit" else ("completed", "")
    )
    subject = subject_of(function, f"{DISK}def {function}(disk{parameters}): {source}", tmp_path)
    (found,) = prove_case(case_named(f"a write is {name}", frozenset()), subject).open_goals
    assert found.name.startswith(goal)


def test_a_restart_may_keep_nothing_volatile():
    crash = case_named("a crash")
    assert prove_case(crash, CORE).open_goals == ()
    assert prove_case(crash, ProofSubject("commit-index-stored-before-entries")).open_goals


@pytest.mark.expensive
def test_a_violation_on_a_disk_is_shown_reported_and_written_as_a_test(
    tmp_path, capsys, monkeypatch
):
    monkeypatch.setattr(prove, "cases_of", lambda _: [])
    proofs = []

    def proved_once(*given, **options):
        proofs.append(proofs[0] if proofs else prove.prove_core(*given, **options))
        return proofs[0]

    monkeypatch.setattr("model_check.cli.prove_core.prove_core", proved_once)
    command = [
        "prove",
        "core",
        "--figure-2",
        "--jobs",
        "1",
        "--mutant",
        "vote-sent-between-two-writes",
    ]
    assert run([*command, "--json", "-"]) == 1
    breach = reported(capsys)["core"]["breach"]
    assert (breach["rule"], breach["disk"]) == ("VOTE-DURABLE", "async")
    assert run([*command, "--show", "pytest"]) == 1
    (path := tmp_path / "written.py").write_text(capsys.readouterr().out, "utf-8")
    with pytest.raises(AssertionError):
        runpy.run_path(str(path))["test_vote_durable"]()


def remaining_steps(seed, size):
    """A random run with asynchronous disks: its steps but those that a crash has undone, each with
    its result; and the number of those."""
    chance, servers = random.Random(seed), frozenset(range(size))  # noqa: S311
    states, disks = defaultdict(NodeState), defaultdict(AsyncDisk)
    steps, waiting, network = [], defaultdict(list), []
    for _ in range(300):
        own, message = chance.randrange(size), chance.choice(network[-4:] or [None])
        local = [ElectionTimeout(), HeartbeatTimeout(), ClientRequest(str(len(steps))), Restart()]
        event = chance.choice(local)
        if disks[own].writes and chance.random() < 0.6:
            disks[own], left = complete(disks[own])
            waiting[own].pop(0)
            network += left
            continue
        if message is not None and chance.random() < 0.7:
            own, event = message.destination, Receive(message)
        if event == Restart():
            for number in (each for write in waiting.pop(own, []) for each in write):
                steps[number] = None
            states[own] = replace(states[own], persistent=disks[own].durable)
            disks[own] = AsyncDisk(disks[own].durable)
        taken = raft_ref.step(config := Config(id=own, servers=servers), states[own], event)
        sent = tuple(each.message for each in taken.outputs if isinstance(each, Send))
        states[own], (disks[own], left) = (
            taken.state,
            submit(disks[own], taken.state.persistent, sent),
        )
        waiting[own] += [[]] * (len(disks[own].writes) - len(waiting[own]))
        for write in waiting[own][-1:]:
            write.append(len(steps))
        steps.append((config, event, taken))
        network += left
    return list(filter(None, steps)), steps.count(None)


@pytest.mark.expensive
@pytest.mark.parametrize("size", [1, 2, 3])
def test_a_run_without_its_undone_steps_is_a_run_with_synchronous_disks(size):
    undone = applied = 0
    for seed in range(sized(4, full=10)):
        (steps, lost), states, sent = remaining_steps(seed, size), defaultdict(NodeState), set()
        for config, event, taken in steps:
            assert not isinstance(event, Receive) or Send(event.message) in sent
            assert raft_ref.step(config, states[config.id], event) == taken
            states[config.id] = taken.state
            sent.update(taken.outputs)
        undone, applied = undone + lost, applied + sum(isinstance(it, Apply) for it in sent)
    assert min(undone, applied) > 0
