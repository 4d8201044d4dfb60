"""The stored runs of bugs show nothing on a correct implementation whose indexes differ."""

from contextlib import closing

import pytest

from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.play.player import Player
from tests.support.conversations import setup_of

BUGS = (
    "truncate-without-conflict",
    "commit-old-term-by-counting",
    "stale-round-echoed",
    "older-snapshot-installed",
    "snapshot-keeps-conflicting-suffix",
    "lease-from-reply-time",
    "every-election-overrides-lease",
    "snapshot-drops-members",
)


@pytest.mark.expensive
@pytest.mark.usefixtures("conversations")
@pytest.mark.parametrize(
    ("words", "features"),
    [
        ("prevote", set()),
        ("core noop=true check_quorum=true sticky=true snapshots=true", {"snapshots"}),
        ("core noop=true disk=async reads=lease", {"lease_reads"}),
        ("membership style=joiners-know-nobody snapshots=true", {"snapshots"}),
    ],
)
def test_a_correct_implementation_passes(words, features):
    setup = setup_of(words)
    playable = [name for name in BUGS if MUTANTS[name].bounds.needed_features <= features]
    assert playable
    with closing(Player(setup)) as player:
        for name in playable:
            assert player.play(recorded_runs()[name], is_known=True).finding is None, name
