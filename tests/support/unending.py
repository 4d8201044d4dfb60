"""More functions for ``--mutant`` that stop progress: requests that never end, and peers that a
leader waits for in vain."""

from dataclasses import replace

from raft_ref import Leader, Send, Transition
from raft_ref.extensions.follower_reads import handle_read_index as request_handled
from raft_ref.extensions.follower_reads import is_served
from raft_ref.extensions.membership import is_change_pending, members
from raft_ref.extensions.membership import refusal as refusal_of_core
from raft_ref.extensions.reads import answer_reads as reads_answered
from raft_ref.replication import back_off as backed_off
from raft_ref.replication import handle_install_snapshot as snapshot_handled


def answer_reads(before, transition):
    """A leader that steps down forgets its reads."""
    is_leader = isinstance(transition.state.role, Leader)
    return reads_answered(before, transition) if is_leader else transition


def refusal(config, state, leader, new):
    """A change of an earlier term counts as pending for ever."""
    index = state.log.configuration_index(state.log.last_index)
    if index > state.log.snapshot_index and state.log.term_at(index) != state.current_term:
        return "change_pending"
    return refusal_of_core(config, state, leader, new)


def obeys(config, state, request):
    """No server obeys a TimeoutNow."""
    return False


def handle_read_index(config, state, request):
    """A repeated request for a read index is dropped, although the reply may have been lost."""
    if isinstance(state.role, Leader) and is_served(state.role, request):
        return Transition(state)
    return request_handled(config, state, request)


def handle_install_snapshot(config, state, request):
    """A snapshot that the follower already has gets no answer."""
    done = snapshot_handled(config, state, request)
    if request.last_included_index > state.commit_index:
        return done
    return replace(done, outputs=tuple(it for it in done.outputs if not isinstance(it, Send)))


def back_off(config, state, leader, reply):
    """Once a follower has acknowledged anything, a full window also holds back the retry."""
    window, matched = config.pipelining, leader.match_index[reply.source]
    if window and matched and leader.next_index[reply.source] - 1 - matched >= window.max_entries:
        return Transition(state)
    return backed_off(config, state, leader, reply)


def next_by_auto_leave(config, state):
    """A leader also leaves a configuration that is not joint, and so appends it without end."""
    left = replace(members(config, state), outgoing=frozenset())
    return None if is_change_pending(state) else left
