"""An address as a page: everything that `templates/explorer.html.j2` shows."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache
from inspect import getsource

from jinja2 import Environment
from markupsafe import Markup

from model_check.explorer.address import AddressError, OfMessage, RequestAt, RunAddress
from model_check.explorer.choices import Choice, arrivals_at, effects, events_at
from model_check.explorer.run import ExploredRun, ServerMoment, ViolatedAt, system_of, take
from model_check.explorer.scenarios import SCENARIOS
from model_check.explorer.search import GOALS
from model_check.kernel.actions import Occur
from model_check.kernel.contracts import attempt
from model_check.oracle.describe import describe_action, server_name
from model_check.present.html.diagram import Alarms, brief, diagram
from model_check.present.html.environment import environment
from model_check.present.html.pages import coloured
from model_check.raft.check import unexercised
from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.system import RaftSystem
from raft_ref import (
    Candidate,
    Command,
    Entry,
    Follower,
    Leader,
    NodeId,
    NodeState,
    Receive,
    role_name,
)
from spec.monitor.run import RuleViolation
from spec.properties import PROPERTIES
from spec.property_forms import Property
from spec.rules.rule import CoreFunction, Rule


@dataclass(frozen=True, slots=True)
class LogCell:
    """An entry of a server's log."""

    index: int
    entry: Entry
    is_committed: bool
    is_new: bool
    """Whether the last action put it there."""


@dataclass(frozen=True, slots=True)
class ServerView:
    """A server, and what can happen to it."""

    number: NodeId
    state: NodeState
    changed: frozenset[str]
    """The fields that the last action changed."""
    log: tuple[LogCell, ...]
    role_facts: tuple[str, ...]
    """The state of its role: votes, or indexes of its peers."""
    events: tuple[Choice, ...]
    arrivals: tuple[Choice, ...]


@dataclass(frozen=True, slots=True)
class ActionView:
    """An action of the run, in the list of all actions."""

    number: int
    text: str
    broken_rules: tuple[RuleViolation, ...]
    violations: tuple[ViolatedAt, ...]
    of_core: tuple[str, ...]
    """The effects on the reference core instead; empty if they are the same."""


@dataclass(frozen=True, slots=True)
class PropertyView:
    """The status of a property at a position of a run."""

    property: Property
    violation: ViolatedAt | None
    missing: tuple[str, ...]
    """The milestones without which nothing could have violated it."""


def page(address: RunAddress) -> str:
    """The page of ``address``.

    Raises:
        AddressError: if its run is not possible.
    """
    run, position = take(address.whole_run), address.position
    shown = replace(run.replay, moments=run.replay.moments[:position])
    servers = tuple(_servers(address, run))
    broken = [each for each in run.broken_rules if each.action <= position]
    return (
        _environment()
        .get_template("explorer.html.j2")
        .render(
            address=address,
            position=position,
            length=len(address.run),
            servers=servers,
            actions=tuple(_actions(address, run)),
            properties=tuple(_properties(run, position)),
            broken=broken,
            rules=tuple(_rules(servers, broken)),
            diagram=diagram(shown, _alarms(run)),
            goals=GOALS,
            scenarios=SCENARIOS,
            mutants=MUTANTS,
            mutant=None if address.mutant is None else MUTANTS[address.mutant],
        )
    )


def error_page(error: AddressError) -> str:
    """The page for an address that shows nothing."""
    return _environment().get_template("error.html.j2").render(error=error, scenarios=SCENARIOS)


@cache
def _environment() -> Environment:
    pages = environment("model_check.explorer")
    pages.filters["source"] = _source
    pages.filters["brief"] = brief
    pages.filters["loss"] = lambda sent: OfMessage("lose", sent.number)
    return pages


@cache
def _source(function: CoreFunction) -> Markup:
    return coloured(getsource(function))


