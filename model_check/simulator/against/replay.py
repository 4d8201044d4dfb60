"""Replays a run of the changed build on the base, to learn whether it has the same violation.

The builds may batch or time their messages differently. So a delivery takes the most similar
message that the base has sent, and a move that is impossible there is left out. A replay that
needed neither is *literal*. A crash is named `TOTALITY`, and a stall `PROGRESS`.

`TolerantReplay.shows_violation` is the entry point, and an `Occurrence` is the run to replay. The
replay uses a `listing_run`, which does not end at a violation: the base may have earlier ones, and
only that of the last step counts. For a stall, the fault-free phase is run anew on the base.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, fields
from typing import Any, cast

from model_check.findings.lesser_consequences import lesser_consequence
from model_check.findings.promises import broken_promises, is_promise
from model_check.findings.signature import Signature
from model_check.findings.stall import PROGRESS, Stall
from model_check.kernel.monitor import TOTALITY
from model_check.simulator.healing.phase import heal_again
from model_check.simulator.move_removal import kind_of_message
from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.simulator.run_checker import RunChecker
from model_check.simulator.servers import Servers
from raft_ref import NodeState, ReadRequest, Receive
from spec.monitor.run import MonitoredStep
from spec.properties import PROPERTY_NAMES


@dataclass(frozen=True)
class Occurrence:
    """One instance of a violation, with the moves that lead to it. Either the last move violates
    something, or the cluster stalls after the moves."""

    servers: Servers[Any]
    moves: Sequence[RunMove[Any]]
    signature: Signature
    stall: Stall | None = None

    @property
    def is_of_one_server(self) -> bool:
        """Whether the violation, such as a crash, depends only on one server's inputs."""
        return self.stall is None and self.signature.violates not in PROPERTY_NAMES

    @property
    def checked(self) -> str:
        """The name of the only check that a replay needs; see `Run`."""
        if self.stall:
            return PROGRESS
        name = self.signature.violates
        return f"{name}: {self.signature.key}" if is_promise(name) else name

    def is_like(self, other: Signature) -> bool:
        """Return whether ``other`` violates the same rule in the same way."""
        return (other.violates, other.key) == (self.signature.violates, self.signature.key)


class _ListingChecker(RunChecker):
    """Lists the violations of each step, and never ends a run."""

    signatures: Sequence[Signature] = ()
    checks_properties = False

    def violated(self, step: MonitoredStep, states: Sequence[NodeState]) -> None:
        names = self.violated_properties(step, states) if self.checks_properties else ()
        breaches = [self.baseline_monitor.of_breach(*broken) for broken in self.rules.observe(step)]
        promises = (
            self.baseline_monitor.of_promise(output.promise)
            for output in broken_promises(step.outputs)
        )
        self.signatures = [*breaches, *promises, *map(self.baseline_monitor.of_last_step, names)]


def listing_run(servers: Servers[Any], only: str | None = None) -> Run[Any]:
    """Return a new run that lists its violations instead of ending at the first. It checks the
    rule, property or promise named ``only``; by default, all rules and promises."""
    run = Run(servers, only)
    checks = servers.checks if only is None else servers.checks.only(only)
    run.checker = checker = _ListingChecker(checks, servers.initial)
    checker.checks_properties = only is not None
    return run.resume()


def violations_by(run: Run[Any], moves: Iterable[RunMove[Any]]) -> list[Signature]:
    """Take ``moves`` in a `listing_run`, until a server fails, and return what they violate."""
    found: list[Signature] = []
    for move in moves:
        if run.failure is not None:
            break
        if run.take(move) is not None:
            found += cast(_ListingChecker, run.checker).signatures
        elif ending := run.ending:
            found.append(ending)
    return found


def possible_event(run: Run[Any], move: RunMove[Any]) -> RunMove[Any] | None:
    """Return the event of ``move`` as it can occur in ``run``, if it can."""
    assert move.event is not None
    adapted = next(run.moves_for(move.node, move.event), None)
    # Keep the read's id if it is free, since later messages may refer to it.
    if adapted and isinstance(move.event, ReadRequest):
        is_free = move.event.id not in run.servers.reads(run.states[move.node - 1]).pending
        return move if is_free else adapted
    return adapted


