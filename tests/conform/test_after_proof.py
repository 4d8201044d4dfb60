"""A failed proof becomes a run with the faulty line, unless the Raft is correct."""

import pytest

from model_check.cli.main import run as raft_ref
from model_check.conform.after_proof import lines, runs
from model_check.conform.after_proof.aims import aim_of
from model_check.conform.after_proof.constants import constants_of
from model_check.proof.adapter.result import (
    CodeLine,
    ExampleStep,
    FailedGoal,
    Refusal,
    SizeProof,
    Threshold,
)
from model_check.simulator.aimed.aim import AimedSize
from model_check.stepped.schedules.writer import schedule_text
from tests.support.failed_proofs import (
    ENOUGH_SECONDS,
    edit_tinyraft,
    failed_goal,
    line_in_tinyraft,
    outcome_for,
)
from tests.support.tinyraft import write_tinyraft


@pytest.fixture(autouse=True)
def _all_experiments(monkeypatch):
    monkeypatch.setattr(lines, "EXPERIMENT_SECONDS", ENOUGH_SECONDS)


SOURCE = """\
LIMIT = 1 << 7
def store(node, command):
    if node.term & (LIMIT - 1) == 0 and command == "flush":
        return node.log[:20]
    return node.beats % 500, "follower", 2
"""


def aim_for(proof):
    return aim_of(proof, constants_of(proof), share=1)


def likeliest(aim, count=1):
    return sorted(aim.sizes, key=aim.sizes.get, reverse=True)[:count]


@pytest.fixture
def source(tmp_path):
    (path := tmp_path / "node.py").write_text(SOURCE)
    return str(path)


def test_a_refused_line_gives_its_constants(source):
    aim = aim_for(SizeProof("", 3, refusals=(Refusal("", "", CodeLine(source, 3, "store")),)))
    assert likeliest(aim, 2) == [AimedSize("term", 127), AimedSize("batch", 20)]
    assert AimedSize("heartbeats", 500) in aim.sizes
    assert aim.commands == ("flush",)


def test_after_a_refusal_elsewhere_the_comparisons_of_all_sources_count(source):
    proof = SizeProof("", 3, refusals=(Refusal("", "", None),))
    aim = aim_of(proof, constants_of(proof, [source]), share=1)
    assert {AimedSize("term", 127), AimedSize("heartbeats", 500)} <= {*likeliest(aim, 4)}
    assert aim.commands == ("flush",)


def test_a_threshold_counts_although_the_example_is_small(source):
    line = CodeLine(source, 5, "store")
    proof = SizeProof(
        "",
        3,
        failed=(failed_goal("COMMIT-QUORUM", line, current_term=1),),
        thresholds=(Threshold(499, ("node.beats",), line), Threshold(10**6, ("node.term",), line)),
    )
    aim = aim_for(proof)
    assert AimedSize("heartbeats", 500) in likeliest(aim, 2)
    assert AimedSize("heartbeats", 499) not in aim.sizes
    assert max(size.value for size in aim.sizes) < 10**6


@pytest.mark.parametrize(
    ("state", "fields", "expected"),
    [
        ({"current_term": 777, "log_length": 1}, {"n.term": "777"}, AimedSize("term", 777)),
        ({"current_term": 1, "log_length": 300}, {"n.nxt[2]": "301"}, AimedSize("index", 300)),
        ({"current_term": 1}, {"n.hidden": "90", "n.name": "x"}, AimedSize("heartbeats", 90)),
    ],
)
def test_the_large_number_of_an_example_comes_first(state, fields, expected):
    example = ExampleStep(1, "heartbeat_timeout", state, fields)
    aim = aim_for(SizeProof("", 3, failed=(FailedGoal("APPEND-COMMIT", None, example, ()),)))
    assert likeliest(aim) == [expected]


@pytest.mark.expensive
def test_a_bug_in_term_41_gets_a_short_run_that_replays_and_its_line(tmp_path, capsys):
    command = write_tinyraft(tmp_path)
    line = edit_tinyraft(tmp_path, "m.src) and fresh:", "m.src) and (fresh or n.term > 40):")
    goal = failed_goal("VOTE-UP-TO-DATE", line, kind="RequestVote", current_term=41)
    outcome = outcome_for(command, SizeProof("", 3, failed=(goal,)))
    (cause,) = outcome.causes
    assert (outcome.status, cause.worst.label) == ("failed", "VOTE-UP-TO-DATE")
    assert len(cause.worst.run.moments) < 55
    first = cause.location.functions[0]
    assert (first.name, first.line) == ("on_ask_vote", line.number)
    (saved := tmp_path / "run.txt").write_text(schedule_text(outcome.work.setup, cause.worst.run))
    assert raft_ref(["conform", "replay", str(saved), "--", *command]) == 1
    assert "violated: VOTE-UP-TO-DATE" in capsys.readouterr().out


