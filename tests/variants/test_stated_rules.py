"""A rule that a variant states, in the stateful test and in the explorer."""

from html import unescape
from pathlib import Path

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from model_check import step_machine
from model_check.cli import schedule_variant
from model_check.cli.explore_saved import open_on_core
from model_check.cli.main import run
from model_check.cli.saved_runs import ReplayedCore
from model_check.plan.core import CoreSubject
from raft_ref.features import MEMBERSHIP
from tests.proof.variants import early_commit

pytestmark = pytest.mark.expensive

SOURCE = Path(early_commit.__file__).read_text()
TOO_STRICT = SOURCE.replace("Or(is_claimed, is_of_term)", "is_claimed")
FEW = settings(
    max_examples=10,
    stateful_step_count=10,
    deadline=None,
    database=None,
    derandomize=True,
    phases=["generate"],
)


def mutant_of(directory, source):
    (path := directory / "mine.py").write_text(source)
    return f"{path}:handle_append_entries"


def page_of(report, mutant):
    pages, query = open_on_core(report, ReplayedCore(core=None, mutant=mutant))
    return unescape(pages.answer(f"{query}&view=checks").html)


def test_the_stateful_test_takes_the_rule_and_the_size(tmp_path):
    machine = step_machine(mutant=mutant_of(tmp_path, SOURCE))
    assert machine.implementation.sizes == (3,)
    run_state_machine_as_test(machine, settings=FEW)


def test_the_stateful_test_passes_only_if_the_rule_is_proved_safe(tmp_path):
    machine = step_machine(mutant=mutant_of(tmp_path, SOURCE.replace(", servers=3", "")))
    with pytest.raises(AssertionError, match=r"^inconclusive: .*COMMIT-CLAIMED is not proved safe"):
        run_state_machine_as_test(machine, settings=FEW)


def test_the_stateful_test_reports_a_breach(tmp_path):
    machine = step_machine(mutant=mutant_of(tmp_path, TOO_STRICT))
    with pytest.raises(AssertionError, match="the variant's own rule"):
        run_state_machine_as_test(machine, settings=FEW)


def test_the_explorer_judges_by_the_stated_rule(tmp_path, capsys):
    report = tmp_path / "run.json"
    search = ["--rules", "--max-term=1", "--values=1", "--only-timeout=1", "--engine=reference"]
    mutant = mutant_of(tmp_path, TOO_STRICT)
    assert run(["check", f"--mutant={mutant}", *search, f"--json={report}"]) == 1
    assert "COMMIT-CLAIMED, as the variant states it" in capsys.readouterr().out
    assert "the variant's own rule" in page_of(report, None)
    (tmp_path / "right").mkdir()
    allowed = page_of(report, mutant_of(tmp_path / "right", SOURCE))
    assert "the variant's own rule" not in allowed
    assert "Your own: A follower commits what its leader has committed, or" in allowed


@pytest.mark.expensive
def test_a_lax_rule_gets_no_pass_from_runs_that_are_too_small_to_show_it(tmp_path, capsys):
    mutant = mutant_of(tmp_path, SOURCE.replace(", servers=3", ""))
    bounds = "--max-term=1", "--values=1", "--reduce", "--engine=reference"
    assert run(["check", f"--mutant={mutant}", *bounds]) == 4
    assert "COMMIT-CLAIMED is not proved safe" in " ".join(capsys.readouterr().out.split())


RESTATED = """
from dataclasses import asdict, dataclass

from raft_ref import RequestVote, Send, Transition
from raft_ref import step as original
from spec import Variant
from spec.proof.guards import GUARDS
from spec.proof.logic.formulas import And, Equal, Exists, Or
from spec.proof.stated import REPLACEABLE


@dataclass(frozen=True, kw_only=True)
class Ask(RequestVote):
    priority: int = 0


def subclassed(output):
    is_request = isinstance(output, Send) and isinstance(output.message, RequestVote)
    return Send(Ask(**asdict(output.message))) if is_request else output


def step(config, state, event):
    done = original(config, state, event)
    return Transition(done.state, tuple(map(subclassed, done.outputs)))


def term_monotonic(step):
    is_late = lambda term: Or(step.event.is_restart, step.before.current_term <= term)
    return Exists(("Int",), lambda term: And(Equal(term, step.after.current_term), is_late(term)))


rules = {name: GUARDS[name] for name in REPLACEABLE}
variant = Variant(rules=rules | {"TERM-MONOTONIC": term_monotonic})
"""


@pytest.fixture
def restated(tmp_path):
    """A core with a subclass of a message, which states each of Raft's rules as its own."""
    (path := tmp_path / "mine.py").write_text(RESTATED)
    return f"{path}:step"


