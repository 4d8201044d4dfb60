"""A small case of each old form is run. The exit codes and fields are those of d06e224."""

import json
import shlex
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest
from jsonschema import Draft202012Validator

from model_check.bench import cluster as cluster_bench
from model_check.bench import engines as bench
from model_check.bench import profile as bench_engine
from model_check.cli import prove, rules
from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.exploring import escalation
from model_check.stepped.vectors import suite
from raft_ref.examples import toy
from spec import formats
from tests.support.paths import TESTS

TOY = shlex.join([sys.executable, toy.__file__])
TRACE = shlex.quote(str(TESTS / "traces/raftos.ndjson"))
HISTORY = shlex.quote(str(TESTS / "client_histories/stale_read.ndjson"))
TWO = "--servers 2 --values 1 --workers 1"
SCHEMAS = {
    "check --replay": "replay_report",
    "rules --sufficient": "claims_report",
    "rules --necessary": "claims_report",
    "bench --cluster": "bench_cluster_report",
}
"""Where the schema is not named after the command."""


@pytest.fixture
def old(tmp_path, monkeypatch, capsys):
    """Runs an old form, and gives its exit code and its report, which must be valid."""
    monkeypatch.chdir(tmp_path)

    def run_old(line):
        command, *rest = shlex.split(line)
        capsys.readouterr()
        code = run([command, "--json", "-", *rest])
        out, err = capsys.readouterr()
        assert err.count("raft-ref: deprecated: ") == 1
        report = json.loads(out)
        schema = SCHEMAS.get(report["command"], f"{command}_report")
        Draft202012Validator(formats.schema(schema)).validate(report)
        return code, report

    return run_old


CASES = [
    (
        "check --max-term 1 --max-seconds 600",
        0,
        {"command": "check", "verdict": "holds", "states": 40_373},
    ),
    (f"check --max-term 1 {TWO} --engine auto", 0, {"engine": "compiled"}),
    ("check --max-term 3 --max-log 3 --max-seconds 0.2", 4, {"verdict": "inconclusive"}),
    ("check --mutant leader-takes-its-office-along", 1, {"command": "check"}),
    (f"conform --explore --max-term 1 {TWO} -- {TOY}", 0, {"command": "conform --explore"}),
    ("conform --explore -- ./none", 3, {"command": "conform --explore"}),
    (f"trace --max-seconds 600 {TRACE}", 1, {"verdict": "violates"}),
    # The limit does not count the work before the search, so there is a report.
    (f"trace --max-seconds 1e-9 {TRACE}", 4, {"verdict": "inconclusive"}),
    (f"linearizable --max-seconds 1e-9 {HISTORY}", 1, {"command": "linearizable"}),
    ("rules --profiles", 0, {"command": "rules --profiles"}),
    ("rules --necessary --id ELECT-QUORUM --max-seconds 600", 0, {"command": "rules --necessary"}),
    ("mutants --id vote-not-persisted --max-seconds 600", 0, {"command": "mutants"}),
]


@pytest.mark.parametrize(("line", "code", "fields"), CASES, ids=[each[0][:40] for each in CASES])
@pytest.mark.usefixtures("counted_budgets")
def test_an_old_form_gives_its_result(old, line, code, fields):
    found, report = old(line)
    assert (found, {name: report[name] for name in fields}) == (code, fields)


@pytest.mark.usefixtures("counted_budgets")
def test_the_limit_of_a_proof_leaves_a_report(old, monkeypatch):
    for theory in (prove.Theory, prove.ExtendedTheory):
        first = next(theory().obligations())
        monkeypatch.setattr(theory, "obligations", lambda *_, first=first: [first])
    code, report = old("prove --property MonotonicTerm --jobs 1 --max-seconds 1e-9")
    assert (code, report["verdict"]) == (4, "unknown")


def test_a_counterexample_of_the_core_is_replayed(old):
    assert run(["check", "--mutant", "vote-not-persisted", "--json", "report.json"]) == 1
    code, report = old("check --replay report.json")
    assert (code, report["command"], report["verdict"]) == (1, "check --replay", "violated")


def test_the_refuted_profile_tolerates_nothing_and_a_schedule_is_json(old, monkeypatch):
    """The profile tolerated this bug."""
    monkeypatch.setattr(escalation, "STEPS", 300)  # the bug cannot violate this property
    options = "--profile pysyncobj --option bug=truncates --save-schedule run"
    bounds = f"{TWO} --max-log 2 --property ElectionSafety"
    code, report = old(f"conform --explore {bounds} {options} -- {TOY}")
    assert (code, report["findings"][0]["property"]) == (1, "FOLLOWER-SPLICE-CONFLICT")
    assert json.loads(Path("run").read_text("utf-8"))["servers"] == 2
    code, report = old(f"conform --replay run -- {TOY}")
    assert (code, report["command"], report["verdict"]) == (1, "conform --replay", "violates")