@pytest.mark.expensive
def test_a_named_command_is_proposed_and_its_exception_has_a_stack(tmp_path):
    command = write_tinyraft(tmp_path)
    header = "def on_submit(n, data):"
    line = edit_tinyraft(tmp_path, header, f"{header}\n    assert data != 'drop all'")
    goal = FailedGoal(None, "AssertionError", None, (line,))
    outcome = outcome_for(command, SizeProof("", 3, failed=(goal,), commands=("drop all",)))
    (cause,) = outcome.causes
    assert (outcome.verdict, len(cause.worst.run.moments)) == ("failed-step", 1)
    assert cause.location.stack[0].line == cause.location.functions[0].line == line.number + 1


@pytest.mark.expensive
def test_a_harmless_deviation_is_allowed_and_the_search_goes_on(tmp_path, monkeypatch):
    """The loser of an election clears its vote for itself, which breaks VOTE-ONCE to the letter."""
    command = write_tinyraft(tmp_path)
    follows = "    n = replace(n, mode=Mode.FOLLOWER, boss=m.src,"
    clears = "    n = replace(n, vote=None) if n.mode == Mode.CANDIDATE else n\n"
    edit_tinyraft(tmp_path, follows, clears + follows)
    search = runs._RunSearch._violating_run

    def briefly_after_a_deviation(self, setup, stack):
        if setup.profile.deviations:
            allowed.extend(deviation.rule.id for deviation in setup.profile.deviations)
            self._work = 1_000
        return search(self, setup, stack)

    allowed = []
    monkeypatch.setattr(runs._RunSearch, "_violating_run", briefly_after_a_deviation)
    assert outcome_for(command, SizeProof("", 3, failed=(failed_goal("VOTE-ONCE"),))) is None
    assert "VOTE-ONCE" in allowed


@pytest.mark.expensive
def test_a_run_with_leaps_has_every_event_and_names_the_limit(tmp_path, capsys):
    command = write_tinyraft(tmp_path)
    line = edit_tinyraft(tmp_path, "n.cluster, n.term, n.vote", "n.cluster, n.term % 300, n.vote")
    outcome = outcome_for(command, SizeProof("", 3, refusals=(Refusal("", "", line),)))
    (cause,) = outcome.causes
    assert len(cause.worst.run.moments) > 300
    assert cause.location.functions[0].line == line.number
    assert cause.location.functions[0].reason.startswith("the step passes with")
    (saved := tmp_path / "run.txt").write_text(schedule_text(outcome.work.setup, cause.worst.run))
    assert raft_ref(["conform", "replay", str(saved), "--", *command]) == 1
    assert "RESTART-TERM" in capsys.readouterr().out


@pytest.mark.expensive
def test_a_violation_that_only_a_checkpoint_causes_is_not_reported(tmp_path, monkeypatch):
    """This correct Raft forgets its term when it is pickled."""
    command = write_tinyraft(tmp_path)
    forgets = "    def __reduce__(self):\n        return Node, (self.me, self.cluster)\n\n"
    edit_tinyraft(tmp_path, "\n\n# Inputs", f"\n{forgets}\n# Inputs")
    search = runs._RunSearch._violating_run
    attempts = []

    def briefly_without_leaps(self, setup, stack):
        attempts.append(self._may_leap)
        if not self._may_leap:
            self._work = 200
        return search(self, setup, stack)

    monkeypatch.setattr(runs._RunSearch, "_violating_run", briefly_without_leaps)
    goal = failed_goal("RESTART-TERM", current_term=1_000)
    assert outcome_for(command, SizeProof("", 3, failed=(goal,))) is None
    assert attempts == [True, False]


@pytest.mark.expensive
def test_the_write_that_a_restart_loses_is_named(tmp_path):
    command = write_tinyraft(tmp_path)
    edit_tinyraft(tmp_path, "n.term, n.vote, n.log)", "n.term, n.vote, ())")
    writes = [line_in_tinyraft(tmp_path, it).number for it in ("n.log + (Rec(", "n.log[:at]")]
    (cause,) = outcome_for(command, SizeProof("", 3, failed=(failed_goal("RESTART-LOG"),))).causes
    reasons = {place.reason: place.line for place in cause.location.functions[:2]}
    assert reasons["writes what the restart loses"] in writes


@pytest.mark.expensive
def test_changed_code_cannot_write_a_file(tmp_path):
    command = write_tinyraft(tmp_path, "older-term")
    writes = f"    if index < 0:\n        open({str(tmp_path / 'written')!r}, 'w').close()\n"
    edit_tinyraft(tmp_path, "    if term_at(n, index) >", f"{writes}    if term_at(n, index) >")
    line = line_in_tinyraft(tmp_path, "if term_at(n, index) >")
    goal = failed_goal("COMMIT-CURRENT-TERM")
    (cause,) = outcome_for(command, SizeProof("", 3, failed=(goal,))).causes
    assert cause.location.functions[0].line == line.number
    assert not (tmp_path / "written").exists()


def test_an_adapter_that_does_not_start_is_not_a_finding():
    proof = SizeProof("", 3, refusals=(Refusal("", "", CodeLine("/no.py", 1, "")),))
    outcome = outcome_for(("/no/such/adapter",), proof)
    assert (outcome.verdict, outcome.causes) == ("adapter-failed", ())
