"""Hypothesis strategies for the members of a Raft cluster, and for logs in which they change (§6).

`states` first draws a state for fixed members. `with_changing_members` then puts configuration
entries into its log, each a legal successor of the one before, and recounts its votes and
acknowledgements by the members in force.
"""

from dataclasses import replace

from hypothesis import strategies as st

from raft_ref import (
    NOOP,
    Candidate,
    Config,
    Entry,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    PreCandidate,
    Transition,
    reconfiguration,
)
from raft_ref.extensions import reads
from raft_ref.members import members

_NOBODY = frozenset[NodeId]()


def _among(servers: frozenset[NodeId], least: int = 0) -> st.SearchStrategy[frozenset[NodeId]]:
    if not servers:
        return st.just(_NOBODY)
    return st.frozensets(st.sampled_from(sorted(servers)), min_size=least)


@st.composite
def memberships(draw: st.DrawFn, config: Config, *, voting: frozenset[NodeId] = _NOBODY) -> Members:
    """Members among the servers of ``config``, with ``voting`` among the voters. They are joint
    only with ``joint_consensus``."""
    voters = draw(st.just(config.servers) | _among(config.servers, 1)) | voting
    is_joint = config.joint_consensus and draw(st.booleans())
    outgoing = draw(_among(config.servers, 1)) if is_joint else _NOBODY
    return Members(voters, outgoing, draw(_among(config.servers - voters)))


@st.composite
def memberships_after(
    draw: st.DrawFn, config: Config, old: Members, *, voting: frozenset[NodeId] = _NOBODY
) -> Members:
    """Members that may directly follow ``old``, and do not remove the voters ``voting``."""
    voters = old.voters
    outgoing = _NOBODY
    if not old.outgoing and config.joint_consensus and draw(st.booleans()):
        voters = draw(_among(config.servers, 1)) | voting
        outgoing = old.voters
    elif not old.outgoing and config.single_server_changes:
        voters = (voters ^ {draw(st.sampled_from(sorted(config.servers)))}) | voting or voters
    return Members(voters, outgoing, draw(_among(config.servers - voters)))


@st.composite
def with_configurations(
    draw: st.DrawFn,
    config: Config,
    some: tuple[Entry, ...],
    old: Members | None = None,
    voting: frozenset[NodeId] = _NOBODY,
) -> tuple[Entry, ...]:
    """These entries, of which any may be the next configuration if the members can change."""
    if not config.changes_members:
        return some
    latest = old or Members(config.servers)
    drawn = list(some)
    for position, entry in enumerate(some):
        if draw(st.booleans()):
            latest = draw(memberships_after(config, latest, voting=voting))
            drawn[position] = Entry(entry.term, NOOP, latest)
    return tuple(drawn)


@st.composite
def _logs_from(draw: st.DrawFn, config: Config, log: Log, voting: frozenset[NodeId]) -> Log:
    first = draw(memberships(config, voting=voting))
    entries = draw(with_configurations(config, log.entries, first, voting))
    return replace(log, entries=entries, snapshot_members=first)


@st.composite
def with_changing_members(draw: st.DrawFn, config: Config, state: NodeState) -> NodeState:
    """A state that is consistent among fixed members, with configurations in its log."""
    own = frozenset({config.id})
    voting = _NOBODY
    if isinstance(state.role, Candidate | PreCandidate):  # alone, it would have won at once
        voting = own | {draw(st.sampled_from(config.peers))}
    changed = _recounted(config, state.with_log(draw(_logs_from(config, state.log, voting))))
    if type(changed.role) is not type(state.role):  # a leader whose removal is committed
        changed = _recounted(config, state.with_log(draw(_logs_from(config, state.log, own))))
    return changed


def _recounted(config: Config, state: NodeState) -> NodeState:
    """``state`` with its votes, acknowledgements and rounds counted by the members of its log."""
    log = state.log
    role = state.role
    if config.members_on_apply:
        # A leader appends a configuration only once the one before it is committed.
        previous = log.configuration_index(log.configuration_index(log.last_index) - 1)
        known = max(previous, state.commit_index)
        state = replace(state, commit_index=known, last_applied=known)
    if isinstance(role, Leader):
        state = reads.with_reads(state, role, reads.count_answers(config, state, role.reads))
        settled = reconfiguration.follow_up(config, state, Transition(state))
        return reads.answer_reads(state, settled).state
    quorums = members(config, state)
    if isinstance(role, Candidate | PreCandidate) and quorums.is_quorum(role.votes_granted):
        return replace(state, role=replace(role, votes_granted=frozenset({config.id})))
    return state
