"""The strategies of `model_check.raft.strategies` cover all cases that are worth testing."""

import importlib
import sys

import pytest
from hypothesis import find, given

from model_check.raft.strategies import logs, messages, node_states
from model_check.raft.strategies.steps import messages_to
from raft_ref import Candidate, Config, Log, NodeState


def test_a_cluster_of_one_has_no_candidate_and_no_messages() -> None:
    config = Config(id=0, servers=frozenset({0}))
    with pytest.raises(ValueError, match="no server in a role"):
        find(node_states(config, among=[Candidate]), lambda _: True)
    assert messages(config).is_empty
    assert messages_to(config, NodeState()).is_empty


@given(logs(snapshots=False))
def test_logs_without_snapshots_start_at_index_1(log: Log) -> None:
    assert (log.snapshot_index, log.snapshot_term) == (0, 0)


def test_without_hypothesis_the_strategies_say_what_to_install(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, "hypothesis", None)
    monkeypatch.delitem(sys.modules, "model_check.raft.strategies")
    with pytest.raises(ImportError, match=r"pip install '\.\[strategies\]'"):
        importlib.import_module("model_check.raft.strategies")