def test_rafts_own_formulas_allow_a_subclass_and_a_term_beyond_the_log(restated):
    bounds = "--servers=2", "--max-term=3", "--max-log=0", "--engine=reference"
    assert run(["check", f"--core={restated}", "--rules", *bounds]) == 0


def test_stated_rules_are_not_checked_while_members_change(restated, tmp_path, capsys):
    assert run(["check", f"--core={restated}", "--max-term=1", "--membership=single"]) == 2
    assert "presumes fixed servers" in " ".join(capsys.readouterr().err.split())
    mutant = mutant_of(tmp_path, SOURCE.replace(", servers=3", ""))
    with pytest.raises(ValueError, match="presumes fixed servers"):
        step_machine(mutant=mutant, optional=["joint_consensus"])
    assert CoreSubject(mutant=mutant).features.isdisjoint(MEMBERSHIP)


@pytest.mark.parametrize(("source", "code"), [(SOURCE, 0), (TOO_STRICT, 1)], ids=["own", "strict"])
def test_a_schedule_is_judged_by_the_stated_rule(source, code, tmp_path, capsys):
    (schedule := tmp_path / "run.txt").write_text("timeout 1\nsettle\nrequest 1\nsettle\n")
    assert run(["schedule", str(schedule), f"--mutant={mutant_of(tmp_path, source)}"]) == code
    assert "your rules COMMIT-CLAIMED" in " ".join(capsys.readouterr().out.split())


def test_a_schedule_that_the_core_leaves_early_gets_no_pass(tmp_path, monkeypatch):
    on_core = schedule_variant.on_core

    def without_the_timeout(schedule):
        cluster, played = on_core(schedule)
        return cluster, played._replace(actions=played.actions[1:])

    monkeypatch.setattr(schedule_variant, "on_core", without_the_timeout)
    (schedule := tmp_path / "run.txt").write_text("timeout 1\nsettle\nrequest 1\nsettle\n")
    assert run(["schedule", str(schedule), f"--mutant={mutant_of(tmp_path, TOO_STRICT)}"]) == 4


LAX = SOURCE.replace("len(config.servers) == 3 and ", "")


@pytest.mark.parametrize(("command", "servers"), [("prove", "(3, 5)"), ("prove core", "()")])
def test_a_rule_that_is_unsafe_for_one_size_is_refuted(command, servers, tmp_path):
    mutant = mutant_of(tmp_path, LAX.replace("servers=3", f"servers={servers}"))
    assert run([*command.split(), f"--mutant={mutant}"]) == 1


def test_the_plan_has_each_size_of_the_variant(tmp_path):
    subject = CoreSubject(mutant=mutant_of(tmp_path, LAX.replace("servers=3", "servers=(3, 5)")))
    assert {each.bounds.servers for each in subject.plan("quick")} == {3, 5}


def test_an_exploration_has_the_size_of_the_variant(tmp_path, capsys):
    mutant = mutant_of(tmp_path, SOURCE.replace("servers=3", "servers=2"))
    search = "--max-term=1", "--rules", "--engine=reference"
    assert run(["check", f"--mutant={mutant}", *search]) == 0
    answer = " ".join(capsys.readouterr().out.split())
    assert "2 servers" in answer
    assert "your rules COMMIT-CLAIMED" in answer


@pytest.mark.parametrize(
    ("command", "words"),
    [
        ("check --rules --property=LogMatching", "needs all properties of Figure 3"),
        ("prove --property=LogMatching", "is not for a variant's rules"),
        ("prove --rules-only", "proves no code"),
        ("prove core --feature=read_index", "Figure 2 only"),
        ("prove core --disk=async", "Figure 2 only"),
        ("prove core --servers=5", "declared for 3 servers"),
        ("prove core --core=raft_ref.node:step", "both --core and --mutant"),
    ],
)
def test_no_option_gives_a_pass_for_less(command, words, tmp_path, capsys):
    assert run([*command.split(), f"--mutant={mutant_of(tmp_path, SOURCE)}"]) == 2
    assert words in " ".join(capsys.readouterr().err.split())


def test_the_stateful_test_of_an_own_rule_needs_figure_3(tmp_path):
    mutant = mutant_of(tmp_path, SOURCE)
    with pytest.raises(ValueError, match="check LeaderCompleteness too"):
        step_machine(mutant=mutant, ignore=["LeaderCompleteness"])
    step_machine(mutant=mutant, only=["LogMatching"])  # no rule is checked


def test_a_rule_and_a_property_of_figure_3_cannot_both_be_replaced(tmp_path):
    weakened = 'def log_matching(state):\n    "Anything."\n    return True\n'
    source = weakened + SOURCE.replace("servers=3", "properties=[log_matching]")
    with pytest.raises(ValueError, match="replaces both COMMIT-CLAIMED and LogMatching"):
        step_machine(mutant=mutant_of(tmp_path, source))
