"""The large cases of `tests.spec.test_profile_variants`."""

from __future__ import annotations

import pytest

from model_check.cli.main import run
from model_check.oracle.adapter.core import COMMAND
from model_check.rules.departures import explore_departures, scopes_for
from spec.monitor.profiles import (
    parse_profile,
)
from tests.spec.test_profile_variants import EVEN, SINGLE, dropping


@pytest.mark.parametrize("command", ["conform", "conform play", "conform explore"])
def test_an_adapter_of_another_variant_is_refused(
    command: str, capsys: pytest.CaptureFixture[str]
) -> None:
    options = f"{command} --profile even-quorum --option membership=single --"
    assert run([*options.split(), *COMMAND]) == 2
    assert "is only for fixed members" in capsys.readouterr().err


@pytest.mark.parametrize(
    "text", [SINGLE + EVEN, dropping("MEMBERS-OWN-TERM")], ids=["even", "2015"]
)
def test_changing_members_refute_a_departure(text: str) -> None:
    profile = parse_profile("", text)
    scopes = (each for each in scopes_for(profile) if each.configurations)
    assert "violated" in (explore_departures(profile, each).exploration.verdict for each in scopes)
