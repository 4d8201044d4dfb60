"""Presents a cluster of Raft servers as a system that the generic model checker can explore.

`RaftNode` is the `Node` of `model_check.kernel`. Its step is `raft_ref.step`, or another function
of that form, a *core*. Its events are the timeouts, requests and restarts that stay within the
`Bounds`. It also tells the engines what reduces the search: which servers are symmetric, and which
messages can no longer have an effect. `raft_system` adds a network and the properties.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import assert_never, cast

from model_check.kernel.actions import Action
from model_check.kernel.contracts import ContractError
from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Network
from model_check.kernel.node import Equivalence, Node, Outcome
from model_check.kernel.system import System
from model_check.raft.additions import NO_ADDITIONS
from model_check.raft.age import ClusterAge, aged
from model_check.raft.bounds import Bounds
from model_check.raft.custom_events import as_custom
from model_check.raft.own_messages import OwnSend, added_to_state, arrival_of
from model_check.raft.own_properties import holds
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Candidate,
    ChangeRequest,
    ClientRequest,
    Compact,
    Config,
    ContactLost,
    ElectionTimeout,
    Event,
    Follower,
    HeartbeatTimeout,
    InstallSnapshot,
    Leader,
    LeaseExpired,
    Members,
    Message,
    NodeId,
    NodeState,
    Output,
    PersistentState,
    PreCandidate,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    ReadIndex,
    ReadIndexReply,
    ReadRequest,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Role,
    Send,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
    Transition,
)
from raft_ref import node as core
from raft_ref.disk import ServerEvent, WriteCompleted
from raft_ref.event_kinds import kind_of
from raft_ref.events import ExtensionEvent
from raft_ref.extensions import follower_reads, leases
from raft_ref.types import Forwarding, ReadId, Reads
from spec.observation.long_log import LONG, indexed
from spec.observation.sequences import id_of
from spec.properties import PROPERTIES
from spec.property_forms import Property, Renaming
from spec.renaming import rename

type RaftAction = Action[Event, Message]
type AnyDiskAction = Action[ServerEvent, Message]
"""An action of a `RaftSystem`."""
type RaftOutcome = Outcome[NodeState, Output, Message]
type RaftNetwork = Network[Message, Hashable]
type RaftSystem = System[NodeState, ServerEvent, Output, Message, Hashable, Memory]
"""Servers with any disk."""
type StepFunction = Callable[[Config, NodeState, Event], Transition]
"""A core: a function like `raft_ref.step`."""

MOST_FIRINGS = 200
"""A variant's timer that leads to this many new states in a row is taken to do so without end."""


def environment_events(
    bounds: Bounds, node: NodeId, state: NodeState
) -> Iterator[ElectionTimeout | HeartbeatTimeout | ClientRequest | Restart]:
    """The timeouts, requests and restarts that are within the bounds and may have an effect."""
    may_time_out = state.current_term < bounds.max_term and node in (bounds.only_timeout or (node,))
    if isinstance(state.role, Leader):
        if may_time_out and bounds.leader_timeouts:
            yield ElectionTimeout()
        is_last_round = bounds.reads == "lease" and state.role.reads.round >= bounds.max_rounds
        if bounds.heartbeats and not is_last_round:
            yield HeartbeatTimeout()
        if state.log.last_index < bounds.max_log:
            yield from map(ClientRequest, bounds.commands)
    else:
        if may_time_out:
            yield ElectionTimeout()
        if bounds.redirects:
            yield from map(ClientRequest, bounds.commands)
    if bounds.restarts:
        yield Restart()