class TolerantReplay:
    """One replay of an occurrence on the ``base``. ``before_each`` is called before each move, and
    may raise an exception to stop the replay."""

    def __init__(
        self, occurrence: Occurrence, base: Servers[Any], before_each: Callable[[], None]
    ) -> None:
        self.occurrence = occurrence
        self._before_each = before_each
        self.run = listing_run(base, occurrence.checked)
        self.is_literal = True
        self.is_impatient = False
        """Whether the fault-free phase ends early, as soon as the same stall is likely."""
        self._sent: dict[int, Sequence[SentMessage[Any]]] = {}
        """The messages of the base, by the position of the move that has sent them."""
        self._delivered: dict[SentMessage[Any], SentMessage[Any]] = {}
        """The base's counterpart of each message that was delivered."""

    def shows_violation(self) -> bool:
        """Take all moves, and return whether the base ends with the same violation."""
        occurrence = self.occurrence
        found = list[Signature]()
        self.run.prefetch(move.action for move in occurrence.moves[:-1])
        for position, move in enumerate(occurrence.moves):
            if self.run.failure is not None:
                self.is_literal = False
                return False
            found = self.take(position, self.counterpart(move))
        if occurrence.signature.violates == TOTALITY and self.is_literal:
            return bool(found)  # a change may reword a panic, or move it to another file
        if occurrence.stall:
            # This sets `run.stall` if the base misses a goal of the fault-free phase.
            self.healed()
            return self.run.stall is not None and _may_stand_for(self.run.stall, occurrence.stall)
        return any(map(occurrence.is_like, found))

    def take(self, position: int, move: RunMove[Any] | None) -> list[Signature]:
        """Take ``move`` in place of the move at ``position``, and return what it violates."""
        self._before_each()
        wanted = self.occurrence.moves[position]
        self.is_literal &= move is not None and is_same_move(move, wanted)
        if move is None:
            return []
        if wanted.sent_message and move.sent_message:
            self._delivered[wanted.sent_message] = move.sent_message
        found = violations_by(self.run, [move])
        self._sent[position] = self.run.sent
        return found

    def healed(self) -> list[Signature]:
        """End the run with the fault-free phase of the stall, and return what that violates."""
        stall = self.occurrence.stall
        assert stall is not None
        if self.run.failure is None:
            is_reported = self._stalls_alike if self.is_impatient else None
            self.run = heal_again(self.run, stall, self._before_each, is_reported=is_reported).run
        return [*filter(None, [self.run.ending])]

    def _stalls_alike(self, run: Run[Any]) -> bool:
        return run.ending is not None and self.occurrence.is_like(run.ending)

    def counterpart(self, move: RunMove[Any]) -> RunMove[Any] | None:
        """Return the possible move that is most like ``move``, if there is one."""
        run = self.run
        wanted = move.sent_message
        if wanted is None:
            return possible_event(run, move)
        if run.network == "replayable" and wanted in self._delivered:
            return move._replace(sent_message=self._delivered[wanted])
        siblings = self._sent.get(wanted.origin, ())
        # Look first among the messages of the same move, since thousands may be in flight.
        for sent in siblings:
            is_next = run.links.is_pending(sent) and not run.links.ahead_of(sent)
            if is_next and sent.message == wanted.message:
                return move._replace(sent_message=sent)
        best = max(
            self.candidates(wanted),
            key=lambda sent: (_similarity(sent, wanted), sent in siblings, sent.origin),
            default=None,
        )
        return None if best is None else move._replace(sent_message=best)

    def candidates(self, wanted: SentMessage[Any]) -> list[SentMessage[Any]]:
        """Return the messages of the same link and kind that can arrive next."""
        kind = kind_of_message(wanted)
        on_link = (sent for sent in self.run.deliverable() if sent.link == wanted.link)
        return [sent for sent in on_link if kind_of_message(sent) == kind]


def _may_stand_for(old: Stall, new: Stall) -> bool:
    """Return whether the base's stall ``old`` may have the cause of ``new``, or mask it.

    The symptom may depend on timing, and a phase shows only the first goal that it misses. But a
    base that only refuses a transfer, say, has elected a leader and replicated its log.
    """
    # The consequence is None for a stall that may stop all commits, and so can mask any other
    # stall.
    old_consequence, new_consequence = lesser_consequence(old, ()), lesser_consequence(new, ())
    if old.label == new.label or old_consequence is None:
        return True
    if old_consequence == new_consequence:
        return old.promise == new.promise
    # A follower that lags or does not apply can also be why a lesser goal is missed.
    return new_consequence is not None and old.key in ("not-caught-up", "not-applied")


def is_same_move(first: RunMove[Any], second: RunMove[Any]) -> bool:
    """Return whether two moves look the same. Builds may encode one message differently."""
    if first.sent_message and second.sent_message:
        return first.sent_message.arrival == second.sent_message.arrival
    return first == second


def _similarity(sent: SentMessage[Any], wanted: SentMessage[Any]) -> tuple[int, ...]:
    """Return a sort key for messages of one kind: the same term counts most, then fields that are
    empty or false in both or neither, as the entries of a heartbeat are, and then equal fields."""
    is_equal = sent.message == wanted.message
    if not (isinstance(sent.arrival, Receive) and isinstance(wanted.arrival, Receive)):
        return (is_equal,)
    one, other = sent.arrival.message, wanted.arrival.message
    pairs = [(getattr(one, field.name), getattr(other, field.name)) for field in fields(one)]
    return (
        one.term == other.term,
        sum(bool(left) == bool(right) for left, right in pairs),
        sum(left == right for left, right in pairs),
        is_equal,
    )
