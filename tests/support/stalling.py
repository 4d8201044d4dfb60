"""Functions for ``--mutant``, each of which stops progress in one way."""

from dataclasses import replace

from raft_ref import AppendEntries, Candidate, InstallSnapshot, Leader, Send, Transition, election
from raft_ref.extensions.prevote import start_pre_vote as pre_vote_started
from raft_ref.members import members
from raft_ref.node import handle_event as event_handled
from raft_ref.replication import handle_heartbeat_timeout as heartbeats_sent


def _with_sends(transition, change):
    """``change`` gives another message, or None to send none."""
    outputs = (
        (message := change(each.message)) and Send(message) if isinstance(each, Send) else each
        for each in transition.outputs
    )
    return replace(transition, outputs=tuple(filter(None, outputs)))


def handle_heartbeat_timeout(config, state):
    """Heartbeats repeat neither entries nor snapshots (after etcd-io/raft#52)."""
    return _with_sends(
        heartbeats_sent(config, state),
        lambda each: None if isinstance(each, InstallSnapshot) else replace(each, entries=()),
    )


def handle_event(config, state, event):
    """Rounds leave out the voters that are being demoted (scylladb/scylladb#29226)."""
    done = event_handled(config, state, event)
    now = members(config, done.state)

    def change(message):
        is_demoted = message.destination in now.outgoing & now.learners
        is_round = isinstance(message, AppendEntries)
        return replace(message, round=0) if is_demoted and is_round else message

    return _with_sends(done, change)


def number_heartbeats(config, heartbeats):
    """Heartbeats do not repeat a round that was lost."""
    return heartbeats


def needs_snapshot(config, log, next_index):
    """A leader never sends its snapshot."""
    return False


def start_pre_vote(config, state):
    """A candidate stands again without a pre-vote (camunda/camunda#11665)."""
    is_candidate = isinstance(state.role, Candidate)
    return (election.start_election if is_candidate else pre_vote_started)(config, state)


def send_what_it_lacks(config, state, leader, peer):
    """Not a bug: entries travel only with heartbeats and commands."""
    assert isinstance(leader, Leader)
    return Transition(state)
