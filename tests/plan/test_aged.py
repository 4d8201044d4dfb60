"""The catalogue's runs in old clusters."""

from dataclasses import replace

import pytest

from model_check.plan.core import CoreSubject
from model_check.plan.runs import AGED
from model_check.support.deadline import Deadline

SATURATING = """
from raft_ref import Leader, Transition, replication

def handle_append_entries_reply(config, state, reply):
    is_stale = min(reply.term, {0}) != min(state.current_term, {0})
    if not isinstance(state.role, Leader) or is_stale or reply.match_index > state.log.last_index:
        return Transition(state)
    if reply.success:
        return replication.record_match(config, state, state.role, reply.source, reply.match_index)
    return replication.back_off(config, state, state.role, reply)
"""


@pytest.mark.parametrize(("highest", "found"), [(2**15, ["COMMIT-QUORUM"]), (2**64, [])])
def test_a_saturated_term_lets_a_stale_acknowledgement_count(highest, found, monkeypatch, tmp_path):
    (path := tmp_path / "mine.py").write_text(SATURATING.format(highest))
    subject = CoreSubject(mutant=f"{path}:handle_append_entries_reply")
    monkeypatch.setattr(
        "model_check.plan.subject.shortened_within", lambda run, _, is_hasty: (run, False)
    )
    result = subject.run(replace(AGED[1], steps=250), frozenset(), Deadline())
    assert result.violated[:1] == found
    assert result.coverage.extent.highest_term >= 2**32
