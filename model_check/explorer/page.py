"""Computes the contents of a page of the explorer, in which a reader steps through a Raft run.

The page's *address*, its URL, has the cluster and the *moves*, the actions of the run. A *trace* is
a real cluster's log of its steps, which can only be viewed.

`RunPage` takes the moves of the address, which gives a *position* (the cluster's state) after each.
A trace brings its positions with it, and offers no moves. The page shows one position, ``here``,
and marks how it differs from another, ``compared``: the previous one, unless the address pins one.
The templates call its methods for the servers' buttons, the list of actions and the drawings.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from model_check.explorer.address import VIEWS, RunAddress, branch_tree
from model_check.explorer.choices import Choice, events_at
from model_check.explorer.comparison import core_beside
from model_check.explorer.exports import replay_of
from model_check.explorer.fallbacks import as_needed_for
from model_check.explorer.inbox import Arrivals, inbox_of
from model_check.explorer.moves import AddressError, Moves
from model_check.explorer.outlook import outlook
from model_check.explorer.run import LivePosition, RunAlarm, RunPosition, take
from model_check.explorer.scenarios import SCENARIOS
from model_check.explorer.search import goals
from model_check.explorer.stories import Caption
from model_check.explorer.subjects import ExploredSubject
from model_check.explorer.traces import TracedRun
from model_check.pages.diagram import Diagram, diagram
from model_check.pages.states import StateView, state_view
from model_check.pages.timeline import TimelineDrawing, timeline
from model_check.raft.vacuity import unexercised
from model_check.stepped.describe import server_name
from model_check.stepped.state_changes import changes
from raft_ref import NodeId
from spec.monitor.fallbacks import open_question
from spec.monitor.profiles import Profile
from spec.observation.evidence import NO_EVIDENCE, VARIABLES
from spec.properties import properties_of

LISTED = 10
DRAWN = 24
IN_TIMELINE = 48
"""The most actions to list on either side of the position, to draw in detail, and to draw in the
timeline. These limits keep the page of a long run fast and readable."""


@dataclass(frozen=True, slots=True)
class ServerColumn:
    """The possible moves of a server, and the facts shown about it."""

    events: tuple[Choice, ...]
    inbox: Arrivals
    evidence: tuple[str, ...]
    """The rule monitor's variables for this server, in words, such as the votes granted to it."""


class CheckStatus(NamedTuple):
    """The status of a property or a rule at a position."""

    name: str
    statement: str
    status: Literal["violated", "unknown", "untested", "holds"]
    alarm: RunAlarm | None


def statuses(positions: Sequence[LivePosition]) -> Iterator[CheckStatus]:
    """The status of each property and each rule at the last of ``positions``.

    It is ``violated`` if any action so far has violated it; ``unknown`` if it cannot be checked, as
    when it needs a hidden field; ``untested`` if the run has not exercised it yet; else ``holds``.
    """
    here = positions[-1]
    checker = positions[-1].subject.checker
    setup = here.subject.setup
    properties = (
        *setup.as_replaced(properties_of(checker.features)),
        *setup.additions.new_properties,
    )
    alarms = {alarm.name: alarm for each in reversed(positions) for alarm in each.alarms}
    has_snapshots = "snapshots" in checker.features
    rules = [
        each
        for each in checker.rules
        if each.group != "snapshot" or has_snapshots or each.id in alarms
    ]
    # A check is unknown if it needs a hidden field, if an allowed deviation relaxes it, or if the
    # monitor could not decide it.
    unknown = {each.name for each in properties if each not in here.subject.properties}
    unknown |= {rule.id for rule in rules if rule.observes & checker.unobserved}
    unknown |= {each.rule.id for each in checker.profile.deviations} | set(here.monitor.undecided)
    needs = {each.name: each.exercised_by for each in properties}
    untested = unexercised(needs | {rule.id: (rule.exercised_by,) for rule in rules}, here.reached)
    statements = {each.name: each.statement for each in properties}
    statements |= {rule.id: rule.statement for rule in rules}
    own = {name: it.statement for name, it in setup.additions.properties.items()}
    own |= {it.id: it.statement for it in setup.additions.stated.rules if it.id in statements}
    statements |= {name: f"Your own: {statement}" for name, statement in own.items()}
    for name, statement in statements.items():
        if name in alarms:
            yield CheckStatus(name, statement, "violated", alarms[name])
        elif name in unknown:
            yield CheckStatus(name, statement, "unknown", None)
        else:
            is_tested = here.number and name not in untested
            yield CheckStatus(name, statement, "holds" if is_tested else "untested", None)


