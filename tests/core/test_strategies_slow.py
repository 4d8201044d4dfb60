"""The large cases of `tests.core.test_strategies`."""

from collections import Counter
from typing import get_args

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.raft.strategies import configs, outputs, situations
from model_check.raft.strategies.states import ROLE_TYPES
from model_check.raft.strategies.steps import MESSAGE_TYPES
from raft_ref import (
    AppendEntriesReply,
    Apply,
    Config,
    Event,
    Leader,
    Output,
    Receive,
    RequestVoteReply,
    step,
)
from tests.support.consumers import EXTENDED
from tests.support.server_states import Situation, broken_clauses, plausible, sent

pytestmark = pytest.mark.slow("rules")


def test_the_strategies_cover_all_cases_worth_testing() -> None:
    seen: Counter[str] = Counter()

    @settings(max_examples=2000, database=None, derandomize=True)
    @given(plausible(), st.data())
    def collect(situation: Situation, data: st.DataObject) -> None:
        config, state, event = situation
        transition = step(config, state, event)
        seen[type(state.role).__name__] += 1
        seen[type(event).__name__] += 1
        seen[type(data.draw(outputs(config))).__name__] += 1
        seen["of one"] += len(config.servers) == 1
        seen["snapshot"] += state.log.snapshot_index > 0
        seen["elected"] += isinstance(transition.state.role, Leader) > isinstance(
            state.role, Leader
        )
        seen["applied"] += any(isinstance(output, Apply) for output in transition.outputs)
        seen["counted"] += isinstance(state.role, Leader) and (
            transition.state.commit_index > state.commit_index
        )
        kept = transition.state.log.entries[: len(state.log.entries)]
        seen["truncated"] += kept != state.log.entries
        for message in sent(transition):
            seen[type(message).__name__] += 1
            seen["granted"] += isinstance(message, RequestVoteReply) and message.vote_granted
            seen["accepted"] += isinstance(message, AppendEntriesReply) and message.success

    @settings(max_examples=600, database=None, derandomize=True)
    @given(configs(extensions=True) | st.just(EXTENDED), st.data())
    def collect_with_extensions(config: Config, data: st.DataObject) -> None:
        state, event = data.draw(situations(config))
        assert broken_clauses(config, state) == set()
        seen[type(data.draw(outputs(config))).__name__] += 1
        seen[type(state.role).__name__] += 1
        seen[type(event.message if isinstance(event, Receive) else event).__name__] += 1

    collect()
    assert not seen.keys() & {"PreCandidate", "PreVoteReply", "QuorumCheck", "Compact", "ReadLost"}
    collect_with_extensions()
    wanted = [*ROLE_TYPES, *MESSAGE_TYPES, *get_args(Event), *get_args(Output)]
    names = {wanted_type.__name__ for wanted_type in wanted}
    names |= {"of one", "snapshot", "elected", "applied", "counted", "truncated"}
    names |= {"granted", "accepted"}
    # No Config of the core turns on these events.
    assert {name for name in names if not seen[name]} == {"ApplyTurn", "RequestTimeout"}