def extension_events(bounds: Bounds, node: NodeId, state: NodeState) -> Iterator[ExtensionEvent]:
    """The events of extensions that are within the bounds and may have an effect on the core."""
    role = state.role
    if isinstance(role, Follower) and role.in_contact:
        yield ContactLost()
    if bounds.snapshots:
        # The core must refuse entries that are not applied. Such attempts would use up a limit.
        last = state.log.last_index if bounds.max_compactions is None else state.last_applied
        yield from map(Compact, range(state.log.snapshot_index + 1, last + 1))
    if not isinstance(role, Leader):
        yield from _reads_of_non_leader(bounds, node, state)
        return
    if bounds.reads != "none":
        yield from _read_events(bounds, bounds.config(node), role.reads, pending_reads(state))
    if bounds.check_quorum:
        yield QuorumCheck()
    if role.transferee is not None:
        yield TransferTimeout()
    elif bounds.transfer and state.current_term < bounds.max_term:
        yield from (TransferRequest(each) for each in range(1, bounds.servers + 1) if each != node)


def change_requests(bounds: Bounds, state: NodeState) -> Iterator[ChangeRequest]:
    """All changes within the bounds that a leader can be asked for, even those it must refuse."""
    log = state.log
    if not isinstance(state.role, Leader) or log.last_index >= bounds.max_log:
        return
    old = log.members_at(log.last_index) or Members(bounds.initial_voters)
    for voters in dict.fromkeys([old.voters, *bounds.voter_sets]):
        others = sorted({*range(1, bounds.servers + 1)} - voters) if bounds.learners else []
        for learners in (frozenset[NodeId](), *(frozenset({each}) for each in others)):
            yield ChangeRequest(Members(voters, learners=learners))
            if voters != old.voters and bounds.membership != "single":
                yield ChangeRequest(Members(voters, old.voters, learners))


def pending_reads(state: NodeState) -> frozenset[ReadId]:
    """The reads that a server of the core may still answer."""
    own = state.role.reads.waiting if isinstance(state.role, Leader) else ()
    forwarded = state.forwarding.waiting if state.forwarding else ()
    return frozenset(map(id_of, own + forwarded))


def _reads_of_non_leader(bounds: Bounds, node: NodeId, state: NodeState) -> Iterator[ReadRequest]:
    """The next read that it forwards, or one that it must refuse."""
    if bounds.follower_reads and follower_reads.forwards(bounds.config(node), state):
        has_room = (state.forwarding or Forwarding()).last_request < bounds.max_rounds
    else:
        has_room = bounds.reads != "none" and bounds.redirects
    if has_room:
        pending = pending_reads(state)
        # The lowest number that no pending read has.
        yield ReadRequest(min({*range(1, len(pending) + 2)} - pending))


def _read_events(
    bounds: Bounds, config: Config, reads: Reads, pending: frozenset[ReadId]
) -> Iterator[ExtensionEvent]:
    """A leader's next read, with the lowest free number, and the expiry of its oldest lease."""
    most = min(bounds.max_rounds, len(pending) + 1)
    free = {*range(1, most + 1)} - pending
    # Another core may begin a round in spite of its lease; it must not do so without end.
    needs_no_round = reads.round == bounds.max_rounds and leases.holds_lease(config, reads)
    if free and (reads.round < bounds.max_rounds or needs_no_round):
        yield ReadRequest(min(free))
    if config.lease_reads and reads.expired < reads.round:
        yield LeaseExpired(reads.expired + 1)


