"""The command lines of earlier releases are accepted, and become the right present form."""

import shlex
from pathlib import Path
from unittest.mock import patch

import click
import pytest
from click.shell_completion import ShellComplete

from model_check.cli import bench, output
from model_check.cli.adjustments import Adjustments, adjust
from model_check.cli.conform_play import conform_play_command
from model_check.cli.main import cli, run
from model_check.cli.options.budget import deadline_of
from model_check.compat.command_lines import commands, forms
from model_check.compat.command_lines.forms import OldOption
from model_check.compat.command_lines.plugin import parse_plugin_options
from model_check.compat.command_lines.reports import in_old_terms
from model_check.compat.command_lines.table import OLD_FORMS
from model_check.compat.command_lines.time_limit import SearchDeadline
from model_check.compat.renamed_ids import RENAMED_INVARIANTS, RENAMED_MUTANTS
from model_check.kernel.deadline import Deadline
from model_check.raft.mutants import MUTANTS
from spec.proof.invariants import INVARIANTS

RELEASES = Path(__file__).parent / "releases"


def documented():
    for path in sorted(RELEASES.glob("*/command_lines.txt")):
        for line in path.read_text("utf-8").replace("\n  =>", " =>").splitlines()[1:]:
            old, _, present = line.replace("raft-ref ", "").partition(" => ")
            yield pytest.param(old, present or old, id=f"{path.parent.name}: {old[:70]}")


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    """Has the input files that the command lines name."""
    made = tmp_path_factory.mktemp("inputs")
    (made / "FILE").touch()
    for each in documented():
        for word in each.values[0].split():
            if word.endswith(".ndjson") or word in ("PATH", "DIRECTORY", "run.txt"):
                (made / word).parent.mkdir(parents=True, exist_ok=True)
                (made / word).touch()
    return made


@pytest.fixture(autouse=True)
def _in_directory(directory, monkeypatch):
    monkeypatch.chdir(directory)
    monkeypatch.setattr(commands, "prepare_explorer", lambda: None)


def parsed(line):
    """The context in which ``line`` would run; nothing is run."""
    with patch.object(click.Command, "invoke", return_value=0) as invoke:
        assert run(shlex.split(line)) == 0
    return invoke.call_args.args[0]


def assert_becomes(old, present, capsys):
    expected = parsed(present)
    assert capsys.readouterr() == ("", "")
    found = parsed(old)
    assert (found.command_path, found.params) == (expected.command_path, expected.params)
    out, err = capsys.readouterr()
    assert out == ""
    if old == present:
        assert err == ""
    else:
        (notice,) = err.splitlines()
        named = notice.partition("the present form is: raft-ref ")[2].split("; ")[0]
        assert named.removesuffix(" -- ...") == present.partition(" -- ")[0]


@pytest.mark.expensive
@pytest.mark.parametrize(("old", "present"), [*documented()])
def test_a_documented_command_line(old, present, capsys):
    if "--help" in old:
        assert run(old.split()) == 0
    else:
        assert_becomes(old, present, capsys)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("old", "present"),
    [
        ("check --max-seconds 5", "check --budget 5"),
        ("check --engine auto", "check --engine compiled"),
        ("check --max-seconds=5 --engine=reference", "check --engine reference --budget 5"),
        (
            "check --mutant leader-gives-in-to-rejection --max-seconds 5",
            "check --mutant leader-truncates-on-rejection --budget 5",
        ),
        ("check --max-seconds 5 --junit out", "check --junit out --budget 5"),
        ("conform --max-seconds 5 -- x", "conform --budget 5 -- x"),
        ("conform --profile pysyncobj -- x", "conform --profile paper -- x"),
        (
            "conform --profile pysyncobj --depth quick -- x",
            "conform --profile paper --depth quick -- x",
        ),
        (
            "conform --schedules cover --max-seconds 5 -- x",
            "conform --schedules cover --budget 5 -- x",
        ),
        # Any order and spelling; the last value counts.
        ("check --show pytest --replay=a --replay b", "check replay b --show pytest"),
        ("check --replay -a", "check replay ./-a"),
        ("vectors --json - --check DIR", "vectors check DIR --json -"),
        ("rules --id VOTE-ONCE --necessary", "rules necessary --id VOTE-ONCE"),
        ("rules --max-seconds 1 --sufficient --max-seconds 2", "rules sufficient --budget 2"),
        (
            "conform python3 x.py --no-heartbeats --engine auto --explore",
            "conform explore python3 x.py --no-heartbeats --engine compiled",
        ),
        (
            "trace FILE --max-seconds 1e1 --profile pysyncobj",
            "trace FILE --profile paper --budget 1e1",
        ),
        ("linearizable --max-seconds 5 -", "linearizable - --budget 5"),
        ("cluster run --max-seconds 5 --dir DIR", "cluster run --dir DIR --budget 5"),
        (
            "prove --without-invariant leaders-lead --max-seconds 5",
            "prove --without-invariant leaders-are-recorded --budget 5",
        ),
        (
            "mutants --id leader-takes-its-office-along --list",
            "mutants list --id leader-keeps-role-in-new-term",
        ),
        ("conform explore --profile pysyncobj -- x", "conform explore --profile paper -- x"),
        # Values and the words of the adapter are no options.
        ("conform -- x --explore --max-seconds 5",) * 2,
        (
            "conform --explore -- x --explore --engine auto",
            "conform explore -- x --explore --engine auto",
        ),
        ("mutants --html list --max-seconds 5", "mutants --html list --budget 5"),
        # These were ignored.
        ("check --json - --show mermaid", "check --json -"),
        ("conform --replay a --show pytest --json - -- x", "conform replay a --json - -- x"),
        ("bench --clients 2 --seconds 1 --size small", "bench --size small"),
        (
            "bench --size small --clients 2 --clients=3 --cluster",
            "bench cluster --clients 2 --clients 3",
        ),
    ],
)
def test_an_old_form(old, present, capsys):
    assert_becomes(old, present, capsys)


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("conform --explore --replay a -- x", "--replay does not go with --explore"),
        ("conform --max-term 2 -- x", "--max-term"),
        ("conform --explore --max-trem 2 -- x", "--max-trem"),
        ("rules --necessary --profiles", "--profiles does not go with --necessary"),
        ("rules --max-seconds 5 necessary", "--max-seconds"),
        ("check --max-seconds nan", "Invalid value for '--max-seconds'"),
        ("check --max-seconds", "'--max-seconds' requires an argument"),
        ("check --max-seconds 5 --budget 5", "does not go with --budget"),
        ("check --replay a --servers 2", "--servers"),
        ("vectors --check FILE", "is a file"),
        ("bench --cluster --plot a.svg", "--plot does not go with --cluster"),
        ("bench --plot a.png", "must end in .svg"),
        ("bench --plot nowhere/a.svg", "cannot write"),
    ],
)
def test_a_misused_old_form_is_refused(line, complaint, capsys):
    assert run(line.split()) == 2
    assert complaint in capsys.readouterr().err.splitlines()[-1]


