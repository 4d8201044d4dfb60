"""The catalogue's runs in old clusters."""

from __future__ import annotations

from dataclasses import replace

import pytest

from model_check.kernel.deadline import Deadline
from model_check.ladder.core import CoreSubject
from model_check.ladder.runs import AGED
from raft_ref import figure_2, replication


@pytest.mark.parametrize(("highest", "found"), [(2**15, ["COMMIT-QUORUM"]), (2**64, [])])
def test_a_saturated_term_lets_a_stale_acknowledgement_count(highest, found, monkeypatch):
    def saturating(config, state, reply):
        is_alike = min(reply.term, state.current_term) >= highest
        return handle(config, state, replace(reply, term=state.current_term) if is_alike else reply)

    handle = replication.handle_append_entries_reply
    monkeypatch.setattr(figure_2, "handle_append_entries_reply", saturating)
    monkeypatch.setattr("model_check.ladder.guided.shortened_within", lambda run, _: (run, False))
    result = CoreSubject().run(AGED[1], frozenset(), Deadline())
    assert result.violated[:1] == found
    assert result.reach.extent.highest_term >= 2**32
