"""The large cases of `tests.liveness.test_liveness_commands`."""

import pytest

from model_check.stepped.protocol.core import COMMAND
from tests.liveness.test_liveness_commands import Captured, kinds, report
from tests.support import stalling, unending

pytestmark = pytest.mark.slow("liveness")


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
    code, direct = report(capsys, f"liveness --servers 3 --features {features}")
    other, learnt = report(capsys, f"conform liveness {options}", *COMMAND)
    assert (other, kinds(learnt)) == (code, kinds(direct))


@pytest.mark.parametrize("features", ["all", "pre-vote,check-quorum"])
def test_the_core_is_live_in_every_variation(capsys: Captured, features: str) -> None:
    code, found = report(capsys, f"liveness --features {features}")
    assert (code, len(found["cells"]) > 30) == (0, True)


@pytest.mark.parametrize(
    ("function", "kind"),
    [
        ("handle_read_index", "stuck read"),
        ("handle_install_snapshot", "lagging member"),
        ("back_off", "stalled leader"),
    ],
)
def test_the_plain_command_finds_a_follower_that_waits_in_vain(
    capsys: Captured, function: str, kind: str
) -> None:
    code, found = report(capsys, f"liveness --features all --mutant {unending.__file__}:{function}")
    assert (code, any(kind in each for each in kinds(found))) == (1, True)


@pytest.mark.parametrize(
    ("function", "kind"),
    [
        ("handle_heartbeat_timeout", "lagging member"),
        ("handle_event", "stuck read"),
        ("number_heartbeats", "stuck read"),
        ("start_pre_vote", "starvation"),
    ],
)
def test_the_plain_command_finds_what_needs_losses_reads_or_changes(
    capsys: Captured, function: str, kind: str
) -> None:
    code, found = report(capsys, f"liveness --features all --mutant {stalling.__file__}:{function}")
    assert (code, any(kind in each for each in kinds(found))) == (1, True)