class RaftNode(Node[NodeState, Event, Output, Message]):
    """A core, by default `raft_ref`, as a `model_check.kernel.node.Node`."""

    any_events = False
    """Whether a run that is replayed may have events beyond the bounds."""
    age: ClusterAge | None = None
    """That of the cluster at the start."""
    declares: tuple[str, ...] = ()
    """What its adapter would declare besides its features, such as ``unique_ids``."""
    additions = NO_ADDITIONS
    """What a user's variant declares."""
    has_variant_bound = True
    """Whether the variant's ``bound`` rules steps out. A user who chooses each step needs none."""
    is_searched = False
    """Whether all of its states are to be explored, so that they must be finitely many."""

    def __init__(self, bounds: Bounds, own_core: StepFunction | None = None) -> None:
        self.bounds = bounds
        self._own_core = own_core
        self._configs = {server: bounds.config(server) for server in range(1, bounds.servers + 1)}

    @property
    def count(self) -> int:
        return self.bounds.servers

    @property
    def core(self) -> StepFunction:
        """The step function. It is looked up anew each time, since a mutant may replace it."""
        return self._own_core or core.step

    def initial(self, node: NodeId) -> NodeState:
        first = self.additions.variant.initial or NodeState()
        log = replace(first.log, snapshot_members=self.bounds.initial_log.snapshot_members)
        return aged(first.with_log(log), self.age)

    def events(self, node: NodeId, state: NodeState) -> Iterator[Event]:
        yield from environment_events(self.bounds, node, state)
        yield from extension_events(self.bounds, node, state)
        if self.bounds.membership != "none":
            # A refusal would only use up a limit, or a line of the script.
            requests = change_requests(self.bounds, state)
            accepted = (each for each in requests if self.step(node, state, each).state != state)
            yield from requests if self.bounds.redirects else accepted
        for timer in self.additions.events.values():
            event = timer.event()
            standard = environment_events(self.bounds, node, state)
            if timer.like is None or any(kind_of(each).name == timer.like for each in standard):
                yield cast(Event, event)

    def outcomes(self, node: NodeId, state: NodeState, event: Event) -> tuple[RaftOutcome, ...]:
        outcome = self.step(node, state, event)
        if self.additions is NO_ADDITIONS or self.any_events:
            return (outcome,)
        if not self._is_within_bounds(event, outcome.state):
            return ()
        if self.is_searched and as_custom(event) and not self.is_restart(event):
            self._require_end(node, outcome.state, event)
        return (outcome,)

    def _is_within_bounds(self, event: Event, after: NodeState) -> bool:
        """Whether a variant's step may be explored. Its timers may begin terms, or append."""
        bounds = self.bounds
        if as_custom(event) and (
            after.current_term > bounds.max_term + (self.age.term if self.age else 0)
            or after.log.last_index > self.initial(1).log.last_index + self._longest_log
        ):
            return False
        bound = self.additions.variant.bound
        return bound is None or not self.has_variant_bound or holds(bound, after)

    @property
    def _longest_log(self) -> int:
        """Each term may add a no-op to the entries that the bounds allow."""
        return self.bounds.max_log + self.bounds.max_term * self._configs[1].noop

    def _require_end(self, node: NodeId, state: NodeState, timer: Event) -> None:
        """Refuse a timer that alone would keep a search from ending."""
        seen = {state}
        before = state
        while len(seen) < MOST_FIRINGS:
            before, state = state, self.step(node, state, timer).state
            if state in seen or not self._is_within_bounds(timer, state):
                return
            seen.add(state)
        old = added_to_state(before)
        changed = [name for name, it in added_to_state(state).items() if old.get(name) != it]
        raise ContractError(
            f"the timer {timer} changes {' and '.join(changed) or 'the state'} without end, so no "
            "search would end: limit it with Variant(bound=lambda state: ...)"
        )

    def allows(self, node: NodeId, state: NodeState, event: Event) -> bool:
        if self.any_events:
            if custom := as_custom(event):
                return custom.name in self.additions.timers
            return not isinstance(event, Receive | WriteCompleted)
        return super().allows(node, state, event)

    def step(self, node: NodeId, state: NodeState, event: Event) -> RaftOutcome:
        transition = self.core(self._configs[node], state, event)
        state = transition.state
        outputs = transition.outputs
        log = state.persistent.log
        # A long log gets an index, so that searching it stays fast.
        if len(log.entries) > LONG and (long := indexed(log)) is not log:
            state = state.with_log(long)
        messages = [output.message for output in outputs if isinstance(output, (Send, OwnSend))]
        return Outcome(state, outputs, tuple(messages))

    def after_write(
        self, node: NodeId, state: NodeState, durable: PersistentState
    ) -> tuple[RaftOutcome, tuple[Message, ...]] | None:
        """The step once an asynchronous disk has completed a write, and the further messages that
        leave at once. There is none: the core is not told."""
        return None

    def in_force(self) -> AbstractContextManager[None]:
        """Put the changes of a mutant in force while the context lasts; here, there are none."""
        return nullcontext()

    def arrival(self, message: Message) -> tuple[NodeId, Event]:
        return message.destination, arrival_of(message)

    def sender(self, message: Message) -> NodeId:
        return message.source

    def is_dead_message(self, state: NodeState, message: Message) -> bool:
        """True of replies of an old term, votes for a server that is no longer a candidate, and
        acknowledgements that tell a leader nothing new.

        This lasts: terms never decrease; within a term a server goes from candidate to another
        role and never back; a leader's ``match_index`` never decreases.
        """
        given: object = message
        if self._own_core and not isinstance(given, Message):  # a variant's may always matter
            return False
        match message:
            case RequestVote() | AppendEntries() | PreVote() | InstallSnapshot():
                return False
            case ReadIndex() | ReadIndexReply():
                return message.term < state.current_term
            case _ if state.current_term != message.term:
                return state.current_term > message.term
            case RequestVoteReply():
                return not isinstance(state.role, Candidate)
            case PreVoteReply():
                return True
            case TimeoutNow():
                return False
            case AppendEntriesReply() if self.bounds.check_quorum:  # it shows contact every time
                return isinstance(state.role, Follower | PreCandidate)
            case AppendEntriesReply():
                return _is_known(message, state.role)
            case _:
                assert_never(message)

    def equivalence(self, state: NodeState, message: Message) -> Equivalence | None:
        """All requests of one type and an old term are equivalent: the receiver rejects them with
        its own term, whatever they ask (Figure 2, receiver rules 1). A refused vote tells a
        candidate only the term, which it may already know."""
        match message:
            case RequestVoteReply(vote_granted=False, term=term) if term == state.current_term:
                return Equivalence(None)
            case RequestVote(term=term) if term < state.current_term:
                return Equivalence(RequestVote, (term,))
            case AppendEntries(term=term) if term < state.current_term:
                rank = term, message.prev_log_index, len(message.entries), message.leader_commit
                return Equivalence(AppendEntries, rank)
            case _:
                return None

    def is_restart(self, event: Event) -> bool:
        return isinstance(event, Restart)

    def renamings(self) -> Iterator[Renaming]:
        """Raft treats all servers alike, and all commands; bounds may single out servers."""
        if self.additions.may_name_servers:
            return iter(())
        special = [{frozenset(self.bounds.only_timeout)}]
        if self.bounds.membership != "none":
            special += [{self.bounds.initial_voters}, set(self.bounds.voter_sets)]
        scripted = {int(line.split()[1]) for line in self.bounds.script if " " in line}
        return (
            renaming
            for renaming in Renaming.all_of(self.count, self.bounds.commands)
            if all(map(renaming.keeps, special))
            and all(renaming.node(server) == server for server in scripted)
        )

    def rename[T](self, value: T, renaming: Renaming) -> T:
        return rename(value, renaming)


def _is_known(reply: AppendEntriesReply, role: Role) -> bool:
    """Whether a reply can no longer affect a server that is in its term, in this role."""
    match role:
        case Follower() | PreCandidate():
            return True
        case Candidate():
            return False
        case Leader(match_index=known, reads=reads):
            # Neither its round of heartbeats nor its index may be news to the leader.
            is_counted = reply.round <= reads.answered.get(reply.source, reads.confirmed)
            return is_counted and reply.success and known.get(reply.source, -1) >= reply.match_index
        case _:
            assert_never(role)


def raft_system[Q: Hashable](
    node: RaftNode, network: Network[Message, Q], properties: Iterable[Property] = PROPERTIES
) -> System[NodeState, Event, Output, Message, Q, Memory]:
    """The servers of ``node``, within its bounds, on ``network``, with ``properties`` to check."""
    limits = node.bounds.limits
    properties = (*properties, *node.bounds.assumptions)
    return System(node, network, PropertyMonitor(properties, node.bounds.milestones, limits))
