"""Reads at followers behind an adapter, with the protocol's kinds of messages and with others."""

import sys

import pytest

from model_check.stepped.protocol.core import COMMAND
from raft_ref import ReadReady
from tests.support.paths import ROOT
from tests.support.schedules import played

OWN_KINDS = sys.executable, str(ROOT / "tests" / "support" / "own_read_kinds.py")
ADAPTERS = {
    "known": (COMMAND, "raft.ReadIndex", "raft.ReadIndexReply"),
    "own": (OWN_KINDS, "MsgReadIndex", "MsgReadIndexResp"),
}


def across_terms(kinds: str, options: str):
    """S3 gets its read index in term 1, and the entry at that index in term 2."""
    command, request, reply = ADAPTERS[kinds]
    steps = (
        f"{options}; timeout 1; settle; request 1; settle 1 2; read 3; deliver {request} 3 -> 1; "
        f"settle 1 2; deliver {reply} 1 -> 3; crash 1; timeout 2; settle 1 2; request 2; "
        "settle 2 3; heartbeat 2; settle 2 3"
    )
    return played(steps.replace("; ", "\n"), command)


@pytest.mark.parametrize("kinds", ADAPTERS)
def test_a_follower_may_answer_in_a_later_term(kinds: str) -> None:
    found = across_terms(kinds, "option reads=index; option follower_reads=true")
    assert found.verdict == "played"
    answered_in = [
        each.outcome.state.current_term
        for each in found.replay.run.moments
        if any(isinstance(output, ReadReady) for output in each.outcome.outputs)
    ]
    assert answered_in == [2]


@pytest.mark.parametrize("kinds", ADAPTERS)
def test_a_stale_answer_is_a_violation(kinds: str) -> None:
    found = across_terms(kinds, "option mutant=follower-read-before-index-applied")
    assert "LinearizableReads" in [each.violation.property for each in found.replay.findings]
