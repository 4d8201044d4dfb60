"""The variants of membership changes, ``rules membership``, and ``check --without``."""

from functools import cache

import pytest

from model_check.cli.main import run
from model_check.rules.membership import CASES, VariantCase
from model_check.rules.necessity import RuleRun, SearchScope, find_need
from spec.rules import RULES_BY_ID


@cache
def needed() -> RuleRun:
    scope = SearchScope(servers=2, max_term=1, values=2, restarts=False)
    return find_need(RULES_BY_ID["LOG-SOURCE"], searches=(scope,))


@pytest.mark.expensive
@pytest.mark.parametrize("is_needed", [True, False])
def test_the_command_fails_if_a_search_contradicts_what_is_known(
    is_needed: bool, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The slow tests search each case. Here, a shorter search stands in for that."""
    case = CASES[0]
    monkeypatch.setattr("model_check.cli.membership.CASES", [case])
    monkeypatch.setattr("model_check.rules.membership.find_need", lambda *_: needed())
    monkeypatch.setattr(VariantCase, "is_needed", is_needed)
    command = ["rules", "membership", "--id", case.rule.id]
    assert run(command) == (0 if is_needed else 1)
    assert "LogMatching" in capsys.readouterr().out
    assert run([*command, "--json", "-"]) == (0 if is_needed else 1)
    assert '"need": "needed"' in capsys.readouterr().out


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ("--without NO-RULE", "there is no rule 'NO-RULE'"),
        ("--without REJOIN", "try raft-ref rules necessary --id REJOIN"),
        ("--without VOTE-ONCE --core a:b", "--core does not go with --without"),
        ("--membership single --voters 4", "voters must be at most the 3 servers"),
        ("--membership single --configurations 1+4", "'1+4' must be servers 1 to 3"),
        ("--membership single --voters 1 --disk async", "at least 2 voters"),
    ],
)
def test_usage_errors(options: str, error: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["check", *options.split()]) == 2
    assert error in capsys.readouterr().err


@pytest.mark.parametrize(("entries", "warns"), [("1", True), ("2", False)])
def test_bounds_without_room_for_a_change_get_a_warning(
    entries: str, warns: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    small = "--max-term 1 --servers 2 --values 1 --only-timeout 1 --no-heartbeats"
    small += " --engine reference"
    assert run(["check", "--membership", "single", *small.split(), "--max-log", entries]) == 0
    assert ("never committed a change" in capsys.readouterr().out) == warns
