"""A user's variant of Raft under ``check``, the stateful test and the explorer."""

import json
from dataclasses import replace
from html import unescape
from pathlib import Path
from urllib.parse import urlencode

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from model_check import step_machine
from model_check.cli.explore_saved import open_on_core
from model_check.cli.main import run
from model_check.cli.saved_runs import ReplayedCore
from model_check.explorer.answers import ExplorerPages
from model_check.kernel.contracts import ContractError
from model_check.kernel.means import Means
from model_check.raft.additions import Additions
from model_check.raft.bounds import Bounds
from model_check.raft.check import check
from model_check.raft.named_core import NamedCore
from model_check.raft.setup import Setup, StepSetup
from raft_ref import step as reference_step
from spec import Variant
from tests.variants import epochs, stamps

REFERENCE = Means(engine="reference")
SMALL = Setup(bounds=Bounds(servers=2, max_term=1, values=1, restarts=True), rules=True)
OPTIONS = ["--servers=2", "--max-term=1", "--values=1", "--engine=reference"]
FEW = settings(max_examples=5, stateful_step_count=15, deadline=None, database=None)


def explored(module, means=REFERENCE, **changes):
    additions = Additions(replace(module.variant, **changes), module.__name__)
    return check(StepSetup.like(SMALL, module.step, additions), means=means).exploration


def file_with(directory, module, extra):
    path = directory / "mine.py"
    path.write_text(f"{Path(module.__file__).read_text()}\n{extra}\n")
    return path


@pytest.mark.expensive
@pytest.mark.parametrize("module", [epochs, stamps])
def test_both_engines_find_the_same_states_of_a_correct_variant(module):
    found = explored(module)
    compiled = explored(module, Means(workers=1))
    assert (found.verdict, compiled.verdict, compiled.states) == ("holds", "holds", found.states)
    assert found.states > check(SMALL, means=REFERENCE).exploration.states


@pytest.mark.parametrize(
    "false",
    [epochs.only_leaders_have_epochs, epochs.leader_has_latest_epoch, epochs.some_server_lags],
)
@pytest.mark.parametrize(
    "means",
    [REFERENCE, pytest.param(Means(workers=1, eager=True), marks=pytest.mark.expensive)],
)
def test_each_form_of_property_is_checked(false, means):
    bounds = replace(SMALL.bounds, max_term=2, max_log=0)
    additions = Additions(replace(epochs.variant, properties=[false]))
    setup = StepSetup.like(Setup(bounds=bounds), epochs.step, additions)
    violation = check(setup, means=means).exploration.violation
    assert violation.property == false.__name__
    assert "epoch=1" in violation.explanation
    assert false.__doc__ in violation.explanation


@pytest.mark.expensive
@pytest.mark.parametrize("option", ["--core", "--mutant"])
@pytest.mark.parametrize(
    ("module", "false", "shown"),
    [
        (epochs, "some_server_lags", "Announce(epoch=1)"),
        (stamps, "followers_hold_no_late_entry", "time=1"),
    ],
)
def test_a_counterexample_is_saved_and_opens_again(option, module, false, shown, tmp_path, capsys):
    path = file_with(tmp_path, module, f"variant = replace(variant, properties=[{false}])")
    if module is epochs:  # a mutant's step must call the original
        text = path.read_text().replace("raft_ref.step(", "original(")
        path.write_text(f"from raft_ref import step as original\n{text}")
    report, schedule = tmp_path / "run.json", tmp_path / "run.txt"
    saving = [f"--json={report}", f"--save-schedule={schedule}", f"--html={tmp_path / 'run.html'}"]
    assert run(["check", f"{option}={path}:step", *OPTIONS, *saving]) == 1
    assert json.loads(report.read_text())["own_properties"] == [false]
    for command in (["check", "replay", str(report)], ["schedule", str(schedule)]):
        capsys.readouterr()
        assert run(command) == 1
        assert f"violated: {false}" in capsys.readouterr().out
    for saved in (report, schedule):
        pages, query = open_on_core(saved, ReplayedCore(core=None, mutant=None))
        page = unescape(pages.answer(query).html)
        assert shown in page
        assert f"your property {false}" in page


@pytest.mark.parametrize(("name", "code"), [("some_server_lags", 1), ("LogMatching", 0), ("no", 2)])
def test_a_property_is_chosen_by_its_name(tmp_path, name, code):
    path = file_with(tmp_path, epochs, "variant = replace(variant, properties=[some_server_lags])")
    assert run(["check", f"--core={path}:step", *OPTIONS, f"--property={name}"]) == code


def test_a_replaced_property_is_named_in_the_answer(tmp_path, capsys):
    extra = (
        'def log_matching(state):\n    """Anything goes."""\n    return True\n'
        "variant = replace(variant, properties=[log_matching])"
    )
    assert run(["check", f"--core={file_with(tmp_path, epochs, extra)}:step", *OPTIONS]) == 0
    answer = " ".join(capsys.readouterr().out.split())
    assert "your own log_matching in place of Log Matching" in answer
    assert answer.count("Log Matching") == 1


