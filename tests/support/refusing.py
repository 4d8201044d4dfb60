"""Cores that withhold something for ever, and some that only take their time."""

from dataclasses import replace

from model_check.raft.system import pending_reads
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    ChangeRefused,
    ChangeRequest,
    ContactLost,
    ElectionTimeout,
    Follower,
    InstallSnapshot,
    Leader,
    PreCandidate,
    PreVote,
    QuorumCheck,
    ReadIndex,
    ReadLost,
    ReadRequest,
    Receive,
    RequestVote,
    Send,
    TimeoutNow,
    TransferRequest,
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


def _ignoring(*conditions):
    """A core that ignores the events and messages that meet a condition."""

    def core(config, state, event):
        happened = getattr(event, "message", event)
        is_ignored = any(condition(config, state, happened) for condition in conditions)
        return Transition(state) if is_ignored else step(config, state, event)

    return core


def _has_only_snapshot(state, node):
    return (
        isinstance(state.role, Leader)
        and state.role.match_index.get(node) == state.log.snapshot_index > 0
    )


def _is_snapshot(config, state, message):
    return isinstance(message, InstallSnapshot)


def _is_transfer_vote(config, state, message):
    return isinstance(message, RequestVote) and message.by_transfer


def _is_stale_append(config, state, message):
    return isinstance(message, AppendEntries) and message.term < state.current_term


promotions_after_a_snapshot = _refusing(
    ChangeRequest,
    lambda c, s, own, e: any(_has_only_snapshot(s, it) for it in own.learners & e.members.voters),
)
transfers_after_a_snapshot = _ignoring(
    lambda c, s, e: isinstance(e, TransferRequest) and _has_only_snapshot(s, e.target)
)
snapshots = _ignoring(_is_snapshot)
transfer_votes = _ignoring(_is_transfer_vote)
timeout_now = _ignoring(lambda c, s, m: isinstance(m, TimeoutNow))
snapshots_and_transfer_votes = _ignoring(_is_snapshot, _is_transfer_vote)
stale_appends = _ignoring(_is_stale_append)
stale_appends_and_snapshots = _ignoring(_is_stale_append, _is_snapshot)
later_terms_in_replies = _ignoring(
    lambda c, s, m: isinstance(m, AppendEntriesReply) and m.term > s.current_term
)
votes = _ignoring(lambda c, s, m: isinstance(m, RequestVote) and m.term > 1)
refusals_until_a_command = _ignoring(
    lambda c, s, m: (
        isinstance(m, AppendEntriesReply) and not m.success and s.log.last_term < s.current_term
    )
)
changes_after_two = _refusing(
    ChangeRequest, lambda c, s, own, e: sum(bool(it.members) for it in s.log.entries) >= 2
)


def pre_votes_of_rivals(config, state, event):
    """Each election timeout renews a pre-candidate's contact with a leader that is gone."""
    if isinstance(state.role, PreCandidate):
        if isinstance(event, ContactLost):
            return Transition(replace(state, role=Follower()))
        if isinstance(getattr(event, "message", None), PreVote):
            return Transition(state)
    return step(config, state, event)


def every_quorum(config, state, event):
    if isinstance(event, QuorumCheck) and isinstance(state.role, Leader):
        state = replace(state, role=replace(state.role, active=frozenset()))
    return step(config, state, event)


def to_step_down_with_learners(config, state, event):
    if isinstance(event, QuorumCheck) and isinstance(state.role, Leader):
        own = members(config, state)
        if 2 * len((state.role.active | {config.id}) & own.servers) > len(own.voters):
            state = replace(state, role=replace(state.role, active=own.servers))
    return step(config, state, event)


def reads_when_alone(config, state, event):
    """The reads that wait when a leader becomes the only voter stay pending until the next read."""
    if isinstance(event, ReadRequest) or not isinstance(state.role, Leader):
        return step(config, state, event)
    done = step(config, state, event)
    if not pending_reads(state) or members(config, done.state).voters != {config.id}:
        return done
    waiting = replace(done.state, role=replace(done.state.role, reads=state.role.reads))
    return Transition(waiting, tuple(each for each in done.outputs if isinstance(each, Apply)))


def rounds(config, state, event):
    """No request of the leader carries the round for which a read waits."""
    done = step(config, state, event)
    outputs = (
        Send(replace(each.message, round=0))
        if isinstance(getattr(each, "message", None), AppendEntries)
        else each
        for each in done.outputs
    )
    return replace(done, outputs=tuple(outputs))


# --- right ---------------------------------------------------------------------------------------

transfers = _ignoring(lambda c, s, e: isinstance(e, TransferRequest))
reads_while_busy = _refusing(ReadRequest, lambda c, s, own, e: s.commit_index < s.log.last_index)
too_few_voters = _refusing(
    ChangeRequest, lambda c, s, own, e: len(e.members.voters) < min(3, len(own.voters))
)
voters_that_never_learnt = _refusing(
    ChangeRequest, lambda c, s, own, e: e.members.voters - own.servers
)
learners = _refusing(ChangeRequest, lambda c, s, own, e: e.members.learners)


def _with_lease(begins):
    """A core whose campaigning servers ignore rivals while a lease lasts. Only `ContactLost` ends
    it. It is stored as the vote of a server 0."""

    def core(config, state, event):
        campaigns = isinstance(state.role, Candidate | PreCandidate)
        has_lease = campaigns and 0 in state.role.votes_granted
        if has_lease and isinstance(getattr(event, "message", None), PreVote | RequestVote):
            return Transition(state)
        done = step(config, state, event)
        if not isinstance(role := done.state.role, Candidate | PreCandidate):
            return done
        lasts = (has_lease or begins(state, event)) and not isinstance(event, ContactLost)
        votes = role.votes_granted | {0} if lasts else role.votes_granted - {0}
        return replace(done, state=replace(done.state, role=replace(role, votes_granted=votes)))

    return core


rivals_during_the_leaders_lease = _with_lease(lambda s, e: getattr(s.role, "in_contact", False))
rivals_just_after_the_own_vote = _with_lease(lambda s, e: isinstance(e, ElectionTimeout))
