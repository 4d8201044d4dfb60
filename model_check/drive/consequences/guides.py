"""Guides: runs that are kept as the goals which their actions achieve.

Other servers may begin a term with a no-op, ask for pre-votes, batch entries, write to a disk, or
be more. And a search inserts actions of its own. So a delivery names its message by the action that
made it, and what it has achieved is pursued by other means if the message is not enough.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, Generic, NamedTuple

from model_check.drive.configurations import voters_at_start
from model_check.drive.goals import GoalDriver, content
from model_check.drive.run import SentMessage
from model_check.drive.servers import M
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.kernel.contracts import attempt
from model_check.kernel.counterexample import Moment, Replay
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import MUTANTS, known_bugs
from model_check.raft.mutants.node import MutantNode
from model_check.raft.runs.replays import run_of_mutant
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.system import RaftAction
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
    """At the start."""


def shape_of(initial: Sequence[NodeState]) -> ClusterShape:
    """The shape of a cluster with these initial states."""
    return ClusterShape(len(initial), voters_at_start(initial) or len(initial))


class Cue(NamedTuple):
    """An action of a guide. Other actions are named by their places, and an entry by the place of
    the action that has appended it at a leader."""

    node: NodeId
    event: EnvironmentEvent | None
    source: NodeId
    """For a delivery: the sender, the kind of the message, and the action that has made it."""
    kind: object
    origin: int
    raises_term: bool
    elects: bool
    appends: bool
    stores: int | None
    """The last entry that a follower has after it, or that is compacted."""
    commits: int | None


@dataclass(frozen=True)
class Guide:
    """A run to follow."""

    cues: tuple[Cue, ...]
    shape: ClusterShape
    violates: str
    is_literal: bool = True
    """Whether it has the timers after which a server listens to candidates, if there are any."""


def _kind(message: object) -> object:
    """The class of a message, and whether it agrees; an unknown one as it arrives."""
    if not hasattr(message, "term"):
        return message
    return type(message), getattr(message, "success", getattr(message, "vote_granted", None))


def guide_of(run: Replay[Any, Any, Any, Any], steps: Iterable[MonitoredStep | None]) -> Guide:
    """``run`` as a guide. It ends with a violation, and has these ``steps``."""
    assert run.violation is not None
    return Guide(tuple(_cues(run.moments, steps)), shape_of(run.initial), run.violation.property)


def _cues(
    moments: Iterable[Moment[Any, Any, Any, Any]], steps: Iterable[MonitoredStep | None]
) -> list[Cue]:
    cues: list[Cue] = []
    origins: dict[object, int] = {}
    entries: dict[tuple[Index, Term | None], int] = {}

    def entry(log: Log, index: Index) -> int | None:
        return entries.get((index, log.term_at(index)))

    for moment, step in zip(moments, steps, strict=True):
        if step is None or moment.outcome is None:
            continue
        before, after, action, place = step.before, step.after, moment.action, len(cues)
        leads, log = isinstance(after.role, Leader), after.log
        appends = leads and log.last_index > before.log.last_index
        if appends:
            entries[log.last_index, log.last_term] = place
        stores = entry(log, log.last_index) if log != before.log and not leads else None
        if isinstance(step.event, Compact):
            stores = entry(before.log, step.event.index)
        message = step.event.message if isinstance(step.event, Receive) else step.event
        sent = action.message if isinstance(action, Deliver) else None
        has_committed = after.commit_index > before.commit_index
        cues.append(
            Cue(
                node=step.node,
                event=action.event if isinstance(action, Occur) else None,
                source=step.node if sent is None else sent.source,
                kind=_kind(message),
                origin=origins.get(message, origins.get(sent, 0)),
                raises_term=after.current_term > before.current_term,
                elects=becomes_leader(before, after),
                appends=appends,
                stores=stores,
                commits=entry(log, after.commit_index) if has_committed else None,
            )
        )
        origins |= {each: place for each in moment.outcome.messages if each not in origins}
        origins |= {each.message: place for each in step.outputs if isinstance(each, Send)}
    return cues


def known_guides(
    rules: Collection[str], features: frozenset[str], withheld: Collection[str] = ()
) -> list[Guide]:
    """The runs of the catalogue's bugs that break one of ``rules`` first, need no other
    ``features``, and are not ``withheld``."""
    # A smaller quorum may overlap all majorities but those after a change that its leader lacks.
    if "COMMIT-QUORUM" in rules:
        rules = {*rules, "MEMBERS-OWN-TERM"}
    bugs = (MUTANTS[name] for name in known_bugs(features) if name not in withheld)
    return [_known_guide(each.id) for each in bugs if each.breaks in rules]


@cache
def guide_for(actions: tuple[RaftAction, ...]) -> Guide:
    """The guide for one of the `recorded_runs`, without the cost of a checked replay."""
    bug = MUTANTS[_bugs_by_run()[actions]]
    core, moments = MutantNode(bug.bounds, bug), list[Moment[Any, Any, Any, Any]]()
    states = {node: core.initial(node) for node in range(1, core.count + 1)}
    for it in (each for each in actions if not isinstance(each, Lose)):
        node, event = (it.node, it.event) if isinstance(it, Occur) else core.arrival(it.message)
        (outcome,) = attempt(core, node, states[node], event)
        moments.append(Moment(it, node, states[node], outcome))
        states[node] = outcome.state
    shape = ClusterShape(core.count, len(bug.bounds.initial_voters))
    is_literal = "contact_lost" in events_of(bug.bounds.features)
    return Guide(tuple(_cues(moments, core_steps(moments))), shape, min(bug.expected), is_literal)


@cache
def _bugs_by_run() -> dict[tuple[RaftAction, ...], str]:
    return {run: bug for bug, run in recorded_runs().items()}


@cache
def _known_guide(bug: str) -> Guide:
    run, bounds = run_of_mutant(MUTANTS[bug]), MUTANTS[bug].bounds
    assert run is not None
    is_literal = "contact_lost" in events_of(bounds.features)
    return replace(guide_of(run, core_steps(run.moments)), is_literal=is_literal)


class Following(Generic[M]):
    """Follows a guide once. Goals that need more servers get them in the ``order`` for a server."""

    def __init__(
        self, driver: GoalDriver[M], order: Callable[[NodeId], list[NodeId]], *, is_literal: bool
    ) -> None:
        self._driver: GoalDriver[M] = driver
        self._order, self._is_literal = order, is_literal
        self._spans: list[range] = []
        """The moves of each cue so far."""
        self._ends: list[Index] = []
        """The last index of its server after each cue so far."""

    def take(self, cue: Cue) -> None:
        """Do what the next cue does."""
        driver, start = self._driver, self._driver.now
        if cue.event is None:
            self._deliver(cue)
        else:
            self._cause(cue, cue.event)
        self._achieve(cue)
        self._spans.append(range(start, driver.now))
        self._ends.append(driver.state(cue.node).log.last_index)

    def _cause(self, cue: Cue, event: EnvironmentEvent) -> None:
        driver, node = self._driver, cue.node
        before = driver.state(node)
        if isinstance(event, Compact) and cue.stores is not None:
            event = Compact(self._ends[cue.stores])
        driver.occur(node, event)
        if isinstance(event, ElectionTimeout) and cue.raises_term:  # after pre-votes
            driver.gather(
                node,
                self._order(node),
                lambda: driver.state(node).current_term > before.current_term,
            )
        is_refused = cue.appends and driver.state(node).log == before.log
        if isinstance(event, ChangeRequest) and is_refused:  # it waits for its no-op
            driver.commit(node, self._order(node), before.log.last_index)
            driver.occur(node, event)

    def _deliver(self, cue: Cue) -> None:
        driver, found = self._driver, self._message(cue)
        while found is None and driver.write(cue.source):
            found = self._message(cue)
        if found is None and cue.kind == (AppendEntries, None):
            driver.occur(cue.source, HeartbeatTimeout())
            found = self._message(cue)
        if found is not None:
            if isinstance(content(found), RequestVote) and not self._is_literal:
                driver.end_contact(cue.node)
            driver.deliver(found)

    def _message(self, cue: Cue) -> SentMessage[M] | None:
        """The last of its kind that the same action has made, or else the first after that."""
        run, span = self._driver.run, self._spans[cue.origin]
        possible = [
            each
            for each in (*run.delivered, *run.pending)
            if each.link == (cue.source, cue.node)
            and each.origin >= span.start
            and _kind(content(each)) == cue.kind
        ]
        made = [each for each in possible if each.origin in span]
        return made[-1] if made else min(possible, key=lambda each: each.origin, default=None)

    def _achieve(self, cue: Cue) -> None:
        driver, node, source = self._driver, cue.node, cue.source
        helpers = [source] * (source != node)
        helpers += [each for each in self._order(node) if each != source]
        if cue.elects and not driver.leads(node):
            driver.ask(node, helpers)
        if cue.stores is not None and cue.event is None:
            driver.replicate(source, node, self._ends[cue.stores])
        if cue.commits is not None and cue.commits < len(self._ends):
            if driver.leads(node):
                driver.commit(node, helpers, self._ends[cue.commits])
            elif source != node:
                driver.inform(source, node, self._ends[cue.commits])