@pytest.mark.expensive
@pytest.mark.parametrize("module", [epochs, stamps])
def test_the_stateful_test_passes_a_correct_variant(module):
    run_state_machine_as_test(step_machine(module.step, servers=3), settings=FEW)


@pytest.mark.expensive
def test_the_stateful_test_finds_a_false_property():
    variant = replace(epochs.variant, properties=[epochs.some_server_lags])
    machine = step_machine(epochs.step, servers=2, variant=variant)
    enough = settings(FEW, max_examples=200, derandomize=True, phases=["generate"])
    with pytest.raises(AssertionError, match=r"(?s)some_server_lags.*epoch: 0 → 1"):
        run_state_machine_as_test(machine, settings=enough)


def undocumented(state):
    return True


def misnamed(cluster):
    """It has no known parameter."""


def returns_none(state):
    """It forgets to return."""


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"initial": epochs.State}, "give an instance"),
        ({"timers": [epochs.EpochTimeout]}, r"write EpochTimeout\(\)"),
        ({"timers": epochs.EpochTimeout()}, "timers is no list"),
        ({"properties": [lambda state: True]}, "write it with def"),
        ({"properties": [undocumented]}, r"test_variants.py:\d+: .* has no docstring"),
        ({"properties": [misnamed]}, r"has the parameters \(cluster\)"),
        ({"properties": [returns_none]}, "returns_none returned None"),
        ({"bound": 3}, "give a function of one state"),
        ({"stored": lambda entry: entry}, "give a function of a server and an entry"),
        ({"stored": lambda server, entry: None}, "stored returned None"),
        ({"without": ["LogMatching"]}, "list some of .*Progress"),
        ({"bound": None}, "EpochTimeout changes epoch without end"),
    ],
)
def test_a_wrong_declaration_is_refused(changes, message):
    with pytest.raises(ValueError, match=message):
        explored(epochs, **changes)


def test_a_restart_that_loses_the_fields_is_refused():
    setup = StepSetup.like(SMALL, reference_step, Additions(Variant(initial=epochs.State())))
    with pytest.raises(ContractError, match=r"on Restart, .* return a State"):
        check(setup, means=REFERENCE)


NEVER_CAMPAIGNS = """
from raft_ref import ElectionTimeout, Transition
from raft_ref import step as original
from spec import Variant


def step(config, state, event):
    is_ignored = isinstance(event, ElectionTimeout)
    return Transition(state) if is_ignored else original(config, state, event)


def has_no_term(state):
    "No server gets a term."
    return state.current_term == 0


variant = Variant(properties=[has_no_term])
"""


@pytest.mark.expensive
def test_a_schedule_shows_the_stall_of_a_variant_with_a_property(tmp_path, capsys):
    (core := tmp_path / "mine.py").write_text(NEVER_CAMPAIGNS)
    (schedule := tmp_path / "run.txt").write_text("timeout 1\nsettle\nheal\n")
    assert run(["schedule", str(schedule), f"--core={core}:step"]) == 1
    answer = capsys.readouterr().out
    assert answer.startswith("violated: Progress")
    assert "has_no_term" in answer


@pytest.mark.expensive
@pytest.mark.parametrize(("chosen", "code"), [([], 1), (["--property=LogMatching"], 0)])
def test_a_schedule_of_a_variant_takes_the_usual_options(chosen, code, tmp_path):
    path = file_with(tmp_path, epochs, "variant = replace(variant, properties=[some_server_lags])")
    schedule, report = tmp_path / "run.txt", tmp_path / "run.json"
    assert run(["check", f"--core={path}:step", *OPTIONS, f"--save-schedule={schedule}"]) == 1
    assert run(["schedule", str(schedule), f"--json={report}", *chosen]) == code
    assert json.loads(report.read_text())["answer"]["status"] == ["passed", "failed"][code]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("module", "false"), [(epochs, "some_server_lags"), (stamps, "followers_hold_no_late_entry")]
)
def test_a_generated_test_has_the_timers_and_classes_of_a_variant(module, false, tmp_path, capsys):
    path = file_with(tmp_path, module, f"variant = replace(variant, properties=[{false}])")
    assert run(["check", f"--core={path}:step", *OPTIONS, "--show=pytest"]) == 1
    generated = {}
    exec(capsys.readouterr().out, generated)  # noqa: S102 - the test that was just printed
    with pytest.raises(AssertionError) as failure:
        generated[f"test_{false}"]()
    assert failure.traceback[-1].locals["run"].violation.property == false


def test_the_explorer_says_that_a_property_raises(tmp_path):
    extra = (
        'def raises(state):\n    """It fails."""\n    return state.current_term == 0 or 1 / 0\n'
        "variant = replace(variant, properties=[raises])"
    )
    named = NamedCore(f"{file_with(tmp_path, epochs, extra)}:step")
    query = urlencode({**named.settings, "run": "timeout-1"})
    assert "ZeroDivisionError" in ExplorerPages(own=named).answer(query).html
