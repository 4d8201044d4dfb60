"""Step functions such as a user gives to ``--core``. Each differs from Figure 2 in one way.

A comment ``# at:`` marks the line that an answer must name for the functions that it lists.
"""

from dataclasses import dataclass, replace
from typing import assert_never

import raft_ref
from raft_ref import (
    AppendEntriesReply,
    Candidate,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    IndexMap,
    Leader,
    NodeState,
    Receive,
    RequestVote,
    Restart,
    Send,
    TimeoutNow,
    Transition,
    figure_2,
)
from raft_ref.events import BasicEvent
from raft_ref.messages import ConflictHint

# --- exceptions ----------------------------------------------------------------------------------


def raises(config, state, event):
    if isinstance(event, ClientRequest):
        return {}["oops"]  # at: raises, raises_again
    return figure_2.step(config, state, event)


def last_entry(state):
    return state.log.entries[-1]  # at: raises_in_helper


def raises_in_helper(config, state, event):
    if isinstance(event, ClientRequest):
        last_entry(state)
    return figure_2.step(config, state, event)


def raises_in_the_core(config, state, event):
    given = None if isinstance(event, ClientRequest) else state
    return figure_2.step(config, given, event)  # at: raises_in_the_core


def raises_again(config, state, event):
    try:
        return raises(config, state, event)
    except KeyError as error:
        raise RuntimeError("no such command") from error


# --- broken rules --------------------------------------------------------------------------------


def without_vote(state):
    return replace(state, persistent=replace(state.persistent, voted_for=None))  # at: votes_twice


def is_vote_request(event):
    return isinstance(event, Receive) and isinstance(event.message, RequestVote)


def votes_twice(config, state, event):
    if is_vote_request(event) and state.voted_for is not None:
        state = without_vote(state)
    return figure_2.step(config, state, event)


def is_up_to_date(log, last_log_index, last_log_term):
    return True  # at: is_up_to_date


# --- values that the proof does not model --------------------------------------------------------


@dataclass(frozen=True)
class Gossip:
    source: int
    destination: int
    term: int


@dataclass(frozen=True)
class Note:
    text: str


@dataclass(frozen=True)
class Observer:
    pass


@dataclass(frozen=True, slots=True)
class VersionedState(NodeState):
    version: int = 0


def new_message(config, state, event):
    done = figure_2.step(config, state, event)
    if isinstance(event, HeartbeatTimeout):
        gossip = (Gossip(config.id, peer, state.current_term) for peer in config.peers)
        return done.then(*(Send(each) for each in gossip))  # at: new_message
    return done


def message_without_addresses(config, state, event):
    done = figure_2.step(config, state, event)
    return done.then(Send(Note("hello")))  # at: message_without_addresses


def message_of_a_feature(config, state, event):
    done = figure_2.step(config, state, event)
    sent = (TimeoutNow(source=config.id, destination=peer, term=1) for peer in config.peers)
    return done.then(*(Send(each) for each in sent))  # at: message_of_a_feature


def new_output(config, state, event):
    done = figure_2.step(config, state, event)
    noted = done.then(Note("a step"))  # at: new_output
    return Transition(noted.state, noted.outputs)


def new_role(config, state, event):
    done = figure_2.step(config, state, event)
    observer = replace(done.state, role=Observer())  # at: new_role
    return Transition(observer, done.outputs)


def new_field(config, state, event):
    own = figure_2.step(config, state, event).state
    versioned = VersionedState(own.persistent, own.role, own.commit_index, own.last_applied)
    return Transition(versioned)  # at: new_field


def returns_nothing(config, state, event):
    if isinstance(event, HeartbeatTimeout):
        return None  # at: returns_nothing
    return figure_2.step(config, state, event)


def hinted(output):
    message = output.message if isinstance(output, Send) else None
    if isinstance(message, AppendEntriesReply) and not message.success:
        with_hint = replace(message, hint=ConflictHint(index=1, term=None))  # at: always_hints
        return Send(with_hint)
    return output


def always_hints(config, state, event):
    done = figure_2.step(config, state, event)
    return Transition(done.state, tuple(hinted(each) for each in done.outputs))


# --- fields that break the local invariant, and no rule ------------------------------------------


def next_index_too_low(config, state, event):
    done = figure_2.step(config, state, event)
    if isinstance(done.state.role, Leader):
        lowest = IndexMap.uniform(config.peers, 1)
        role = replace(done.state.role, next_index=lowest)  # at: next_index_too_low
        return Transition(replace(done.state, role=role), done.outputs)
    return done


def counts_a_stranger(config, state, event):
    done = figure_2.step(config, state, event)
    if isinstance(done.state.role, Candidate):
        votes = done.state.role.votes_granted | {-1}
        role = replace(done.state.role, votes_granted=votes)  # at: counts_a_stranger
        return Transition(replace(done.state, role=role), done.outputs)
    return done


# --- cores that know only the events of their features -------------------------------------------


def only_five_events(config, state, event):
    assert isinstance(event, BasicEvent)
    return figure_2.step(config, state, event)


def matches_five_events(config, state, event):
    match event:
        case ElectionTimeout() | HeartbeatTimeout() | ClientRequest() | Receive() | Restart():
            return figure_2.step(config, state, event)
        case _:
            assert_never(event)


def only_with_stickiness(config, state, event):
    if isinstance(event, BasicEvent) or (config.sticky and isinstance(event, ContactLost)):
        return raft_ref.step(config, state, event)
    raise ValueError("no such event")


step = only_five_events
