"""Guides: recorded runs in a form that can be followed on other Raft servers.

A run that exposes a bug cannot simply be replayed elsewhere. Other servers may begin a term with a
no-op, ask for pre-votes, batch entries, write to a disk, or be more numerous, and a search inserts
actions of its own. So a `Guide` stores no message contents or log indexes. It stores which step
sent each message, and what each step achieved.

For example, a step may say "S1 receives the vote that S2 sent in step 1, and becomes leader". A
`GuideFollower` delivers that vote. If S1 does not lead yet, it also lets S1 ask the other servers.

`guide_of` makes a guide from a finding's run, and `known_guides` from the recorded runs of the
reference Raft's mutants. Both read the run's *moments*: each is an event, a delivery or a loss,
with its server's state and reaction.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, NamedTuple

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.kernel.contracts import attempt
from model_check.kernel.counterexample import Moment, Replay
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import MUTANTS, harmful_mutants
from model_check.raft.mutants.node import MutantNode
from model_check.raft.runs.replays import run_of_mutant
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.system import RaftAction
from model_check.simulator.configurations import voters_at_start
from model_check.simulator.goals import GoalDriver, content
from model_check.simulator.run import SentMessage
from model_check.simulator.servers import RoutedMessage
from raft_ref import (
    AppendEntries,
    ChangeRequest,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    Index,
    Leader,
    Log,
    NodeId,
    NodeState,
    Receive,
    RequestVote,
    Send,
    Term,
)
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.features import events_of
from spec.monitor.run import MonitoredStep
from spec.observation.observed_step import becomes_leader


class ClusterShape(NamedTuple):
    """The size of a cluster."""

    servers: int
    voters: int
    """The number of servers that vote at the start."""


def shape_of(initial: Sequence[NodeState]) -> ClusterShape:
    """The shape of a cluster with these initial states."""
    return ClusterShape(len(initial), voters_at_start(initial) or len(initial))


class GuideStep(NamedTuple):
    """One action of a guide at the server ``node``, with its effects.

    Other steps are identified by their position in the guide. A log entry is identified by the
    position of the step in which a leader appended it.
    """

    node: NodeId
    event: EnvironmentEvent | None
    """The timeout, request or other local event; None for a delivery."""
    source: NodeId
    """The sender of the delivered message."""
    kind: object
    """The `_message_kind` of the delivered message."""
    origin: int
    """The step that sent the delivered message."""
    raises_term: bool
    elects: bool
    appends: bool
    stores: int | None
    """The last entry of a non-leader whose log the step changes, or the last entry compacted."""
    commits: int | None
    """The entry to which the step advances the commit index."""


@dataclass(frozen=True)
class Guide:
    """A run to follow, with the size of its cluster and the name of what it violates."""

    steps: tuple[GuideStep, ...]
    shape: ClusterShape
    violates: str
    is_literal: bool = True
    """Whether the run includes the timeouts after which a server stops trusting its leader. If not,
    they are inserted before each vote request, which the server might otherwise ignore."""


def _message_kind(message: object) -> object:
    """Return the type of a message, and whether it is a positive reply. Anything that is no known
    Raft message stands for itself."""
    if not hasattr(message, "term"):
        return message
    return type(message), getattr(message, "success", getattr(message, "vote_granted", None))


def guide_of(run: Replay[Any, Any, Any, Any], steps: Iterable[MonitoredStep | None]) -> Guide:
    """Return the guide for ``run``, which has these ``steps`` and ends with a violation."""
    assert run.violation is not None
    return Guide(
        tuple(_guide_steps(run.moments, steps)), shape_of(run.initial), run.violation.property
    )


def _guide_steps(
    moments: Iterable[Moment[Any, Any, Any, Any]], steps: Iterable[MonitoredStep | None]
) -> list[GuideStep]:
    """Convert the actions of a run to the steps of a guide. Message losses are left out."""
    guide_steps: list[GuideStep] = []
    origins: dict[object, int] = {}
    entries: dict[tuple[Index, Term | None], int] = {}

    def entry(log: Log, index: Index) -> int | None:
        return entries.get((index, log.term_at(index)))

    for moment, step in zip(moments, steps, strict=True):
        if step is None or moment.outcome is None:
            continue
        before = step.before
        after = step.after
        action = moment.action
        position = len(guide_steps)
        leads = isinstance(after.role, Leader)
        log = after.log
        appends = leads and log.last_index > before.log.last_index
        if appends:
            entries[log.last_index, log.last_term] = position
        stores = entry(log, log.last_index) if log != before.log and not leads else None
        if isinstance(step.event, Compact):
            stores = entry(before.log, step.event.index)
        message = step.event.message if isinstance(step.event, Receive) else step.event
        sent = action.message if isinstance(action, Deliver) else None
        has_committed = after.commit_index > before.commit_index
        guide_steps.append(
            GuideStep(
                node=step.node,
                event=action.event if isinstance(action, Occur) else None,
                source=step.node if sent is None else sent.source,
                kind=_message_kind(message),
                # A message is looked up as the rules see it, and then in the library's own form.
                origin=origins.get(message, origins.get(sent, 0)),
                raises_term=after.current_term > before.current_term,
                elects=becomes_leader(before, after),
                appends=appends,
                stores=stores,
                commits=entry(log, after.commit_index) if has_committed else None,
            )
        )
        origins |= {
            outgoing: position for outgoing in moment.outcome.messages if outgoing not in origins
        }
        origins |= {output.message: position for output in step.outputs if isinstance(output, Send)}
    return guide_steps


def known_guides(
    rules: Collection[str], features: frozenset[str], withheld: Collection[str] = ()
) -> list[Guide]:
    """Return the guides for the catalogued bugs (mutants of the reference Raft) that first break
    one of ``rules``, need no other ``features``, and are not ``withheld``."""
    # A commit quorum that is too small may still overlap every majority, and be harmful only after
    # a membership change that its leader lacks. The runs for MEMBERS-OWN-TERM have such a change.
    if "COMMIT-QUORUM" in rules:
        rules = {*rules, "MEMBERS-OWN-TERM"}
    bugs = (MUTANTS[name] for name in harmful_mutants(features) if name not in withheld)
    return [_known_guide(bug.id) for bug in bugs if bug.breaks in rules]


@cache
def guide_for(actions: tuple[RaftAction, ...]) -> Guide:
    """Return the guide for one of the `recorded_runs`, by a fast replay that checks nothing."""
    bug = MUTANTS[_bugs_by_run()[actions]]
    core = MutantNode(bug.bounds, bug)
    moments = list[Moment[Any, Any, Any, Any]]()
    states = {node: core.initial(node) for node in range(1, core.count + 1)}
    for action in actions:
        if isinstance(action, Lose):
            continue
        node, event = (
            (action.node, action.event)
            if isinstance(action, Occur)
            else core.arrival(action.message)
        )
        (outcome,) = attempt(core, node, states[node], event)
        moments.append(Moment(action, node, states[node], outcome))
        states[node] = outcome.state
    shape = ClusterShape(core.count, len(bug.bounds.initial_voters))
    # If the mutant has no `ContactLost` event, its run lacks those timeouts.
    is_literal = "contact_lost" in events_of(bug.bounds.features)
    return Guide(
        tuple(_guide_steps(moments, core_steps(moments))), shape, min(bug.expected), is_literal
    )


@cache
def _bugs_by_run() -> dict[tuple[RaftAction, ...], str]:
    return {run: bug for bug, run in recorded_runs().items()}


@cache
def _known_guide(bug: str) -> Guide:
    run = run_of_mutant(MUTANTS[bug])
    bounds = MUTANTS[bug].bounds
    assert run is not None
    is_literal = "contact_lost" in events_of(bounds.features)
    return replace(guide_of(run, core_steps(run.moments)), is_literal=is_literal)


class GuideFollower[MessageT: RoutedMessage]:
    """Follows a guide once, step by step. If a step needs more peers than in the recorded run,
    ``order`` gives the peers of a server in the order in which to try them."""

    def __init__(
        self,
        driver: GoalDriver[MessageT],
        order: Callable[[NodeId], list[NodeId]],
        *,
        is_literal: bool,
    ) -> None:
        self._driver: GoalDriver[MessageT] = driver
        self._order = order
        self._is_literal = is_literal
        self._move_ranges: list[range] = []
        """For each step so far, the positions of the moves that it took in the new run."""
        self._last_indexes: list[Index] = []
        """For each step so far, the last log index of its server afterwards. This translates the
        guide's entries to indexes in the new run."""

    def take(self, step: GuideStep) -> None:
        """Take the next step of the guide, and any further moves that its effects need."""
        driver = self._driver
        start = self._driver.now
        if step.event is None:
            self._deliver(step)
        else:
            self._cause_event(step, step.event)
        self._achieve(step)
        self._move_ranges.append(range(start, driver.now))
        self._last_indexes.append(driver.state(step.node).log.last_index)

    def _cause_event(self, step: GuideStep, event: EnvironmentEvent) -> None:
        """Cause a local event, with the pre-votes or the commit that these servers need for it."""
        driver = self._driver
        node = step.node
        before = driver.state(node)
        if isinstance(event, Compact) and step.stores is not None:
            event = Compact(self._last_indexes[step.stores])
        driver.occur(node, event)
        # With pre-vote, the term rises only once the server has gathered its pre-votes.
        if isinstance(event, ElectionTimeout) and step.raises_term:
            driver.gather(
                node,
                self._order(node),
                lambda: driver.state(node).current_term > before.current_term,
            )
        is_refused = step.appends and driver.state(node).log == before.log
        # A leader may refuse changes until its no-op is committed. Commit the log, and ask again.
        if isinstance(event, ChangeRequest) and is_refused:
            driver.commit(node, self._order(node), before.log.last_index)
            driver.occur(node, event)

    def _deliver(self, step: GuideStep) -> None:
        """Deliver the step's message. If it is not sent yet, try disk writes and a heartbeat."""
        driver = self._driver
        found = self._matching_message(step)
        while found is None:
            has_written = driver.write(step.source)
            if not has_written:
                break
            found = self._matching_message(step)
        if found is None and step.kind == (AppendEntries, None):
            driver.occur(step.source, HeartbeatTimeout())
            found = self._matching_message(step)
        if found is not None:
            if isinstance(content(found), RequestVote) and not self._is_literal:
                driver.end_contact(step.node)
            driver.deliver(found)

    def _matching_message(self, step: GuideStep) -> SentMessage[MessageT] | None:
        """Return the message to deliver: the last of the right kind and link that the step's origin
        sent, or else the first that was sent later."""
        run = self._driver.run
        span = self._move_ranges[step.origin]
        possible = [
            sent
            for sent in (*run.delivered, *run.pending)
            if sent.link == (step.source, step.node)
            and sent.origin >= span.start
            and _message_kind(content(sent)) == step.kind
        ]
        made = [sent for sent in possible if sent.origin in span]
        return made[-1] if made else min(possible, key=lambda sent: sent.origin, default=None)

    def _achieve(self, step: GuideStep) -> None:
        """Bring about the election, replication or commit of the step, if it is still missing."""
        driver = self._driver
        node = step.node
        source = step.source
        helpers = [] if source == node else [source]
        helpers += [peer for peer in self._order(node) if peer != source]
        if step.elects and not driver.leads(node):
            driver.ask(node, helpers)
        if step.stores is not None and step.event is None:
            driver.replicate(source, node, self._last_indexes[step.stores])
        # Entries are named by steps, and only the steps that were already taken have an index.
        if step.commits is not None and step.commits < len(self._last_indexes):
            if driver.leads(node):
                driver.commit(node, helpers, self._last_indexes[step.commits])
            elif source != node:
                driver.inform(source, node, self._last_indexes[step.commits])