def _servers(address: RunAddress, run: ExploredRun) -> Iterator[ServerView]:
    system, frame = system_of(address), run.frames[address.position]
    previous = run.frames[max(address.position - 1, 0)]
    command = _next_command(address)
    for number, state in enumerate(frame.servers, start=1):
        before = previous.servers[number - 1]
        yield ServerView(
            number=number,
            state=state,
            changed=frozenset(_changed(before, state)),
            log=tuple(_log(before, state)),
            role_facts=tuple(_role_facts(state)),
            events=tuple(events_at(system, frame, number, command)),
            arrivals=tuple(arrivals_at(system, frame, number)),
        )


def _rules(servers: Iterable[ServerView], broken: Iterable[RuleViolation]) -> Iterator[Rule]:
    """The rules that the page names, each once."""
    choices = (each for server in servers for each in (*server.events, *server.arrivals))
    reasons = (each.reason.rule for each in choices if each.reason is not None)
    named = (*(each.rule for each in broken), *(rule for rule in reasons if rule is not None))
    yield from {each.id: each for each in named}.values()


def _next_command(address: RunAddress) -> Command:
    """A command that no client has sent in the run."""
    used = {move.command for move in address.run[: address.position] if isinstance(move, RequestAt)}
    return next(name for number in range(1, 100) if (name := f"v{number}") not in used)


def _changed(before: NodeState, after: NodeState) -> Iterator[str]:
    for field in ("current_term", "voted_for", "commit_index"):
        if getattr(before, field) != getattr(after, field):
            yield field
    if role_name(before.role) != role_name(after.role):
        yield "role"


def _log(before: NodeState, after: NodeState) -> Iterator[LogCell]:
    for index, entry in enumerate(after.log.entries, start=after.log.snapshot_index + 1):
        is_new = before.log.entry_at(index) != entry
        yield LogCell(index, entry, index <= after.commit_index, is_new)


def _role_facts(state: NodeState) -> Iterator[str]:
    match state.role:
        case Follower(leader):
            yield "knows no leader" if leader is None else f"follows {server_name(leader)}"
        case Candidate(votes_granted):
            yield f"has the votes of {', '.join(map(server_name, sorted(votes_granted)))}"
        case Leader(next_index, match_index):
            for peer, following in next_index.items():
                name = server_name(peer)
                yield f"{name} has {match_index[peer]}, next {following}"


def _alarms(run: ExploredRun) -> Alarms:
    """Each broken rule and violated property, at its action."""
    alarms: dict[int, tuple[str, ...]] = {}
    for breach in run.broken_rules:
        alarms[breach.action] = (*alarms.get(breach.action, ()), f"breaks {breach.rule.id}")
    for violation in run.violations:
        known = alarms.get(violation.action, ())
        alarms[violation.action] = (*known, f"violates {violation.name}")
    return alarms


def _actions(address: RunAddress, run: ExploredRun) -> Iterator[ActionView]:
    core = system_of(replace(address, mutant=None))
    for number, moment in enumerate(run.replay.moments, start=1):
        yield ActionView(
            number,
            describe_action(moment.action),
            tuple(each for each in run.broken_rules if each.action == number),
            tuple(each for each in run.violations if each.action == number),
            _of_core(core, moment),
        )


def _of_core(core: RaftSystem, moment: ServerMoment) -> tuple[str, ...]:
    """The step of ``core`` where the servers of a run did something else."""
    if moment.outcome is None or type(moment.before) is not NodeState:
        return ()  # a lost message, or a mutant whose servers have more state
    assert moment.node is not None
    event = (
        moment.action.event if isinstance(moment.action, Occur) else Receive(moment.action.message)
    )
    outcome = attempt(core.node, moment.node, moment.before, event)[0]
    same = (outcome.state, outcome.messages) == (moment.outcome.state, moment.outcome.messages)
    return () if same else effects(moment.node, moment.before, outcome)


def _properties(run: ExploredRun, position: int) -> Iterator[PropertyView]:
    violated = {each.name: each for each in run.violations if each.action <= position}
    exercised_by = {each.name: each.exercised_by for each in PROPERTIES}
    missing = unexercised(exercised_by, run.frames[position].reached)
    for each in PROPERTIES:
        yield PropertyView(each, violated.get(each.name), missing.get(each.name, ()))