@pytest.mark.expensive
@pytest.mark.parametrize("words", OLD_FORMS)
def test_no_old_option_is_shown_suggested_or_completed(words, capsys):
    first, _, second = words.partition(" ")
    command = (
        cli.commands[words] if words in {*cli.commands} else cli.commands[first].commands[second]
    )
    present = {
        name
        for each in command.get_params(click.Context(command, **cli.context_settings))
        for name in each.opts
    }
    old = {each.opts[0] for each in command.params if isinstance(each, OldOption)} - present
    assert run([*words.split(), "--help-all"]) == 0
    for name in old:
        assert run([*words.split(), f"{name}x"]) == 2
    out, err = capsys.readouterr()
    completer = ShellComplete(cli, {}, "raft-ref", "COMPLETE")
    completed = {each.value for each in completer.get_completions(words.split(), "--")}
    assert "--help" in completed
    assert old.isdisjoint([*out.split(), *err.replace("'", " ").split(), *completed])
    assert "pysyncobj" not in out


def test_the_refuted_profile_says_so_unless_it_is_a_file(tmp_path, monkeypatch, capsys):
    assert parsed("conform play --profile pysyncobj -- x").params["profile"].deviations == ()
    assert "pysyncobj was wrong" in capsys.readouterr().err
    monkeypatch.chdir(tmp_path)
    Path("pysyncobj").touch()
    assert parsed("conform play --profile pysyncobj -- x").params["profile"].name == "pysyncobj"
    assert capsys.readouterr().err == ""


def test_renamed_ids_lead_to_distinct_present_ones():
    invariants = {each.name for each in INVARIANTS}
    for renamed, known in ((RENAMED_MUTANTS, MUTANTS.keys()), (RENAMED_INVARIANTS, invariants)):
        assert len({*renamed.values()} & known) == len(renamed)
        assert known.isdisjoint(renamed)


def test_an_old_form_calls_a_redundant_rule_by_its_old_word():
    report = {"command": "rules necessary", "rules": [{"need": "redundant"}, {"need": "needed"}]}
    assert in_old_terms(report)["rules"] == [{"need": "hygiene"}, {"need": "needed"}]


def test_the_plugin_takes_its_old_values():
    arguments = ["--profile=pysyncobj", "--walks=0", "--seed=-1", "--", "x"]
    context, notice = parse_plugin_options(conform_play_command, arguments)
    params = context.params
    assert (params["profile"].name, params["walks"], params["seed"]) == ("paper", 0, -1)
    assert "--raft-profile pysyncobj; the present form is: --raft-profile paper;" in notice
    assert parse_plugin_options(conform_play_command, ["--walks=5", "x"])[1] is None


@pytest.mark.parametrize(("option", "is_late"), [("--budget", True), ("--max-seconds", False)])
def test_the_old_limit_does_not_count_the_start_of_the_process(option, is_late):
    root = click.Context(cli, obj=-100.0, **cli.context_settings)
    with cli.commands["trace"].make_context("trace", [option, "50", "FILE"], root):
        assert (deadline_of(50).left == 0) == is_late


def test_each_search_that_follows_an_exploration_has_the_whole_time():
    now = 0
    deadline = SearchDeadline(10, clock=lambda: now)
    now = 9
    with deadline.phase("repeating some steps"):
        assert deadline.left == 1
    with deadline.phase("looking for a run that breaks VOTE-ONCE"):
        assert deadline.left == 10


@pytest.mark.parametrize(("is_interrupt", "searched"), [(False, ["a", "b"]), (True, ["a"])])
def test_a_limit_for_each_search_ends_that_search_alone(is_interrupt, searched):
    def find(question, budget, _):
        assert budget.deadline.seconds == 50
        budget.deadline.interrupted(KeyboardInterrupt())
        if not is_interrupt:
            budget.deadline.seconds = 0
        return question

    with click.Context(cli, **cli.context_settings) as context:
        adjust(context, Adjustments(seconds_per_search=50))
        assert [*output.in_turn("ab", "{}", find, Deadline())] == searched


def test_the_plot_names_its_extra(monkeypatch, capsys):
    monkeypatch.setattr(forms, "find_spec", lambda name: None)
    monkeypatch.setattr(bench, "measure", None)  # it is refused before anything is measured
    assert run(["bench", "--plot", "a.svg"]) == 2
    assert "[plot]" in capsys.readouterr().err
