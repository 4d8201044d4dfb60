"""The variants of membership changes, ``rules membership``, and ``check --without``."""

from __future__ import annotations

import pytest

from model_check.cli.main import run
from model_check.studies.membership import CASES, VariantCase


def test_the_command_fails_if_a_search_contradicts_what_is_known(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "model_check.cli.membership.CASES",
        [each for each in CASES if each.variant == CASES[0].variant],
    )
    command = ["rules", "membership", "--id", "MEMBERS-CANDIDATE"]
    assert run(command) == 0
    assert "ElectionSafety" in capsys.readouterr().out
    monkeypatch.setattr(VariantCase, "is_needed", False)
    assert run([*command, "--json", "-"]) == 1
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
    assert run(["check", "--membership", "single", "--servers", "2", "--max-log", entries]) == 0
    assert ("never committed a change" in capsys.readouterr().out) == warns
