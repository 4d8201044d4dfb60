"""An error that nobody foresaw must not look like a verdict."""

import gc
import sys

import pytest

from raft_ref.entry.cli import EXIT_INTERNAL, main


def end_of(arguments: list[str], monkeypatch: pytest.MonkeyPatch) -> object:
    monkeypatch.setattr(sys, "argv", ["raft-ref", *arguments])
    monkeypatch.setattr(gc, "freeze", lambda: None)  # this process goes on
    with pytest.raises(SystemExit) as ended:
        main()
    return ended.value.code


def fail(*_: object, **__: object) -> None:
    raise AssertionError("it cannot be")


@pytest.mark.parametrize(
    ("arguments", "function"),
    [
        (["check", "--max-term=1", "--servers", "1"], "model_check.cli.check.check"),
        (
            ["conform", "play", "--", "an", "adapter"],
            "model_check.conform.single_search.run_campaign",
        ),
        (["mutants", "list"], "model_check.cli.mutants.catalogue_table"),
        (["rules"], "model_check.cli.rules.rules_table"),
        (["prove"], "model_check.cli.main.cli.main"),
    ],
)
def test_an_error_inside_of_a_command_has_an_exit_code_of_its_own(
    arguments: list[str],
    function: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(function, fail)
    assert end_of(arguments, monkeypatch) == EXIT_INTERNAL == 70
    found = capsys.readouterr()
    assert found.out == ""
    assert "Traceback" in found.err
    assert "AssertionError: it cannot be" in found.err
    last = found.err.splitlines()[-1]
    assert last.startswith("raft-ref: internal error: this is a bug in raft-ref, not a verdict")
    assert f"Python {sys.version.split()[0]}" in last
    assert last.endswith(f"raft-ref {' '.join(arguments)}")


def test_what_cannot_be_imported_is_no_verdict_either(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setitem(sys.modules, "model_check.cli.main", None)
    assert end_of(["check"], monkeypatch) == EXIT_INTERNAL
    assert "ModuleNotFoundError" in capsys.readouterr().err


@pytest.mark.expensive
def test_what_was_foreseen_ends_as_before(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert end_of(["check", "--servers", "0"], monkeypatch) == 2
    assert end_of(["mutants", "list"], monkeypatch) == 0
    assert "internal error" not in capsys.readouterr().err


@pytest.mark.parametrize(
    "source",
    [
        "from raft_ref import election; election.renamed",
        "from raft_ref.election import renamed",
        "from raft_ref import Log; Log.renamed",
    ],
)
def test_a_name_that_the_core_has_lost_is_shown_with_the_line_that_needs_it(
    source: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    module = compile(source, "a_rule.py", "exec")
    monkeypatch.setattr("model_check.cli.main.cli.main", lambda *_, **__: exec(module, {}))  # noqa: S102
    assert end_of(["prove"], monkeypatch) == 2
    assert capsys.readouterr().err.startswith("raft-ref: a_rule.py:1: ")


def test_the_report_has_no_password(monkeypatch, capsys) -> None:
    def download(*_, **__):
        raise OSError("cannot reach " + "https://me:" + "SECRET".lower() + "@proxy.example")

    monkeypatch.setattr("model_check.cli.main.cli.main", download)
    assert end_of(["check", "https://you:secret@proxy.example"], monkeypatch) == EXIT_INTERNAL
    report = capsys.readouterr().err
    assert "proxy.example" in report
    assert "secret" not in report