class RunPage:
    """The run of an address, seen from its position.

    Raises:
        AddressError: if the run is not possible, or has no such position or server.
    """

    def __init__(self, address: RunAddress, source: ExploredSubject | TracedRun) -> None:
        self.address = address
        self.name = source.name
        self.trace = source if isinstance(source, TracedRun) else None
        self.subject = None if isinstance(source, TracedRun) else as_needed_for(source, address.run)
        # A deviation is a known, safe departure from the rules. The page names those that were
        # allowed only because this run needs them.
        given = source.checker.profile.deviations if isinstance(source, ExploredSubject) else ()
        in_force = self.subject.checker.profile.deviations if self.subject else ()
        self.tolerated = [each for each in in_force if each not in given]
        self.open_question = open_question(Profile("", given), Profile("", in_force))
        self.hidden = source.hidden if isinstance(source, TracedRun) else source.checker.unobserved
        if self.trace and (address.run or address.branches):
            raise AddressError("a trace has no other run than its own")
        live = take(self.subject, address.run) if self.subject else []
        self.positions: Sequence[RunPosition] = self.trace.positions if self.trace else live
        self.length = len(self.positions) - 1
        self.at = _require_at_most(
            "at", self.length if address.at is None else address.at, self.length
        )
        pin = max(self.at - 1, 0) if address.pin is None else address.pin
        self.here = self.positions[self.at]
        self.compared = self.positions[_require_at_most("pin", pin, self.length)]
        _require_at_most("only", address.only or 0, len(self.here.servers))
        self._live = live[: self.at + 1]
        kind = self.subject.kind if self.subject else None
        # Beside faulty servers, the page shows what raft-ref's own Raft does on the same actions.
        self.core = core_beside(self._live) if kind in ("mutant", "rules") else None
        self.outlook = outlook(self._live[-1]) if live else None
        self.goals = {} if kind in (None, "recording") else goals(self._live[-1])
        self.statuses = list(statuses(self._live)) if live else []
        self.tree = branch_tree((address.run, *address.branches)) if address.branches else ()
        lacking = ("next",) if self.trace else ()
        self.views = {name: title for name, title in VIEWS.items() if name not in lacking}
        self.view = address.view if address.view in self.views else next(iter(self.views))

    def captions(self) -> Mapping[Moves, Caption]:
        """Return the scenario's captions, if the address still has the scenario's cluster."""
        scenario = SCENARIOS.get(self.address.scenario)
        if scenario is None or scenario.address().cluster != self.address.cluster:
            return {}
        return scenario.captions

    def next_violation(self) -> RunPosition | None:
        """The first position after this one with a violation, or else the first of the run.
        Potential violations count only if there is no other."""
        alarming = [each for each in self.positions if each.alarms]
        found = [each for each in alarming if any(it.is_certain for it in each.alarms)] or alarming
        return next((each for each in found if each.number > self.at), next(iter(found), None))

    def action_text(self, moves: Moves) -> str:
        """Describe the last of ``moves``, which may belong to another branch."""
        assert self.subject is not None
        return take(self.subject, moves)[-1].text

    def states(self) -> list[StateView]:
        """All servers, compared with the position before, or the pinned one."""
        pairs = zip(self.here.servers, self.compared.servers, strict=True)
        return [
            state_view(state, other, self.hidden, self._applied(server))
            for server, (state, other) in enumerate(pairs, start=1)
        ]

    def _applied(self, server: NodeId) -> int | None:
        return self._live[-1].monitor.evidence(server).last_applied if self._live else None

    def columns(self) -> Iterator[ServerColumn]:
        """Yield a column for each server. A trace has no columns."""
        here = self._live[-1]
        caption = self.captions().get(self.address.made)
        # To fold a message would give away the answer to an exercise.
        is_exercise = caption is not None and bool(caption.answer)
        for server in range(1, len(here.servers) + 1):
            inbox = inbox_of(here, server, whole=server == self.address.only, folds=not is_exercise)
            yield ServerColumn(
                tuple(events_at(here, server)), inbox, tuple(_evidence(here, server))
            )

    def differences(self) -> Iterator[str]:
        """Each field that differs from the position before, or the pinned one."""
        pairs = zip(self.compared.servers, self.here.servers, strict=True)
        for server, (then, now) in enumerate(pairs, start=1):
            yield from (f"{server_name(server)} {change}" for change in changes(then, now))

    def listed(self) -> list[RunPosition]:
        """The actions around the position; of one server, if the address names one."""
        only = self.address.only
        own = [each for each in self.positions if each.moment and only in (None, each.moment.node)]
        taken = sum(each.number <= self.at for each in own)
        return own[max(taken - LISTED, 0) : taken + LISTED]

    def diagram(self, most: int = DRAWN) -> Diagram:
        """The last actions up to the position, in detail."""
        return self._drawn(diagram, most)

    def timeline(self) -> TimelineDrawing:
        """The last actions up to the position."""
        return self._drawn(timeline, IN_TIMELINE)

    def _drawn[Drawing](self, layout: Callable[..., Drawing], most: int) -> Drawing:
        drawn = self.positions[max(self.at - most, 0) : self.at + 1]
        alarms = {each.number: tuple(alarm.effect for alarm in each.alarms) for each in drawn}
        headings = self.trace.headings if self.trace else {}
        return layout(replay_of(drawn), alarms, self.hidden, drawn[0].number + 1, headings)


def _require_at_most(name: str, value: int, most: int) -> int:
    if value > most:
        raise AddressError(f"{name} must be at most {most}, not {value}")
    return value


def _evidence(position: LivePosition, server: NodeId) -> Iterator[str]:
    """Describe the monitor's variables for ``server`` that differ from their initial values."""
    for name in VARIABLES:
        value = getattr(position.monitor.evidence(server), name)
        if value is False or value in (getattr(NO_EVIDENCE, name), frozenset()):
            continue
        if isinstance(value, frozenset):
            value = ", ".join(map(server_name, sorted(value)))
        elif isinstance(value, Mapping):
            value = ", ".join(f"{server_name(peer)} {index}" for peer, index in value.items())
        yield name.replace("_", " ") + ("" if value is True else f": {value}")
