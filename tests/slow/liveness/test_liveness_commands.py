"""The large cases of `tests.liveness.test_liveness_commands`."""

from __future__ import annotations

import pytest

from model_check.oracle.adapter.core import COMMAND
from tests.liveness.test_liveness_commands import Captured, kinds, report

ALL = "--option pre_vote=true --option sticky=true --option check_quorum=true"


@pytest.mark.parametrize(
    ("features", "options"),
    [
        ("none", ""),
        ("pre-vote", "--option pre_vote=true"),
        ("check-quorum,sticky", "--option sticky=true --option check_quorum=true"),
        ("all", ALL),
        ("all", f"{ALL} --option disk=async"),
    ],
)
def test_the_core_fails_alike_behind_an_adapter(
    capsys: Captured, features: str, options: str
) -> None:
    code, direct = report(capsys, f"liveness --features {features}")
    other, learnt = report(capsys, f"conform liveness {options}", *COMMAND)
    assert (other, kinds(learnt)) == (code, kinds(direct))
