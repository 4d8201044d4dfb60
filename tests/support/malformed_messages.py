"""Hypothesis strategies for malformed Raft messages, such as one with a negative index.

They test that a step function refuses such a message, as `raft_ref.step` does. Each is a
well-formed message (`steps`) with one field replaced.
"""

from dataclasses import replace
from typing import Any, assert_never

from hypothesis import strategies as st

from model_check.raft.strategies.states import MAX_LENGTH, MAX_TERM, commands
from model_check.raft.strategies.steps import MESSAGE_TYPES, messages
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    CommitClaim,
    Config,
    ConflictHint,
    Entry,
    InstallSnapshot,
    Members,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    Term,
    TimeoutNow,
)

type _Fault = dict[str, st.SearchStrategy[Any]]
"""By field: the values that are wrong."""

_NEGATIVE = st.integers(max_value=-1)


@st.composite
def malformed_messages(
    draw: st.DrawFn, config: Config, *, max_term: Term = MAX_TERM, max_length: int = MAX_LENGTH
) -> Message:
    """Messages that `raft_ref.step` refuses with `MalformedEvent` in every state.

    Each has exactly one fault, unless the server has no peers.
    """
    if not config.peers:
        # A server without peers accepts no message, however well formed.
        with_peer = Config(id=config.id, servers=frozenset({config.id, config.id + 1}))
        message = draw(
            messages(with_peer, among=MESSAGE_TYPES, max_term=max_term, max_length=max_length)
        )
        return replace(message, source=config.id + draw(st.sampled_from([-1, 0, 1])))
    message = draw(messages(config, among=MESSAGE_TYPES, max_term=max_term, max_length=max_length))
    fault = draw(st.sampled_from(_faults(config, message)))
    return replace(message, **{field: draw(values) for field, values in fault.items()})


def _faults(config: Config, message: Message) -> list[_Fault]:
    """The faults that a well-formed ``message`` can be given."""
    outsiders = st.integers(min_value=max(config.servers) + 1) | _NEGATIVE
    faults: list[_Fault] = [
        {"source": st.just(config.id) | outsiders},
        {"destination": st.sampled_from(config.peers) | outsiders},
        {"term": st.integers(max_value=0)},
    ]
    if isinstance(message, RequestVote | RequestVoteReply | PreVote | PreVoteReply):
        claims = CommitClaim(0, 1), CommitClaim(1, 0), CommitClaim(1, message.term + 1)
        faults.append({"committed": st.sampled_from(claims)})
    if isinstance(message, AppendEntries | AppendEntriesReply | InstallSnapshot):
        faults.append({"round": _NEGATIVE})
    strangers = outsiders.map(lambda each: Members.all_voting({each}))
    match message:
        case InstallSnapshot(term=term):
            faults += _bad_positions("last_included", term)
            faults.append({"members": strangers})
            faults.append({"last_included_index": st.just(0), "last_included_term": st.just(0)})
        case RequestVote(term=term) | PreVote(term=term):
            faults += _bad_positions("last_log", term)
        case AppendEntries(term=term, prev_log_term=prev_log_term, entries=good):
            too_early = st.integers(max_value=max(prev_log_term, 1) - 1)
            bad = st.builds(Entry, too_early | st.integers(min_value=term + 1), commands())
            faults += _bad_positions("prev_log", term)
            faults.append({"entries": bad.map(lambda entry: (entry, *good))})
            faults.append({"entries": bad.map(lambda entry: (*good, entry))})
            faults.append({"entries": strangers.map(lambda each: (Entry(term, None, each),))})
            faults.append({"leader_commit": _NEGATIVE})
        case AppendEntriesReply(success=True, term=term):
            hints = st.builds(ConflictHint, st.integers(1, MAX_LENGTH), st.integers(1, term))
            faults += [{"match_index": _NEGATIVE}, {"hint": hints}]
        case AppendEntriesReply(term=term):
            too_low = st.integers(max_value=0)
            bad_term = too_low | st.integers(min_value=term + 1)
            faults.append({"match_index": st.integers(min_value=1) | _NEGATIVE})
            faults.append({"hint": st.builds(ConflictHint, too_low, st.none())})
            faults.append({"hint": st.builds(ConflictHint, st.integers(1, MAX_LENGTH), bad_term)})
        case ReadIndex() | ReadIndexReply():
            faults.append({"id": st.integers(max_value=0)})
            faults += [{"index": _NEGATIVE}] if isinstance(message, ReadIndexReply) else []
        case RequestVoteReply() | PreVoteReply() | TimeoutNow():
            pass  # any other field is a Boolean
        case _:
            assert_never(message)
    return faults


def _bad_positions(name: str, term: Term) -> list[_Fault]:
    """Positions that no log of a server in ``term`` has."""
    bad = [
        (_NEGATIVE, st.integers(0, term)),
        (st.just(0), st.integers(min_value=1) | _NEGATIVE),
        (st.integers(1, MAX_LENGTH), st.integers(max_value=0) | st.integers(min_value=term + 1)),
    ]
    return [{f"{name}_index": index, f"{name}_term": index_term} for index, index_term in bad]