@pytest.mark.usefixtures("counted_budgets")
def test_the_limit_of_mutants_is_for_each(old):
    slow = "candidate-takes-its-votes-along"
    code, report = old(f"mutants --max-seconds 0.05 --id {slow} --id {slow}")
    assert (code, [each["verdict"] for each in report["mutants"]]) == (4, ["inconclusive"] * 2)


@pytest.mark.usefixtures("counted_budgets")
def test_the_limit_of_sufficiency_is_for_each_search(old, monkeypatch):
    monkeypatch.setattr(rules, "SUFFICIENT", rules.SUFFICIENT[:2])
    code, report = old("rules --sufficient --max-seconds 0.05")
    assert (code, report["command"], len(report["searches"])) == (4, "rules --sufficient", 2)


def test_the_hypotheses_of_the_proof_are_possible(monkeypatch, capsys):
    monkeypatch.setattr(prove, "ACTIONS", prove.ACTIONS[:1])
    monkeypatch.setattr(prove, "EXECUTION", prove.EXECUTION[:1])
    assert run(["prove", "--possible"]) == 0
    assert f"{prove.ACTIONS[0].name:<12} possible" in capsys.readouterr().out


def test_vectors_are_checked(old, monkeypatch):
    monkeypatch.setattr(suite, "bugs_within", lambda bounds: {})
    assert run(shlex.split("vectors --out suite --servers 1 --max-term 0 --no-restarts")) == 0
    code, report = old("vectors --check suite")
    assert (code, report["command"], report["verdict"]) == (0, "vectors --check", "holds")


def test_mutants_are_listed_as_by_the_present_form(capsys):
    assert run(["mutants", "list"]) == 0
    present = capsys.readouterr().out
    assert run(["mutants", "--list"]) == 0
    out, err = capsys.readouterr()
    assert (out, len(err.splitlines())) == (present, 1)


def test_the_plot_has_a_curve_for_each_exploration(old, monkeypatch):
    tiny = bench.BenchConfiguration("tiny", Bounds(values=1, only_timeout=(1, 2)), "small", None)
    monkeypatch.setattr(bench, "CONFIGURATIONS", [tiny])
    monkeypatch.setattr(bench, "WAYS", bench.WAYS[:1])
    monkeypatch.setattr(bench, "REDUCED", ())
    monkeypatch.setattr(bench, "REFERENCE_STATES", 100)
    monkeypatch.setattr(bench_engine, "PROFILED", Setup(bounds=Bounds(servers=2)))
    monkeypatch.setattr(bench_engine, "STATES", {"small": 80})
    code, report = old("bench --size small --plot plot.svg")
    assert (code, report["command"]) == (0, "bench")
    assert ElementTree.parse("plot.svg").getroot().tag.endswith("svg")  # noqa: S314
    assert "tiny: compiled, 1 worker(s)" in Path("plot.svg").read_text("utf-8")


def test_a_cluster_is_measured(old, monkeypatch):
    monkeypatch.setattr(
        cluster_bench, "BACKLOG", type(cluster_bench.BACKLOG)(tiny=5, large=1, conflicting=1)
    )
    code, report = old("bench --cluster --clients 2 --seconds 0.5")
    (measured,) = report["measurements"]
    assert (code, report["command"]) == (0, "bench --cluster")
    assert (measured["system"], measured["clients"], measured["seconds"]) == ("raft-ref", 2, 0.5)


def test_a_cluster_runs_for_a_time(tmp_path, capsys):
    line = ["cluster", "run", "--nodes", "1", "--max-seconds", "0.1", "--dir", str(tmp_path)]
    assert run(line) == 0
    assert "all servers have stopped" in capsys.readouterr().out


def python(directory, *arguments):
    command = [sys.executable, "-m", *arguments]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)  # noqa: S603


def test_the_module_takes_old_forms_and_keeps_its_output_clean(tmp_path):
    done = python(tmp_path, "model_check", "prove", "--possible", "--help")
    assert (done.returncode, len(done.stderr.splitlines())) == (0, 1)
    assert done.stdout.startswith("Usage: raft-ref prove satisfiable")


def test_the_plugin_says_that_the_profile_was_wrong(tmp_path):
    options = ["--raft-profile", "pysyncobj", "--raft-option", "bug=truncates"]
    runs = ["--raft-schedules", "mutants", "-k", "truncate-without-conflict"]
    done = python(tmp_path, "pytest", "-p", "no:xdist", "--raft-adapter", TOY, *options, *runs)
    assert (done.returncode, done.stderr.count("pysyncobj was wrong")) == (1, 1)
    assert "violates: FOLLOWER-SPLICE-CONFLICT" in done.stdout
