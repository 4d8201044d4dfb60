"""The large cases of `tests.stepped.test_adapter_snapshots_reads`."""

import pytest

from model_check.raft.bounds import Bounds
from model_check.stepped.protocol.core import COMMAND
from tests.stepped import test_adapter_snapshots_reads as small
from tests.support.peers import OF_READS, OF_SNAPSHOTS, options_in, play

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize(
    "options", ["reads=index", "reads=index disk=async noop", "reads=lease transfer noop pre_vote"]
)
def test_the_core_conforms_in_played_runs(options: str) -> None:
    chosen = options_in(f"snapshots max_entries=3 {options}")
    result = play(COMMAND, "mutants", "partitions", walks=25, options=chosen)
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert result.vacuous.keys().isdisjoint(OF_SNAPSHOTS | OF_READS)


@pytest.mark.parametrize(
    ("mistake", "complaint"),
    [
        ("never-compacts", "no server's snapshot_index rose"),
        ("never-reads", "no server answered one"),
        ("no-rounds", "no AppendEntriesReply had a round"),
    ],
)
def test_the_self_test_names_a_mistake(mistake, complaint):
    small.test_the_self_test_names_a_mistake(mistake, complaint)


@pytest.mark.parametrize("sends", ["chunks", "opaque", "stream"])
def test_most_played_runs_install_a_snapshot_however_it_travels(sends):
    small.test_most_played_runs_install_a_snapshot_however_it_travels(sends, walks=10)


@pytest.mark.parametrize(
    ("feature", "bounds"),
    [
        ("read_index", Bounds(servers=2, max_rounds=2, restarts=True)),
        ("snapshots", Bounds(only_timeout=(1,), restarts=True)),
        ("lease_reads", Bounds(servers=2, max_term=2, max_election_timeouts=2)),
    ],
)
def test_the_counts_are_those_of_the_core(feature, bounds, tmp_path):
    small.test_the_counts_are_those_of_the_core(feature, bounds, tmp_path)
