"""`raft-ref bench`: what it measures must be equal; how fast it is is nobody's business here."""

import json
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from model_check.bench import engines as bench
from model_check.bench import profile as bench_engine
from model_check.bench.engines import BenchConfiguration, MeasurementError, measure
from model_check.bench.explorations import measure_explorations
from model_check.bench.installations import BenchFailed
from model_check.cli.main import run
from model_check.cli.options import bench as bench_options
from model_check.kernel.explore import ignore
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from spec import formats
from tests.support.interrupts import interrupt

TINY = (
    BenchConfiguration("complete", Bounds(servers=2, max_log=0), "small", "small", is_for_tlc=True),
    BenchConfiguration("too large", Bounds(servers=2, max_log=0, restarts=True), "small", None),
    BenchConfiguration("for later", Bounds(servers=9, max_term=9), "large", "large"),
)


@pytest.fixture(autouse=True)
def _tiny(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bench, "CONFIGURATIONS", TINY)
    monkeypatch.setattr(bench, "REFERENCE_STATES", 20)
    monkeypatch.setattr(bench_engine, "PROFILED", Setup(bounds=TINY[1].bounds))
    monkeypatch.setattr(bench_engine, "STATES", {"small": 30})


@cache
def measured() -> list[bench.Measurement]:
    return list(measure("small"))


@pytest.mark.expensive
def test_every_configuration_is_explored_in_every_way() -> None:
    measurements = measured()
    assert [each.configuration for each in measurements] == 9 * ["complete"] + 9 * ["too large"]
    assert {each.states for each in measurements[:5]} == {13}
    assert {each.states for each in measurements[10:14]} == {37}
    assert (measurements[9].states, measurements[9].complete) == (20, False)
    assert [each.speedup for each in measurements[::9]] == [1, 1]
    assert all((each.speedup or each.reduction or 0) > 0 for each in measurements)


def test_reductions_are_measured_by_what_they_save() -> None:
    *_, eager, forget, both, every = (each for each in measured() if each.complete)
    assert [(each.eager, each.forget) for each in (eager, forget, both)] == [
        (True, False),
        (False, True),
        (True, True),
    ]
    assert 1 < (eager.reduction or 0) < (both.reduction or 0)
    assert every.subsume
    assert every.states <= both.states
    assert both.states * (both.reduction or 0) == pytest.approx(37)


@pytest.mark.expensive
def test_fifo_is_measured_with_and_without_reduction(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bench, "CONFIGURATIONS", [replace(TINY[0], network="fifo")])
    full, *_, reduced = measure("small")
    assert (reduced.engine, reduced.states) == ("symbolic", full.states)
    assert reduced.reduction == full.states / reduced.orbits > 1


@pytest.mark.expensive
def test_a_reduction_that_changes_the_verdict_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    explore = bench._explore

    def lose(*arguments: object) -> bench.Measurement:
        found = explore(*arguments)  # type: ignore[arg-type] # handed through as they are
        return replace(found, complete=not found.forget)

    monkeypatch.setattr(bench, "_explore", lose)
    with pytest.raises(MeasurementError, match=r"complete: does not hold any more with .*forget"):
        list(measure("small"))


@pytest.mark.expensive
def test_explorations_that_differ_are_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    explore = bench._explore

    def miscount(*arguments: object) -> bench.Measurement:
        found = explore(*arguments)  # type: ignore[arg-type] # handed through as they are
        return replace(found, states=found.states + found.symmetry)

    monkeypatch.setattr(bench, "_explore", miscount)
    with pytest.raises(MeasurementError, match=r"complete: the reference engine found \(13"):
        list(measure("small"))


@pytest.fixture
def _measured_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("model_check.cli.bench.measure", lambda *_: measured())


@pytest.mark.expensive
@pytest.mark.usefixtures("_measured_once")
def test_the_report(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["bench", "--size", "small", "--json", "-"]) == 0
    report = json.loads(capsys.readouterr().out)
    Draft202012Validator(formats.schema("bench_report")).validate(report)
    assert len(report["measurements"]) == 18


@pytest.mark.usefixtures("_measured_once")
def test_the_table(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["bench", "--size", "small"]) == 0
    out = capsys.readouterr().out
    assert "reference, in part" in out
    assert "│ complete" in out
    assert "resumed halfway" in out
    assert "compiled, symmetry, eager, forget, 2 workers" in out


def installation(tmp_path: Path, name: str, *, holds: int = 0) -> str:
    """A command that has the exit codes of ``check``, and logs its cache and its arguments."""
    script = tmp_path / name
    script.write_text(
        f'echo "$NUMBA_CACHE_DIR $*" >> {script}.log\n'
        f'case "$*" in *mutant*) exit 1;; *max-states*) exit 4;; *) exit {holds};; esac\n'
    )
    return f"sh {script}"


@pytest.mark.usefixtures("_measured_once")
def test_two_installations_are_compared(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.delenv("NUMBA_CACHE_DIR", raising=False)
    monkeypatch.setattr(bench_options, "THIS", installation(tmp_path, "this").split())
    assert run(["bench", "--size", "small", "--against", installation(tmp_path, "other")]) == 0
    assert "two workers, to one" in capsys.readouterr().out
    for name in ("this", "other"):
        fresh, _, one, two = (tmp_path / f"{name}.log").read_text().splitlines()
        assert fresh.startswith("/")
        assert "broken.py:is_up_to_date" in fresh
        assert one.startswith(" check")
        assert one.replace("--workers=1", "--workers=2") == two != one


def test_a_wrong_verdict_is_no_measurement(tmp_path: Path) -> None:
    with pytest.raises(BenchFailed, match="--workers=1 has exit code 1"):
        measure_explorations(installation(tmp_path, "other", holds=1).split(), "small", ignore)


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["--size", "huge"], "'huge' is not one of 'small', 'medium', 'large'"),
        (["--json", "/nowhere/out.json"], "cannot write /nowhere/out.json"),
    ],
)
def test_a_usage_error_is_one_line(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["bench", *arguments]) == 2
    captured = capsys.readouterr()
    assert captured.out == ""
    assert complaint in captured.err
    assert len(captured.err.splitlines()) == 1


def test_without_java_it_is_said_before_the_work(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    assert run(["bench", "--against-tlc"]) == 2
    assert "--against-tlc: TLC needs a Java runtime" in capsys.readouterr().err


def test_an_interrupt_is_no_measurement() -> None:
    with pytest.raises(KeyboardInterrupt):
        list(measure("small", interrupt))
