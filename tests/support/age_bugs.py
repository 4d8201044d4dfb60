"""Functions of the core with bugs that need a high term or index: ``--mutant THIS_FILE:NAME``."""

import struct
from dataclasses import replace

from raft_ref.commit import follower_commit_index as right_commit_index
from raft_ref.election import adopt_term as right_adoption
from raft_ref.election import handle_request_vote_reply as right_counting
from raft_ref.extensions.snapshots import snapshot_for as right_snapshot
from raft_ref.node import restart as right_restart
from raft_ref.replication import append_entries_for as right_request
from raft_ref.replication import is_consistent as right_consistency
from raft_ref.replication import record_match as right_match


def _float32(number):
    return struct.unpack("f", struct.pack("f", number))[0]


def _int32(number):
    return (number + 2**31) % 2**32 - 2**31


def restart(state):
    """The stored term has 16 bits."""
    stored = replace(state.persistent, current_term=state.current_term % 2**16)
    return right_restart(replace(state, persistent=stored))


def append_entries_for(config, state, leader, peer):
    """The index in a message has 32 bits."""
    request = right_request(config, state, leader, peer)
    return replace(request, prev_log_index=request.prev_log_index % 2**32)


def snapshot_for(config, state, peer):
    """The index of a snapshot has 24 bits."""
    request = right_snapshot(config, state, peer)
    return replace(request, last_included_index=request.last_included_index % 2**24)


def record_match(config, state, leader, peer, match_index):
    """A match index has 16 bits."""
    return right_match(config, state, leader, peer, match_index % 2**16)


def is_up_to_date(log, last_log_index, last_log_term):
    """Indexes are compared as text."""
    return (last_log_term, str(last_log_index)) >= (log.last_term, str(log.last_index))


def is_consistent(log, prev_log_index, prev_log_term):
    """Terms are compared as floats."""
    own = log.term_at(prev_log_index)
    is_close = own is not None and _float32(own) == _float32(prev_log_term)
    return is_close or right_consistency(log, prev_log_index, prev_log_term)


def adopt_term(state, term):
    """Terms are compared with a sign."""
    return right_adoption(state, term if _int32(term) > _int32(state.current_term) else 0)


def follower_commit_index(state, leader_commit, confirmed):
    """The lower of two indexes is chosen by their last bytes."""
    lower = min(leader_commit, confirmed, key=lambda index: index % 256)
    return right_commit_index(state, lower, lower)


def handle_request_vote_reply(config, state, reply):
    """In term 65,535, which stands for "any", a refusal counts as a vote."""
    is_granted = reply.vote_granted or reply.term == 0xFFFF
    return right_counting(config, state, replace(reply, vote_granted=is_granted))
