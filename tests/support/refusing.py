"""Cores that withhold something for ever, and some that only take their time."""

from dataclasses import replace

from raft_ref import (
    AppendEntries,
    Apply,
    ChangeRefused,
    ChangeRequest,
    Leader,
    ReadIndex,
    ReadLost,
    ReadRequest,
    Receive,
    Transition,
    step,
)
from raft_ref.members import members


def _refusing(kind, is_refused):
    def core(config, state, event):
        if isinstance(event, kind) and is_refused(config, state, members(config, state), event):
            refusal = ReadLost(event.id) if kind is ReadRequest else ChangeRefused("busy")
            return Transition(state, (refusal,))
        return step(config, state, event)

    return core


def _has_laggard(state, own):
    matched = state.role.match_index if isinstance(state.role, Leader) else {}
    return any(index < state.commit_index for it, index in matched.items() if it in own.servers)


def _ends_with_noop(state):
    return bool(state.log.entries) and state.log.entries[-1].payload is None


reads_at_learners = _refusing(ReadRequest, lambda c, s, own, e: c.id in own.learners)
reads_at_the_third = _refusing(ReadRequest, lambda c, s, own, e: c.id == 3)
reads_until_a_command = _refusing(ReadRequest, lambda c, s, own, e: _ends_with_noop(s))
changes_when_alone = _refusing(ChangeRequest, lambda c, s, own, e: len(own.voters) == 1)
changes_when_joint = _refusing(ChangeRequest, lambda c, s, own, e: own.outgoing)
changes_with_a_laggard = _refusing(ChangeRequest, lambda c, s, own, e: _has_laggard(s, own))
promotions = _refusing(ChangeRequest, lambda c, s, own, e: own.learners & e.members.voters)
removals = _refusing(ChangeRequest, lambda c, s, own, e: own.voters - e.members.voters)


def read_index_when_alone(config, state, event):
    is_asked = isinstance(event, Receive) and isinstance(event.message, ReadIndex)
    is_dropped = is_asked and members(config, state).voters == {config.id}
    return Transition(state) if is_dropped else step(config, state, event)


def applying_on_heartbeats(config, state, event):
    result = step(config, state, event)
    message = event.message if isinstance(event, Receive) else None
    if not isinstance(message, AppendEntries) or message.entries or state.last_applied:
        return result
    outputs = tuple(each for each in result.outputs if not isinstance(each, Apply))
    return Transition(replace(result.state, last_applied=0), outputs)


# --- right ---------------------------------------------------------------------------------------

reads_while_busy = _refusing(ReadRequest, lambda c, s, own, e: s.commit_index < s.log.last_index)
too_few_voters = _refusing(
    ChangeRequest, lambda c, s, own, e: len(e.members.voters) < min(3, len(own.voters))
)
voters_that_never_learnt = _refusing(
    ChangeRequest, lambda c, s, own, e: e.members.voters - own.servers
)
learners = _refusing(ChangeRequest, lambda c, s, own, e: e.members.learners)
